/// One transaction of WPaxos, by the rules in TransactionMessages.cs. Its record has a part in each of three keys,
/// among plain writes. Each replica is an acceptor, a learner and a possible owner of every key. Phase 1, a
/// confirmation and a change of the epoch are one step each. Each step changes nothing if it is not enabled.
module transactions {
  type Key = str
  /// A value is "write", "no-op" or "part". A part names the ballots of its round, although the actors store only two
  /// of them outside the primary. `known` is the last slot that the proposer knew to be decided.
  type Vote = { by: int, key: Key, slot: int, ballot: int, value: str, names: Key -> int, known: int, isJoint: bool }
  /// A key's state after its last slot.
  type Copy = { last: int, hasReceipt: bool }
  /// What phase 1 has found, and the next slot to propose. The ballot is 0 unless the replica has won the key.
  type Owner = { ballot: int, next: int, known: int, found: Set[Vote] }
  /// One key at one replica. A restart keeps the first three fields.
  type Row = { promised: int, votes: Set[Vote], stored: Copy, executed: Copy, owner: Owner }
  type State = {
    rows: (int, Key) -> Row,
    lastBallot: int,
    level: int,
    // The proposals that can still get votes, and who has voted for them.
    sent: Set[Vote],
    acks: Set[(Vote, int)],
    // The record's slot in each key; 0 until it is proposed.
    slots: Key -> int,
    // The keys in doubt for which each replica has found no receipt.
    confirming: int -> Set[Key],
    decided: Set[Vote],
    isCommitted: bool,
    erased: Set[Key],
  }

  /// The size of a phase-1 quorum among three voters.
  const Q1: int
  pure val Q2 = 4 - Q1
  pure val ALL = Set(1, 2, 3)
  pure val PRIMARY = "x"
  pure val KEYS = Set(PRIMARY, "y", "z")
  pure val ZEROS = KEYS.mapBy(_ => 0)
  pure val NO_COPY: Copy = { last: 0, hasReceipt: false }
  pure val NO_OWNER: Owner = { ballot: 0, next: 1, known: 0, found: Set() }
  pure val NO_ROW: Row = { promised: 0, votes: Set(), stored: NO_COPY, executed: NO_COPY, owner: NO_OWNER }
  pure val START: State = {
    rows: tuples(ALL, KEYS).mapBy(_ => NO_ROW), lastBallot: 0, level: 7, sent: Set(), acks: Set(), slots: ZEROS,
    confirming: ALL.mapBy(_ => Set()), decided: Set(), isCommitted: false, erased: Set(),
  }

  var state: State

  pure def largest(numbers: Set[int]): int = numbers.fold(0, (a, b) => if (a > b) a else b)
  pure def rowOf(s: State, r: int, k: Key): Row = s.rows.get((r, k))
  pure def ownerOf(s: State, r: int, k: Key): Owner = s.rowOf(r, k).owner
  pure def change(s: State, q: Set[int], k: Key, f: (Row) => Row): State =
    { ...s, rows: q.fold(s.rows, (rows, r) => rows.setBy((r, k), f)) }
  pure def votesOf(s: State, q: Set[int], k: Key): Set[Vote] = q.map(a => s.rowOf(a, k).votes).flatten()
  pure def highestOf(votes: Set[Vote]): Set[Vote] =
    votes.filter(v => votes.forall(w => w.slot != v.slot or w.ballot <= v.ballot))
  pure def covers(s: State, a: int, k: Key): bool = s.rowOf(a, k).stored.last >= s.slots.get(k)
  pure def meetsAllQuorums(q: Set[int]): bool = q.size() >= largest(Set(Q1, Q2))

  // ---- Paxos in each key

  pure def steal(s: State, r: int, k: Key, q: Set[int]): State =
    if (q.size() < Q1 or not(q.contains(r))) s else {
      val ballot = s.lastBallot + 1
      val votes = s.votesOf(q, k)
      val covered = largest(q.map(a => s.rowOf(a, k).stored.last))
      val known = largest(Set(covered, s.rowOf(r, k).executed.last).union(votes.map(v => v.known)))
      val owner = { ballot: ballot, next: covered + 1, known: known, found: votes.highestOf() }
      { ...s.change(q, k, row => { ...row, promised: ballot }).change(Set(r), k, row => { ...row, owner: owner }),
        lastBallot: ballot, confirming: s.confirming.set(r, Set()) }
    }

  pure def propose(s: State, r: int, k: Key, value: str, names: Key -> int, isJoint: bool): State = {
    val o = s.ownerOf(r, k)
    val v = { by: r, key: k, slot: o.next, ballot: o.ballot, value: value, names: names, known: o.next - 1,
      isJoint: isJoint }
    { ...s.change(Set(r), k, row => { ...row, owner: { ...o, next: o.next + 1 } }), sent: s.sent.union(Set(v)) }
  }

  pure def hasQuorum(s: State, v: Vote): bool = ALL.filter(a => s.acks.contains((v, a))).size() >= Q2
  pure def isRoundDecided(s: State, v: Vote): bool = KEYS.forall(k =>
    s.sent.exists(other => other.key == k and other.isJoint and other.names == v.names and s.hasQuorum(other)))

  /// The replica's proposals for the key reach these acceptors. A vote in a covered slot counts, but is not stored.
  pure def deliver(s: State, r: int, k: Key, q: Set[int]): State = {
    val t = s.sent.filter(v => v.by == r and v.key == k).fold(s, (u, v) => {
      val voters = q.filter(a => u.rowOf(a, k).promised <= v.ballot)
      { ...u.change(voters, k, row => { ...row, promised: v.ballot,
          votes: row.votes.union(Set(v)).highestOf().filter(w => w.slot > row.stored.last) }),
        acks: u.acks.union(voters.map(a => (v, a))) }
    })
    t.withDecisions()
  }

  /// Rule 2. The record is committed when the parts of one round have their quorums.
  pure def withDecisions(s: State): State = {
    val chosen = s.sent.filter(v => s.hasQuorum(v))
    { ...s, decided: s.decided.union(chosen.filter(v => not(v.isJoint) or s.isRoundDecided(v))),
      isCommitted: s.isCommitted
        or chosen.exists(v => chosen.filter(w => w.isJoint and w.names == v.names).size() == KEYS.size()) }
  }

  pure def isIdle(s: State, r: int, k: Key): bool = {
    val o = s.ownerOf(r, k)
    o.ballot > 0 and s.sent.forall(v => v.ballot != o.ballot or s.decided.contains(v))
  }
  pure def foundNext(s: State, r: int, k: Key): Set[Vote] =
    s.ownerOf(r, k).found.filter(v => v.slot == s.ownerOf(r, k).next)
  pure def isFree(s: State, r: int, k: Key): bool = s.isIdle(r, k) and s.foundNext(r, k) == Set()

  /// Rule 3.
  pure def isInDoubt(s: State, r: int, k: Key): bool = {
    val o = s.ownerOf(r, k)
    s.foundNext(r, k).exists(v => v.value == "part" and v.slot > o.known)
  }

  pure def repeat(s: State, r: int, k: Key): State =
    s.foundNext(r, k).fold(s, (_, v) => s.propose(r, k, v.value, v.names, false))

  /// The owner proposes the next vote of phase 1 again, or else a write.
  pure def advance(s: State, r: int, k: Key): State = {
    val mayPropose = s.isIdle(r, k)
    if (not(mayPropose) or s.isInDoubt(r, k)) s
    else if (s.foundNext(r, k) == Set()) s.propose(r, k, "write", ZEROS, false)
    else s.repeat(r, k)
  }

  pure def proposeRound(s: State, r: int): State =
    KEYS.fold(s, (t, k) => t.propose(r, k, "part", KEYS.mapBy(j => s.ownerOf(r, j).ballot), true))

  /// Rule 1.
  pure def transact(s: State, r: int): State =
    if (s.slots == ZEROS and KEYS.forall(k => s.isFree(r, k)))
      { ...s.proposeRound(r), slots: KEYS.mapBy(k => s.ownerOf(r, k).next) } else s

  // ---- States

  /// Rule 4. The replicas execute their next slot.
  pure def learn(s: State, q: Set[int], k: Key): State = s.change(q, k, row => {
    val c = row.executed
    s.decided.filter(v => v.key == k and v.slot == c.last + 1)
      .fold(row, (_, v) => { ...row, executed: { last: v.slot, hasReceipt: c.hasReceipt or v.value == "part" } })
  })

  pure def fetch(s: State, r: int, k: Key, source: int): State = {
    val theirs = s.rowOf(source, k).executed
    s.change(Set(r), k, row => if (theirs.last > row.executed.last) { ...row, executed: theirs } else row)
  }

  pure def checkpoint(s: State, q: Set[int], k: Key): State =
    s.change(q, k, row => { ...row, stored: row.executed, votes: row.votes.filter(v => v.slot > row.executed.last) })

  /// It brings back the receipts that were forgotten after their checkpoints.
  pure def restart(s: State, r: int): State = {
    ...KEYS.fold(s, (t, k) => t.change(Set(r), k, row => { ...row, executed: row.stored, owner: NO_OWNER })),
    confirming: s.confirming.set(r, Set()),
  }

  pure def namedBy(k: Key): Set[Key] = if (k == PRIMARY) KEYS.exclude(Set(k)) else Set(PRIMARY)

  /// Rule 7, by the answers of these acceptors.
  pure def isSettled(s: State, k: Key, q: Set[int]): bool = {
    val covering = q.filter(a => s.covers(a, k))
    val lacking = q.filter(a => not(s.covers(a, k)) and s.rowOf(a, k).votes.forall(v => v.slot < s.slots.get(k)))
    covering.size() >= Q2 or lacking.size() >= Q1
  }

  /// At level 7, a slot drops the receipt by rule 9. The model lets each replica do that at any time.
  pure def forget(s: State, r: int, k: Key, q: Set[int]): State =
    if (namedBy(k).forall(j => if (s.level == 8) s.isSettled(j, q) else s.rowOf(r, j).executed.last > s.slots.get(j)))
      s.change(Set(r), k, row => { ...row, executed: { ...row.executed, hasReceipt: false } }) else s

  // ---- Recovery

  /// Rules 5 and 6, for the part in doubt in this key.
  pure def recover(s: State, r: int, k: Key): State = {
    val taken = if (k == PRIMARY or s.isInDoubt(r, PRIMARY)) KEYS else Set(PRIMARY, k)
    val doubts = taken.filter(j => s.isInDoubt(r, j))
    val passed = taken.filter(j => s.ownerOf(r, j).next > s.slots.get(j))
    val areReserved = taken.forall(j => s.isIdle(r, j) and (doubts.contains(j) or s.isFree(r, j)))
    val areFresh = doubts.map(j => s.foundNext(r, j)).flatten()
      .forall(v => taken.exclude(passed).forall(j => s.ownerOf(r, j).ballot > v.names.get(j)))
    if (not(doubts.contains(k) and areReserved)) s
    else if (passed.exists(j => s.rowOf(r, j).executed.hasReceipt))
      { ...doubts.fold(s, (t, j) => t.repeat(r, j)), confirming: s.confirming.set(r, Set()) }
    else if (not(areFresh) or passed.exists(j => s.rowOf(r, j).executed.last < s.slots.get(j))) s
    else if (doubts == KEYS) s.proposeRound(r)
    else { ...s, confirming: s.confirming.set(r, doubts) }
  }

  /// The answers of these acceptors end the recovery with no-ops, or show that some slots are decided.
  pure def confirm(s: State, r: int, q: Set[int]): State = {
    val doubts = s.confirming.get(r)
    val t = { ...s, confirming: s.confirming.set(r, Set()) }
    val haveBallots = q.size() >= Q2
      and tuples(q, doubts).forall(((a, k)) => s.rowOf(a, k).promised <= s.ownerOf(r, k).ballot)
    val open = doubts.filter(k => s.level == 7 or q.filter(a => s.covers(a, k)) == Set())
    val areOpen = s.level == 7 or (q.size() >= Q1 and doubts == open)
    if (haveBallots and areOpen) doubts.fold(t, (u, k) => u.propose(r, k, "no-op", ZEROS, false))
    else doubts.exclude(open).fold(t, (u, k) => u.repeat(r, k))
  }

  // ---- Epochs. Owners keep their ballots and proposals unless the voters change.

  pure def nextEpoch(s: State): State = { ...s, confirming: ALL.mapBy(_ => Set()) }
  pure def raiseLevel(s: State): State = { ...s.nextEpoch(), level: 8 }

  /// An empty replica takes the place of this one, and copies from the sources.
  pure def replace(s: State, r: int, sources: Set[int]): State =
    if (not(sources.meetsAllQuorums())) s else KEYS.fold({ ...s.nextEpoch(), sent: Set(), acks: Set() }, (t, k) => {
      val rows = sources.map(a => s.rowOf(a, k))
      val newest = rows.fold(NO_COPY, (c, row) => if (row.stored.last > c.last) row.stored else c)
      val copy = { promised: largest(rows.map(row => row.promised)), votes: s.votesOf(sources, k).highestOf(),
        stored: newest, executed: newest, owner: NO_OWNER }
      t.change(ALL, k, row => { ...row, owner: NO_OWNER }).change(Set(r), k, _ => copy)
    })

  /// Only the participants check the key, and all voters erase it. sweeps.qnt has the separate steps.
  pure def sweep(s: State, k: Key, q: Set[int]): State = {
    val last = largest(q.map(a => s.rowOf(a, k).executed.last))
    val isFinal = q.map(a => s.rowOf(a, k)).forall(row =>
      row.executed.last == last and row.votes.forall(v => v.slot <= last) and not(row.executed.hasReceipt))
    if (s.slots == ZEROS or not(q.meetsAllQuorums() and isFinal)) s
    else { ...s.nextEpoch().change(ALL, k, _ => NO_ROW), erased: s.erased.union(Set(k)),
      sent: s.sent.filter(v => v.key != k), decided: s.decided.filter(v => v.key != k) }
  }

  // ---- Invariants

  val agreement = tuples(state.decided, state.decided).forall(((v, w)) =>
    v.key != w.key or v.slot != w.slot or v.value == w.value)

  val atomicity = state.decided.filter(v => v.slot == state.slots.get(v.key) and not(state.erased.contains(v.key)))
    .forall(v => (v.value == "part") == state.isCommitted)

  val settledDryRun = state.isCommitted implies KEYS.exclude(state.erased).forall(k =>
    state.slots.get(k) == 1 or state.decided.exists(v => v.key == k and v.slot == state.slots.get(k) - 1))

  /// No receipt waits for an erased key that is never written again.
  val noStuckReceipt = state.erased.forall(k => ALL.exists(a => state.rowOf(a, k) != NO_ROW) or state.isSettled(k, ALL))
}
