/// Range promises of WPaxos. A replica runs phase 1 once for all absent keys of a range, and then creates each of them
/// with phase 2 alone. An owner has one proposal in flight. Each step changes nothing if it is not enabled.
module ranges {
  type Key = str
  /// The keys that have a prefix. Two ranges are disjoint, or one contains the other.
  type Range = Set[Key]
  /// A counter, then the replica that alone may use it: 23 is the second ballot of replica 3.
  type Ballot = int
  /// `log` counts the sweeps that have erased the key. Only the invariants and `learn` use it.
  type Proposal = { key: Key, log: int, ballot: Ballot, slot: int, batch: int }
  type Round = { proposal: Proposal, epoch: int }
  type RangePromise = { prefix: Range, ballot: Ballot }
  /// The durable state of a key: its last slot, and the ballot that decided it.
  type Checkpoint = { slot: int, ballot: Ballot }
  /// All but `seen` is durable.
  type Row = { promised: Ballot, seen: Ballot, votes: Set[Proposal], checkpoint: Checkpoint }
  type Owner = {
    ballot: Ballot, isOwned: bool, promisers: Set[int], found: Set[Proposal], decided: int, open: Set[Proposal],
  }
  /// Phase 1 for a range: the acceptors that have answered, and the keys that they have reported.
  type Claim = { ballot: Ballot, reporters: Set[int], reported: Set[Key] }
  /// All of it is in memory.
  type Router = { owners: Key -> Owner, proposedIn: Set[Key], claims: Range -> Claim }
  /// `synced` is the number of the last change of members for which the replica has finished its sync.
  type Replica = {
    epoch: int, rows: Key -> Row, promises: Set[RangePromise], router: Router, sources: Set[int], synced: int,
  }
  /// The minimal quorums of a group of voters.
  type Group = { phase1: Set[Set[int]], phase2: Set[Set[int]] }
  /// The two groups differ only in a joint epoch. `changes` counts the changes of members that have begun.
  type Epoch = { old: Group, new: Group, changes: int, logs: Key -> int }
  /// The ballot is 0 in an absent read. Only the invariants use `isStale`, which describes the moment of its arrival.
  type Read = { reader: int, key: Key, ballot: Ballot, confirmers: Set[int], floor: Ballot, isStale: bool }
  type State = {
    replicas: int -> Replica,
    epochs: List[Epoch],
    // The acceptors that have voted in each round. A round can be delivered at any time.
    rounds: Round -> Set[int],
    chosen: Set[Proposal],
    // A read affects another only through the ballots that acceptors see, so one pending read is enough.
    pending: Set[Read],
    answered: Set[Read],
  }

  /// A grid, whose rows are the phase-1 quorums and whose columns are the phase-2 quorums.
  pure val OLD: Group = { phase1: Set(Set(1, 2), Set(3, 4)), phase2: Set(Set(1, 3), Set(2, 4)) }
  /// The changes of members alternate between the two groups.
  const NEW: Group
  pure val REPLICAS = OLD.voters().union(NEW.voters())
  pure val KEYS = Set("x", "y")
  pure val INNER = Set("x")
  pure val OUTER = KEYS
  pure val RANGES = Set(INNER, OUTER)

  pure val EMPTY: Row = { promised: 0, seen: 0, votes: Set(), checkpoint: { slot: 0, ballot: 0 } }
  pure val NO_OWNER: Owner = { ballot: 0, isOwned: false, promisers: Set(), found: Set(), decided: 0, open: Set() }
  pure val NO_CLAIM: Claim = { ballot: 0, reporters: Set(), reported: Set() }
  pure val NEW_ROUTER: Router =
    { owners: KEYS.mapBy(_ => NO_OWNER), proposedIn: Set(), claims: RANGES.mapBy(_ => NO_CLAIM) }
  pure val NEW_REPLICA: Replica =
    { epoch: 0, rows: KEYS.mapBy(_ => EMPTY), promises: Set(), router: NEW_ROUTER, sources: Set(), synced: 0 }
  pure val START: State = {
    replicas: REPLICAS.mapBy(_ => NEW_REPLICA),
    epochs: [{ old: OLD, new: OLD, changes: 0, logs: KEYS.mapBy(_ => 0) }],
    rounds: Map(), chosen: Set(), pending: Set(), answered: Set(),
  }

  var state: State

  pure def larger(a: int, b: int): int = if (a > b) a else b
  pure def highest(ballots: Set[Ballot]): Ballot = ballots.fold(0, larger)
  pure def ownerOf(b: Ballot): int = b % 10
  pure def voters(g: Group): Set[int] = g.phase1.flatten()
  pure def groups(e: Epoch): Set[Group] = Set(e.old, e.new)
  pure def isJoint(e: Epoch): bool = e.old != e.new
  pure def isPhase1(q: Set[int], gs: Set[Group]): bool = gs.forall(g => g.phase1.exists(m => m.subseteq(q)))
  pure def isPhase2(q: Set[int], gs: Set[Group]): bool = gs.forall(g => g.phase2.exists(m => m.subseteq(q)))
  pure def meetsAll(q: Set[int], quorums: Set[Set[int]]): bool = quorums.forall(m => m.intersect(q) != Set())

  pure def at(s: State, r: int): Replica = s.replicas.get(r)
  pure def epochOf(s: State, r: int): Epoch = s.epochs[s.at(r).epoch]
  pure def latest(s: State): Epoch = s.epochs[s.epochs.length() - 1]
  pure def current(s: State): Set[int] = REPLICAS.filter(r => s.at(r).epoch == s.epochs.length() - 1)
  /// Messages do not cross epochs.
  pure def reached(s: State, q: Set[int], epoch: int): Set[int] = q.filter(a => s.at(a).epoch == epoch)
  pure def peers(s: State, r: int, q: Set[int]): Set[int] = s.reached(q, s.at(r).epoch)
  pure def ownerAt(s: State, r: int, k: Key): Owner = s.at(r).router.owners.get(k)
  pure def claimAt(s: State, r: int, prefix: Range): Claim = s.at(r).router.claims.get(prefix)
  pure def change(s: State, q: Set[int], f: (Replica) => Replica): State =
    { ...s, replicas: q.fold(s.replicas, (changed, r) => changed.setBy(r, f)) }
  pure def changeRow(s: State, q: Set[int], k: Key, f: (Row) => Row): State =
    s.change(q, v => { ...v, rows: v.rows.setBy(k, f) })
  pure def changeRouter(s: State, r: int, f: (Router) => Router): State =
    s.change(Set(r), v => { ...v, router: f(v.router) })
  pure def setOwner(s: State, r: int, k: Key, o: Owner): State =
    s.changeRouter(r, router => { ...router, owners: router.owners.set(k, o) })
  pure def setClaim(s: State, r: int, prefix: Range, c: Claim): State =
    s.changeRouter(r, router => { ...router, claims: router.claims.set(prefix, c) })

  // ---- What an acceptor has promised

  pure def rowBallot(v: Replica, k: Key): Ballot = larger(v.rows.get(k).promised, v.rows.get(k).seen)
  pure def floorOf(v: Replica, k: Key): Ballot =
    highest(v.promises.filter(p => p.prefix.contains(k)).map(p => p.ballot))
  pure def highestOverlap(v: Replica, prefix: Range): Ballot =
    highest(v.promises.filter(p => p.prefix.intersect(prefix) != Set()).map(p => p.ballot))
  /// The lowest ballot for votes and confirmations. The owner of an existing key is not disturbed by a range.
  pure def limit(v: Replica, k: Key): Ballot = if (v.rowBallot(k) > 0) v.rowBallot(k) else v.floorOf(k)

  // ---- Phase 1 for a range

  pure def claim(s: State, r: int, prefix: Range, b: Ballot): State =
    if (ownerOf(b) == r and b > s.at(r).highestOverlap(prefix)) s.setClaim(r, prefix, { ...NO_CLAIM, ballot: b }) else s

  /// Only a change of members makes the refusal necessary: a new range must be above the votes in an old one.
  pure def promiseRange(s: State, r: int, prefix: Range, q: Set[int]): State = {
    val b = s.claimAt(r, prefix).ballot
    val promisers = s.peers(r, q).filter(a => b > 0 and b >= s.at(a).highestOverlap(prefix))
    s.change(promisers, v => { ...v, promises: v.promises.union(Set({ prefix: prefix, ballot: b })) })
  }

  /// A false positive only prevents steps, so the model has none.
  pure def report(s: State, r: int, prefix: Range, q: Set[int]): State = {
    val c = s.claimAt(r, prefix)
    val promised = { prefix: prefix, ballot: c.ballot }
    val reporters = s.peers(r, q).filter(a => s.at(a).promises.contains(promised))
    val known = prefix.filter(k => reporters.map(a => s.at(a).rows.get(k)).exists(row => row != EMPTY))
    s.setClaim(r, prefix, { ...c, reporters: c.reporters.union(reporters), reported: c.reported.union(known) })
  }

  pure def holds(s: State, r: int, c: Claim): bool =
    c.reporters.contains(r) and c.reporters.isPhase1(s.epochOf(r).groups())

  pure def mayCreate(s: State, r: int, k: Key, prefix: Range): bool = and {
    prefix.contains(k),
    s.holds(r, s.claimAt(r, prefix)),
    not(s.claimAt(r, prefix).reported.contains(k)),
    not(s.at(r).router.proposedIn.contains(k)),
  }

  pure def create(s: State, r: int, k: Key, prefix: Range): State =
    if (not(s.mayCreate(r, k, prefix))) s
    else s.setOwner(r, k, { ...NO_OWNER, ballot: s.claimAt(r, prefix).ballot, isOwned: true })

  // ---- Phase 1 for a key

  pure def prepare(s: State, r: int, k: Key, b: Ballot): State =
    if (ownerOf(b) == r and b > s.at(r).rowBallot(k) and b > s.at(r).floorOf(k))
      s.setOwner(r, k, { ...NO_OWNER, ballot: b })
    else s

  pure def promise(s: State, r: int, k: Key, q: Set[int]): State = {
    val o = s.ownerAt(r, k)
    val agreeing = s.peers(r, q).filter(a => o.ballot >= s.at(a).rowBallot(k) and o.ballot >= s.at(a).floorOf(k))
    val rows = agreeing.map(a => s.at(a).rows.get(k))
    val promisers = o.promisers.union(agreeing)
    if (o.ballot == 0 or o.isOwned) s
    else s.changeRow(agreeing, k, row => { ...row, promised: o.ballot }).setOwner(r, k, { ...o,
      promisers: promisers,
      isOwned: promisers.contains(r) and promisers.isPhase1(s.epochOf(r).groups()),
      found: o.found.union(rows.map(row => row.votes).flatten()),
      decided: larger(o.decided, highest(rows.map(row => row.checkpoint.slot))) })
  }

  /// The router keeps nothing of the key, except whether it has ever proposed there.
  pure def resign(s: State, r: int, k: Key): State = s.setOwner(r, k, NO_OWNER)

  // ---- Phase 2

  /// The open proposal, or else the highest vote in the next slot, or else a batch that nobody has proposed.
  pure def nextProposal(s: State, r: int, k: Key): Proposal = {
    val o = s.ownerAt(r, k)
    val votes = o.found.filter(p => p.slot == o.decided + 1)
    val best = highest(votes.map(p => p.ballot))
    val batch = o.open.union(votes.filter(p => p.ballot == best)).fold(s.rounds.keys().size(), (_, p) => p.batch)
    { key: k, log: s.epochOf(r).logs.get(k), ballot: o.ballot, slot: o.decided + 1, batch: batch }
  }

  pure def propose(s: State, r: int, k: Key): State = {
    val o = s.ownerAt(r, k)
    val round = { proposal: s.nextProposal(r, k), epoch: s.at(r).epoch }
    if (not(o.isOwned) or s.rounds.keys().contains(round)) s
    else { ...s, rounds: s.rounds.put(round, Set()) }.setOwner(r, k, { ...o, open: Set(round.proposal) })
      .changeRouter(r, router => { ...router, proposedIn: router.proposedIn.union(Set(k)) })
  }

  pure def vote(s: State, round: Round, q: Set[int]): State = {
    val p = round.proposal
    val agreeing = s.reached(q, round.epoch).filter(a => p.ballot >= s.at(a).limit(p.key))
    val voted = s.rounds.get(round).union(agreeing)
    { ...s.changeRow(agreeing, p.key, row => { ...row, promised: p.ballot, votes: row.votes.union(Set(p)) }),
      rounds: s.rounds.set(round, voted),
      chosen: if (voted.isPhase2(s.epochs[round.epoch].groups())) s.chosen.union(Set(p)) else s.chosen }
  }

  pure def decide(s: State, r: int, k: Key): State = {
    val o = s.ownerAt(r, k)
    o.open.intersect(s.chosen).fold(s, (_, p) => s.setOwner(r, k, { ...o, decided: p.slot, open: Set() }))
  }

  pure def learners(s: State, p: Proposal, q: Set[int]): Set[int] =
    q.filter(a => s.chosen.contains(p) and s.epochOf(a).logs.get(p.key) == p.log)

  /// A decision gives the row its ballot, even below the floor.
  pure def learn(s: State, p: Proposal, q: Set[int]): State =
    s.changeRow(s.learners(p, q), p.key, row => { ...row, seen: larger(row.seen, p.ballot) })

  pure def covered(row: Row, c: Checkpoint): Row =
    if (c.slot <= row.checkpoint.slot) row
    else { ...row, checkpoint: c, seen: larger(row.seen, c.ballot), votes: row.votes.filter(p => p.slot > c.slot) }

  pure def store(s: State, p: Proposal, q: Set[int]): State =
    s.changeRow(s.learners(p, q), p.key, row => row.covered({ slot: p.slot, ballot: p.ballot }))

  pure def dropReads(s: State, q: Set[int]): State = { ...s, pending: s.pending.filter(p => not(q.contains(p.reader))) }

  pure def crash(s: State, q: Set[int]): State = s.dropReads(q).change(q, v => { ...v,
    rows: KEYS.mapBy(k => { ...v.rows.get(k), seen: v.rows.get(k).checkpoint.ballot }),
    router: NEW_ROUTER, sources: Set() })

  // ---- Epochs

  pure def erased(v: Replica, dead: Set[Key]): Replica = { ...v,
    rows: dead.fold(v.rows, (rows, k) => rows.set(k, EMPTY)),
    router: { ...v.router,
      owners: dead.fold(v.router.owners, (owners, k) => owners.set(k, NO_OWNER)),
      proposedIn: v.router.proposedIn.exclude(dead) } }

  /// The replicas enter the newest epoch, and erase the keys of the sweeps in between.
  pure def enter(s: State, q: Set[int]): State = {
    val late = q.exclude(s.current())
    s.dropReads(late).change(late, v => {
      val left = s.epochs[v.epoch]
      val hasSameQuorums = left.changes == s.latest().changes and not(left.isJoint())
      val swept = v.erased(KEYS.filter(k => left.logs.get(k) != s.latest().logs.get(k)))
      { ...swept, epoch: s.epochs.length() - 1, sources: Set(),
        router: if (hasSameQuorums) swept.router else NEW_ROUTER }
    })
  }

  /// The participants erase the key at once, and the others when they enter. sweeps.qnt has the separate steps, and
  /// says which keys are dead.
  pure def sweep(s: State, k: Key, q: Set[int]): State = {
    val e = s.latest()
    val participants = q.intersect(s.current())
    if (e.isJoint() or not(participants.isPhase1(e.groups()) and participants.isPhase2(e.groups()))) s
    else { ...s, epochs: s.epochs.append({ ...e, logs: e.logs.setBy(k, n => n + 1) }) }.enter(participants)
  }

  pure def beginChange(s: State): State = {
    val e = s.latest()
    if (e.isJoint()) s
    else { ...s, epochs: s.epochs.append({ ...e, new: if (e.old == OLD) NEW else OLD, changes: e.changes + 1 }) }
  }

  /// An acceptor may adopt range promises at any time.
  pure def adoptRanges(s: State, r: int, source: int): State =
    s.change(Set(r), v => { ...v, promises: v.promises.union(s.at(source).promises) })

  /// It copies the promise and the votes, but not yet the durable state. With such a state, the source's ballot is at
  /// least that of a decision, so no replica can create the key in a higher one.
  pure def adoptRow(s: State, r: int, source: int, k: Key): State = {
    val theirs = s.at(source).rows.get(k)
    val least = if (theirs.checkpoint.slot > 0) s.at(r).rowBallot(k) else s.at(r).limit(k)
    if (s.at(r).epoch != s.at(source).epoch or theirs == EMPTY) s
    else s.changeRow(Set(r), k, row =>
      { ...row, promised: larger(s.at(source).rowBallot(k), least), votes: row.votes.union(theirs.votes) })
  }

  pure def copyRow(s: State, r: int, source: int, k: Key): State =
    s.adoptRow(r, source, k).changeRow(Set(r), k, row => row.covered(s.at(source).rows.get(k).checkpoint))

  /// A voter that has not finished in the joint epoch reads the new voters afterwards.
  pure def sync(s: State, r: int, source: int): State = {
    val e = s.epochOf(r)
    val sources = s.at(r).sources.union(Set(source))
    val isDone = sources.isPhase1(Set(e.old)) and sources.meetsAll(e.old.phase1)
    if (s.at(r).epoch != s.at(source).epoch) s
    else KEYS.fold(s.adoptRanges(r, source), (t, k) => t.copyRow(r, source, k))
      .change(Set(r), v => { ...v, sources: sources, synced: if (isDone) e.changes else v.synced })
  }

  /// A removed replica returns with the same ID and an empty disk. It catches up before it can become a voter, and so
  /// learns the ballots in which it has proposed.
  pure def replace(s: State, r: int, sources: Set[int]): State = {
    val e = s.latest()
    val emptied = s.dropReads(Set(r)).change(Set(r), _ => { ...NEW_REPLICA, epoch: s.epochs.length() - 1 })
    val returned = sources.fold(emptied, (t, source) => t.sync(r, source))
    val hasCaughtUp = returned.at(r).synced == e.changes
    if (not(e.isJoint() or e.new.voters().contains(r)) and hasCaughtUp) returned else s
  }

  pure def endChange(s: State): State = {
    val e = s.latest()
    val isSynced = REPLICAS.filter(r => s.at(r).synced == e.changes).meetsAll(e.new.phase1)
    val isOldEpochOver = s.current().meetsAll(e.old.phase1.union(e.old.phase2))
    if (e.isJoint() and isSynced and isOldEpochOver) { ...s, epochs: s.epochs.append({ ...e, old: e.new }) } else s
  }

  // ---- Reading

  /// The read returns the state after that slot of the reader's log.
  pure def ask(s: State, r: int, k: Key, b: Ballot, slot: int): State = {
    val log = s.epochOf(r).logs.get(k)
    val isStale = s.chosen.exists(p => p.key == k and (p.log > log or (p.log == log and p.slot > slot)))
    { ...s, pending: Set({ reader: r, key: k, ballot: b, confirmers: Set(), floor: 0, isStale: isStale }) }
  }

  pure def askAbsent(s: State, r: int, k: Key): State = s.ask(r, k, 0, 0)

  pure def askAsOwner(s: State, r: int, k: Key): State = {
    val o = s.ownerAt(r, k)
    val isRecovered = o.found.forall(p => p.slot <= o.decided)
    if (o.isOwned and isRecovered and o.open == Set()) s.ask(r, k, o.ballot, o.decided) else s
  }

  /// A refusal is modelled as a lost answer, which allows more traces than abandoning the read.
  pure def confirm(s: State, q: Set[int]): State = s.pending.fold(s, (_, read) => {
    val k = read.key
    val agreeing = s.peers(read.reader, q).filter(a =>
      if (read.ballot == 0) s.at(a).rows.get(k) == EMPTY else read.ballot >= s.at(a).limit(k))
    val floor = larger(read.floor, highest(agreeing.map(a => s.at(a).floorOf(k))))
    { ...s.changeRow(agreeing, k, row => { ...row, seen: larger(row.seen, read.ballot) }),
      pending: Set({ ...read, confirmers: read.confirmers.union(agreeing), floor: floor }) }
  })

  /// A phase-2 quorum has the promise of every range that is held, but need not know the keys created in it.
  pure def excludesCreators(s: State, read: Read): bool = read.floor == 0 or RANGES.exists(prefix =>
    s.mayCreate(read.reader, read.key, prefix) and read.floor <= s.claimAt(read.reader, prefix).ballot)

  pure def provesAbsence(s: State, read: Read): bool = {
    val e = s.epochOf(read.reader)
    val knowsOlderKeys = s.at(read.reader).synced >= (if (e.isJoint()) e.changes - 1 else e.changes)
    read.confirmers.isPhase1(e.groups()) or and {
      read.confirmers.isPhase2(e.groups()),
      read.confirmers.contains(read.reader) and knowsOlderKeys,
      s.excludesCreators(read),
    }
  }

  pure def answer(s: State): State = s.pending.fold(s, (_, read) => {
    val isConfirmed =
      if (read.ballot == 0) s.provesAbsence(read) else read.confirmers.isPhase2(s.epochOf(read.reader).groups())
    if (isConfirmed) { ...s, pending: Set(), answered: Set(read) } else s
  })

  // ---- Invariants. Those of reads describe the last answer.

  pure def conflict(p: Proposal, q: Proposal): bool =
    p.slot == q.slot and p.batch != q.batch and p.key == q.key and p.log == q.log
  val proposals = state.rounds.keys().map(round => round.proposal)

  val agreement = state.chosen.forall(p => state.chosen.forall(q => not(conflict(p, q))))
  val chosenStays = state.chosen.forall(p => proposals.forall(q => q.ballot > p.ballot implies not(conflict(p, q))))
  val oneBatchPerBallot = proposals.forall(p => proposals.forall(q => p.ballot == q.ballot implies not(conflict(p, q))))
  val freshAbsentReads = state.answered.forall(read => read.ballot == 0 implies not(read.isStale))
  val freshOwnerReads = state.answered.forall(read => read.ballot > 0 implies not(read.isStale))
}
