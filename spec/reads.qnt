/// Quorum reads of WPaxos. A replica that does not own a key takes the last slot that it has executed, and answers if
/// a phase-1 quorum confirms that it knows no later slot. Paxos itself is abstracted: an owner knows the decided slots
/// without phase 1, and has one proposal in flight. Each step changes nothing if it is not enabled.
module reads {
  type Key = str
  type Entry = str
  /// The last slot with a vote, known to be decided, covered by a checkpoint, and executed; 0 for none.
  type Row = { voted: int, known: int, covered: int, executed: int }
  type Replica = { epoch: int, rows: Key -> Row, frozen: Set[Key], sources: Set[int], confirmedRound: int }
  /// A joint epoch has two groups of voters. A key's log starts after the erased entries of its history.
  type Epoch = { groups: Set[Set[int]], erased: Key -> int }
  type Proposal = { owner: int, epoch: int, entry: Entry, votes: Set[int] }
  /// Only the invariants use `newest` and `followsTransaction`, which describe the moment when the read arrived.
  type Read = { reader: int, key: Key, slot: int, newest: int, followsTransaction: bool }
  type Result = { read: Read, epoch: Epoch, version: int, hasTransaction: bool }
  type State = {
    replicas: int -> Replica,
    epochs: List[Epoch],
    // The decided entries of all logs that a key has had.
    history: Key -> List[Entry],
    proposals: Key -> Set[Proposal],
    // Reads store nothing and cannot affect each other, so one pending read is enough.
    pending: Set[Read],
    round: int,
    answered: Set[Result],
    isTransactionSeen: bool,
  }

  /// The size of a phase-1 quorum among four voters.
  const Q1: int
  pure val Q2 = 5 - Q1
  pure val OLD = Set(1, 2, 3, 4)
  pure val NEW = Set(3, 4, 5, 6)
  pure val REPLICAS = OLD.union(NEW)
  pure val KEYS = Set("x", "y")
  pure val EMPTY: Row = { voted: 0, known: 0, covered: 0, executed: 0 }
  pure val START: State = {
    replicas: REPLICAS.mapBy(_ =>
      { epoch: 0, rows: KEYS.mapBy(_ => EMPTY), frozen: Set(), sources: Set(), confirmedRound: 0 }),
    epochs: [{ groups: Set(OLD), erased: KEYS.mapBy(_ => 0) }],
    history: KEYS.mapBy(_ => []), proposals: KEYS.mapBy(_ => Set()),
    pending: Set(), round: 0, answered: Set(), isTransactionSeen: false,
  }

  var state: State

  pure def larger(a: int, b: int): int = if (a > b) a else b
  pure def isQuorum(q: Set[int], groups: Set[Set[int]], needed: int): bool =
    groups.forall(g => g.intersect(q).size() >= needed)
  pure def meetsAllQuorums(q: Set[int], group: Set[int]): bool = q.isQuorum(Set(group), larger(Q1, Q2))
  pure def at(s: State, r: int): Replica = s.replicas.get(r)
  pure def rowOf(s: State, r: int, k: Key): Row = s.at(r).rows.get(k)
  pure def epochOf(s: State, r: int): Epoch = s.epochs[s.at(r).epoch]
  pure def latest(s: State): Epoch = s.epochs[s.epochs.length() - 1]
  pure def isCurrent(s: State, r: int): bool = s.at(r).epoch == s.epochs.length() - 1
  /// Messages do not cross epochs.
  pure def inEpoch(s: State, q: Set[int], epoch: int): Set[int] = q.filter(r => s.at(r).epoch == epoch)
  pure def change(s: State, q: Set[int], f: (Replica) => Replica): State =
    { ...s, replicas: q.fold(s.replicas, (changed, r) => changed.setBy(r, f)) }
  pure def changeRow(s: State, q: Set[int], k: Key, f: (Row) => Row): State =
    s.change(q, v => { ...v, rows: v.rows.setBy(k, f) })

  // ---- Logs. The transaction has a part in each key.

  pure def lastOf(log: List[Entry]): Entry = if (log.length() == 0) "none" else log[log.length() - 1]
  pure def showsTransaction(log: List[Entry]): bool = log.select(e => e == "part") != []
  pure def executedBy(s: State, r: int, k: Key): List[Entry] =
    s.history.get(k).slice(0, s.epochOf(r).erased.get(k) + s.rowOf(r, k).executed)

  /// An owner may acknowledge a slot, or return it to a read, as soon as it is decided. No replica has a newer version.
  pure def newestOf(s: State, k: Key): int = s.history.get(k).length()

  // ---- Writing

  pure def nextSlot(s: State, k: Key, epoch: int): int = s.history.get(k).length() - s.epochs[epoch].erased.get(k) + 1

  /// It replaces the proposal in flight, whose votes remain at the acceptors.
  pure def propose(s: State, r: int, k: Key, entry: Entry): State =
    { ...s, proposals: s.proposals.set(k, Set({ owner: r, epoch: s.at(r).epoch, entry: entry, votes: Set() })) }

  pure def transact(s: State, r: int): State =
    if (s.history.get("x").showsTransaction()) s else KEYS.fold(s, (t, k) => t.propose(r, k, "part"))

  pure def vote(s: State, k: Key, q: Set[int]): State = s.proposals.get(k).fold(s, (_, p) => {
    val voters = s.inEpoch(q, p.epoch).intersect(s.epochs[p.epoch].groups.flatten())
      .filter(r => not(s.at(r).frozen.contains(k)))
    { ...s.changeRow(voters, k, row => { ...row, voted: larger(row.voted, s.nextSlot(k, p.epoch)) }),
      proposals: s.proposals.set(k, Set({ ...p, votes: p.votes.union(voters) })) }
  })

  pure def hasQuorum(s: State, p: Proposal): bool =
    s.at(p.owner).epoch == p.epoch and p.votes.isQuorum(s.epochs[p.epoch].groups, Q2)

  /// The parts are decided together, and their owner executes them together. Others learn them separately.
  pure def decide(s: State, k: Key): State = s.proposals.get(k).fold(s, (_, p) => {
    val together = if (p.entry == "part") KEYS else Set(k)
    if (not(together.forall(j => s.proposals.get(j).exists(o => o.entry == p.entry and s.hasQuorum(o))))) s
    else together.fold(s, (t, j) => {
      val slot = s.nextSlot(j, p.epoch)
      { ...t.changeRow(Set(p.owner), j, row => { ...row, known: slot, executed: slot }),
        history: t.history.setBy(j, log => log.append(p.entry)), proposals: t.proposals.set(j, Set()) }
    })
  })

  pure def learn(s: State, k: Key, source: int, q: Set[int]): State = {
    val slot = s.rowOf(source, k).executed
    s.changeRow(s.inEpoch(q, s.at(source).epoch), k, row =>
      { ...row, known: larger(row.known, slot), executed: larger(row.executed, slot) })
  }

  pure def checkpoint(s: State, k: Key, q: Set[int]): State =
    s.changeRow(q, k, row => { ...row, covered: row.executed, voted: if (row.voted > row.executed) row.voted else 0 })

  pure def dropReads(s: State, q: Set[int]): State = { ...s, pending: s.pending.filter(p => not(q.contains(p.reader))) }

  pure def crash(s: State, q: Set[int]): State =
    KEYS.fold(s.dropReads(q), (t, k) => t.changeRow(q, k, row => { ...row, known: 0, executed: row.covered }))

  // ---- Epochs

  /// The participants freeze a dead key, and the next epoch erases it. sweeps.qnt has the separate steps.
  pure def sweep(s: State, k: Key, q: Set[int]): State = {
    val epoch = s.latest()
    val slot = s.history.get(k).length() - epoch.erased.get(k)
    val isDead = slot > 0 and s.history.get(k).lastOf() == "delete"
    if (isDead and epoch.groups.size() == 1 and epoch.groups.forall(g => q.meetsAllQuorums(g))
      and q.forall(r => s.isCurrent(r) and s.rowOf(r, k).executed == slot and s.rowOf(r, k).voted <= slot))
      { ...s.change(q, v => { ...v, frozen: Set(k) }),
        epochs: s.epochs.append({ ...epoch, erased: epoch.erased.set(k, s.history.get(k).length()) }) }
    else s
  }

  pure def withVoters(s: State, groups: Set[Set[int]]): State =
    { ...s, epochs: s.epochs.append({ ...s.latest(), groups: groups }) }

  pure def beginChange(s: State): State = if (s.latest().groups == Set(OLD)) s.withVoters(Set(OLD, NEW)) else s

  /// A new voter copies the votes and the checkpoints of an old voter.
  pure def sync(s: State, r: int, source: int): State =
    if (not(s.latest().groups.size() == 2 and s.isCurrent(r) and s.isCurrent(source))) s
    else KEYS.fold(s.change(Set(r), v => { ...v, sources: v.sources.union(Set(source)) }), (t, k) => {
      val theirs = s.rowOf(source, k)
      t.changeRow(Set(r), k, row => { ...row, voted: larger(row.voted, theirs.voted),
        covered: larger(row.covered, theirs.covered), executed: larger(row.executed, theirs.covered) })
    })

  /// A set of Q2 voters has a member in every phase-1 quorum.
  pure def endChange(s: State): State = {
    val synced = NEW.filter(r => s.at(r).sources.meetsAllQuorums(OLD))
    val isOldEpochOver = OLD.filter(r => s.isCurrent(r)).meetsAllQuorums(OLD)
    if (s.latest().groups.size() == 2 and synced.size() >= Q2 and isOldEpochOver) s.withVoters(Set(NEW)) else s
  }

  /// The replicas enter the newest epoch, and erase the keys of the sweeps in between.
  pure def enter(s: State, q: Set[int]): State = {
    val late = q.filter(r => not(s.isCurrent(r)))
    s.dropReads(late).change(late, v => { ...v, epoch: s.epochs.length() - 1, frozen: Set(), rows: KEYS.mapBy(k =>
      if (s.epochs[v.epoch].erased.get(k) == s.latest().erased.get(k)) v.rows.get(k) else EMPTY) })
  }

  // ---- Reading

  pure def ask(s: State, r: int, k: Key): State = {
    val slot = s.rowOf(r, k).executed
    if (slot == 0) s
    else { ...s, round: s.round + 1,
      pending: Set({ reader: r, key: k, slot: slot, newest: s.newestOf(k), followsTransaction: s.isTransactionSeen }) }
  }

  /// A refusal is modelled as a lost answer, which allows more traces than abandoning the read.
  pure def confirm(s: State, q: Set[int]): State = s.pending.fold(s, (_, read) => {
    val agreeing = s.inEpoch(q, s.at(read.reader).epoch).filter(r => {
      val row = s.rowOf(r, read.key)
      Set(row.voted, row.known, row.covered).forall(slot => slot <= read.slot)
        and not(s.at(r).frozen.contains(read.key))
    })
    s.change(agreeing, v => { ...v, confirmedRound: s.round })
  })

  /// The learner may have executed more slots since the read arrived.
  pure def answer(s: State): State = s.pending.fold(s, (_, read) => {
    val epoch = s.epochOf(read.reader)
    val log = s.executedBy(read.reader, read.key)
    val confirmed = REPLICAS.filter(r => s.at(r).confirmedRound == s.round)
    if (not(confirmed.isQuorum(epoch.groups, Q1))) s
    else { ...s, pending: Set(), isTransactionSeen: s.isTransactionSeen or log.showsTransaction(),
      answered: Set({ read: read, epoch: epoch, version: log.length(), hasTransaction: log.showsTransaction() }) }
  })

  // ---- Invariants of the last answer

  val linearizableReads = state.answered.forall(a => a.version >= a.read.newest)
  val atomicReads = state.answered.forall(a => a.read.followsTransaction implies a.hasTransaction)
}
