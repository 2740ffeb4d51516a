/// Owner leases of WPaxos, for one key. The owner reads without asking anyone, and a thief waits for the lease.
///
///     owner                    acceptors                     thief
///       | confirm (once) -------> |                            |
///       | renew (repeatedly) ---> |                            |
///       | <--- lost ballots       | <------------------- steal |
///       | reads locally           | promise, renewed owners -> |
///       |                         |                            | waits for the owner's promise, or for DURATION
///
/// wpaxos.qnt shows that each slot has one value, so a slot number stands for the value here. Each step is a function
/// of the state, and changes nothing if it is not enabled. An answer may arrive late, twice or never.
module leases {
  import ballots.* from "./ballots"

  /// Each zone has one replica.
  const ZONES: int
  const FZ: int

  pure val REPLICAS = grid(ZONES, 1)
  pure def isPhase1Quorum(q: Set[Replica]): bool = q.size() >= ZONES - FZ
  pure def isPhase2Quorum(q: Set[Replica]): bool = q.size() >= FZ + 1

  /// Time is that of the fastest clock. The model takes the worst case, in which the owner's clock loses DRIFT during
  /// every lease.
  pure val DURATION = 3
  pure val DRIFT = 1
  pure val LEASE = DURATION - DRIFT

  type Entry = { ballot: Ballot, slot: Slot }
  type Report = { source: Replica, ballot: Ballot, votes: Set[Entry], executed: Entry, listed: Set[Replica] }
  type Renewal = { source: Replica, owner: Replica, stream: int, sentAt: int, lost: Set[Ballot] }
  type Grant = { source: Replica, stream: int, until: int }

  /// The first three fields are durable. `lost` has the ballots that were superseded during the current stream.
  type Grantor = {
    promised: Ballot, votes: Set[Entry], executed: Entry,
    stream: int, lost: Set[Ballot], listsUntil: Replica -> int,
  }

  /// `found` is the highest slot that phase 1 found, and `slot` is the last one that the owner knows to be decided.
  type Owner = {
    ballot: Ballot, hasWon: bool, found: Slot, slot: Slot,
    previous: Replica, waitsUntil: int, confirmed: Set[(Replica, int)],
  }

  type State = {
    now: int,
    acceptors: Replica -> Grantor,
    owners: Replica -> Owner,
    grants: Replica -> Set[Grant],
    reports: Set[Report],
    renewals: Set[Renewal],
    accepts: Entry -> Set[Replica],
    decided: Set[Entry],
  }

  pure val NO_ENTRY = { ballot: 0, slot: 0 }
  pure val NO_OWNER: Owner =
    { ballot: 0, hasWon: false, found: 0, slot: 0, previous: 0, waitsUntil: 0, confirmed: Set() }
  pure val START: State = {
    now: 0,
    acceptors: REPLICAS.mapBy(_ =>
      { promised: 0, votes: Set(), executed: NO_ENTRY, stream: 0, lost: Set(), listsUntil: REPLICAS.mapBy(_ => 0) }),
    owners: REPLICAS.mapBy(_ => NO_OWNER),
    grants: REPLICAS.mapBy(_ => Set()),
    reports: Set(), renewals: Set(), accepts: Map(), decided: Set(),
  }

  pure def withAcceptor(s: State, a: Replica, g: Grantor): State = { ...s, acceptors: s.acceptors.set(a, g) }
  pure def withOwner(s: State, r: Replica, o: Owner): State = { ...s, owners: s.owners.set(r, o) }
  pure def raised(g: Grantor, b: Ballot): Grantor =
    if (b > g.promised) { ...g, promised: b, lost: g.lost.union(Set(g.promised)) } else g

  // ---- Phase 1

  /// A promise lists the replicas whose renewal may still be valid.
  pure def promise(s: State, a: Replica, b: Ballot): State = {
    val g = s.acceptors.get(a)
    val listed = REPLICAS.filter(r => s.now < g.listsUntil.get(r))
    val report = { source: a, ballot: b, votes: g.votes, executed: g.executed, listed: listed }
    if (b < g.promised) s else { ...s.withAcceptor(a, g.raised(b)), reports: s.reports.union(Set(report)) }
  }

  pure def steal(s: State, r: Replica): State = {
    val b = s.acceptors.get(r).promised.nextBallot(r)
    s.withOwner(r, { ...NO_OWNER, ballot: b }).promise(r, b)
  }

  /// The thief wins with the promises of `heard`, and determines for whom it must wait.
  pure def own(s: State, r: Replica, heard: Set[Replica]): State = {
    val o = s.owners.get(r)
    val reports = s.reports.filter(m => m.ballot == o.ballot and heard.contains(m.source))
    val executed = reports.fold(NO_ENTRY, (last, m) => if (m.executed.slot > last.slot) m.executed else last)
    val votes = reports.map(m => m.votes).flatten().filter(e => e.slot > executed.slot)
    val previous = ownerOf(highest(votes.map(e => e.ballot).union(Set(executed.ballot))))
    val isListed = reports.exists(m => m.listed.contains(previous))
    val found = highest(votes.map(e => e.slot).union(Set(executed.slot)))
    if (o.ballot == 0 or o.hasWon or not(isPhase1Quorum(reports.map(m => m.source)))) s
    else s.withOwner(r, {
      ...o, hasWon: true, found: found, previous: previous,
      // Owners propose one slot at a time, so only the last one can be undecided.
      slot: if (votes == Set()) found else found - 1,
      waitsUntil: if (isListed) s.now + DURATION else s.now,
    })
  }

  pure def hasWaited(s: State, o: Owner): bool =
    s.now >= o.waitsUntil or s.reports.exists(m => m.source == o.previous and m.ballot == o.ballot)

  // ---- Phase 2

  pure def nextEntry(o: Owner): Entry = { ballot: o.ballot, slot: o.slot + 1 }

  pure def propose(s: State, r: Replica): State = {
    val o = s.owners.get(r)
    if (o.hasWon and s.hasWaited(o) and not(s.accepts.has(o.nextEntry())))
      { ...s, accepts: s.accepts.put(o.nextEntry(), Set()) }
    else s
  }

  pure def vote(s: State, a: Replica, e: Entry): State = {
    val g = s.acceptors.get(a)
    if (e.ballot < g.promised or not(s.accepts.has(e))) s
    else {
      ...s.withAcceptor(a, { ...g.raised(e.ballot), votes: g.votes.filter(v => v.slot != e.slot).union(Set(e)) }),
      accepts: s.accepts.setBy(e, voters => voters.union(Set(a))),
    }
  }

  /// The owner acknowledges the write.
  pure def decide(s: State, r: Replica): State = {
    val o = s.owners.get(r)
    val e = o.nextEntry()
    if (s.accepts.has(e) and isPhase2Quorum(s.accepts.get(e)))
      { ...s.withOwner(r, { ...o, slot: e.slot }), decided: s.decided.union(Set(e)) }
    else s
  }

  /// A replica stores the state after a decided slot, and discards the votes that the state covers.
  pure def execute(s: State, a: Replica, e: Entry): State = {
    val g = s.acceptors.get(a)
    if (s.decided.contains(e) and e.slot > g.executed.slot)
      s.withAcceptor(a, { ...g, executed: e, votes: g.votes.filter(v => v.slot > e.slot) })
    else s
  }

  // ---- Leases

  /// The acceptor records the ballot, so that it can report its loss. A late answer would only delay the lease.
  /// The actors also count a vote as a confirmation, which is `vote` followed by this step.
  pure def confirm(s: State, a: Replica, r: Replica): State = {
    val g = s.acceptors.get(a)
    val o = s.owners.get(r)
    if (not(o.hasWon) or o.ballot < g.promised) s
    else s.withAcceptor(a, g.raised(o.ballot)).withOwner(r, { ...o, confirmed: o.confirmed.union(Set((a, g.stream))) })
  }

  /// A renewal is for a pair of replicas, whatever they own. A late request would only shorten the lease.
  pure def renew(s: State, a: Replica, r: Replica): State = {
    val g = s.acceptors.get(a)
    val answer = { source: a, owner: r, stream: g.stream, sentAt: s.now, lost: g.lost }
    val listing = { ...g, listsUntil: g.listsUntil.set(r, s.now + DURATION) }
    { ...s.withAcceptor(a, listing), renewals: s.renewals.union(Set(answer)) }
  }

  pure def receive(s: State, m: Renewal): State = {
    val grant = { source: m.source, stream: m.stream, until: m.sentAt + LEASE + DRIFT }
    val told = if (m.lost.contains(s.owners.get(m.owner).ballot)) s.withOwner(m.owner, NO_OWNER) else s
    { ...told, grants: s.grants.setBy(m.owner, held => held.filter(g => g.source != m.source).union(Set(grant))) }
  }

  pure def readsLocally(s: State, r: Replica): bool = {
    val o = s.owners.get(r)
    and {
      o.slot > o.found,
      s.acceptors.get(r).promised == o.ballot,
      isPhase2Quorum(s.grants.get(r)
        .filter(g => s.now < g.until and o.confirmed.contains((g.source, g.stream))).map(g => g.source)),
    }
  }

  // ---- Time and faults

  pure def pass(s: State, time: int): State = { ...s, now: s.now + time }

  /// The acceptor has no room for more lost ballots, and starts a new stream.
  pure def overflow(s: State, a: Replica): State = {
    val g = s.acceptors.get(a)
    s.withAcceptor(a, { ...g, stream: g.stream + 1, lost: Set() })
  }

  /// A restarted acceptor has forgotten whom it renewed, so it lists every replica.
  pure def restart(s: State, r: Replica): State = {
    val g = { ...s.acceptors.get(r), listsUntil: REPLICAS.mapBy(_ => s.now + DURATION) }
    { ...s.withAcceptor(r, g).overflow(r).withOwner(r, NO_OWNER), grants: s.grants.set(r, Set()) }
  }

  var state: State

  /// A replica that may read locally knows every acknowledged write.
  val freshReads = REPLICAS.forall(r =>
    state.readsLocally(r) implies state.decided.forall(e => e.slot <= state.owners.get(r).slot))
}
