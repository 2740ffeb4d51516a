/// Sweeps of WPaxos with absent voters, as SweepMessages.cs describes them. Paxos itself is abstracted: a log is its
/// last slot, and a round of a quorum is one step. A key has a value after an odd slot, and is dead after an even one.
/// A sweep that deletes a range erases keys with values, at the slots that the driver has listed (DeleteMessages.cs).
module sweeps {
  type Key = str
  // `listed` has the slots at which a delete has listed its keys, and 0 for each key in a sweep of dead keys.
  type Sweep = { id: int, epoch: int, keys: Set[Key], participants: Set[int], listed: Key -> int }
  type Voter = {
    epoch: int,
    voted: Key -> int,
    executed: Key -> int,
    // The sweep whose keys it has frozen and sealed; 0 for none.
    seal: int,
    frozen: Set[Key],
    // The slot up to which it reads HOME under a lease; -1 without a lease.
    leased: int,
    // Whether HOME has the transaction's receipt.
    hasReceipt: bool,
  }
  type State = {
    voters: int -> Voter,
    running: Set[Sweep],
    attempts: int,
    // The sweep that has ended each epoch, from epoch 0 on.
    ended: List[Sweep],
    // One transaction writes HOME and a key that is never erased. These voters have voted for its part in that key,
    // and these cover its slot. transactions.qnt has the separate steps.
    parts: Set[int],
    covering: Set[int],
    isCommitted: bool,
    outcome: str,
    // The last slots in the current log of each key, and what has gone wrong.
    proposed: Key -> int,
    chosen: Key -> int,
    erasedValue: bool,
  }

  pure val VOTERS = Set(1, 2, 3)
  pure val HOME = "shared"
  pure val KEYS = Set(HOME, "local")
  pure val EMPTY = KEYS.mapBy(_ => 0)
  pure val START: State = {
    voters: VOTERS.mapBy(_ =>
      { epoch: 0, voted: EMPTY, executed: EMPTY, seal: 0, frozen: Set(), leased: -1, hasReceipt: false }),
    running: Set(), attempts: 0, ended: [], parts: Set(), covering: Set(), isCommitted: false,
    outcome: "open", proposed: EMPTY, chosen: EMPTY, erasedValue: false,
  }

  var state: State

  /// Only voter 3 votes on the local key.
  pure def isQuorum(q: Set[int], k: Key): bool = if (k == HOME) q.size() >= 2 else q.contains(3)
  pure def larger(a: int, b: int): int = if (a > b) a else b
  pure def at(s: State, r: int): Voter = s.voters.get(r)
  pure def change(s: State, q: Set[int], f: (Voter) => Voter): State =
    { ...s, voters: VOTERS.mapBy(r => if (q.contains(r)) f(s.at(r)) else s.at(r)) }
  pure def lastIn(s: State, q: Set[int], k: Key): int = q.fold(0, (last, r) => larger(last, s.at(r).voted.get(k)))

  /// Messages do not cross epochs.
  pure def answers(s: State, q: Set[int], k: Key): bool = q.isQuorum(k) and q.map(r => s.at(r).epoch).size() == 1
  pure def serves(s: State, q: Set[int], k: Key): bool =
    s.answers(q, k) and q.forall(r => not(s.at(r).frozen.contains(k)))
  pure def erasedSince(s: State, epoch: int): Set[Key] =
    s.ended.foldl(Set(), (names, w) => if (w.epoch >= epoch) names.union(w.keys) else names)

  // ---- Serving

  /// A quorum promises, and those of its members that are reached vote for the next slot. A new owner finds a lease,
  /// and waits for its end, only if the log has a slot.
  pure def write(s: State, k: Key, q: Set[int], reached: Set[int]): State =
    if (not(s.serves(q, k))) s else {
      val slot = s.lastIn(q, k) + 1
      val isChosen = q.intersect(reached).isQuorum(k)
      val t = s.change(q.intersect(reached), v =>
          { ...v, voted: v.voted.set(k, slot), executed: if (isChosen) v.executed.set(k, slot) else v.executed })
        .change(if (k == HOME and slot > 1) VOTERS else Set(), v => { ...v, leased: -1 })
      { ...t, proposed: t.proposed.setBy(k, p => larger(p, slot)),
        chosen: if (isChosen) t.chosen.set(k, slot) else t.chosen }
    }

  pure def lease(s: State, owner: int, q: Set[int]): State = {
    val slot = s.at(owner).executed.get(HOME)
    val isConfirmed = s.serves(q, HOME)
    if (isConfirmed and q.contains(owner) and slot > 0 and slot == s.lastIn(q, HOME))
      s.change(Set(owner), v => { ...v, leased: slot }) else s
  }

  /// Whether the quorum returns a value in a complete scan. A voter reports only the name of a frozen key.
  pure def scansValue(s: State, q: Set[int], k: Key): bool = {
    val isReported = s.serves(q, k)
    isReported and q.forall(r => s.at(r).executed.get(k) % 2 == 1 and s.at(r).executed.get(k) == s.lastIn(q, k))
  }

  pure def expire(s: State): State = s.change(VOTERS, v => { ...v, leased: -1 })

  // ---- The transaction

  /// A joint round. If it reaches no quorum, its part in HOME is lost.
  pure def transact(s: State, q: Set[int], reached: Set[int]): State = {
    val voters = q.intersect(reached)
    if (s.parts != Set() or not(s.serves(q, HOME))) s
    else if (not(voters.isQuorum(HOME))) { ...s, parts: voters }
    else { ...s.write(HOME, q, voters).change(voters, v => { ...v, hasReceipt: true }),
      parts: voters, isCommitted: true }
  }

  pure def cover(s: State, q: Set[int]): State = if (s.isCommitted) { ...s, covering: s.covering.union(q) } else s

  pure def forget(s: State, q: Set[int]): State =
    if (s.covering.isQuorum(HOME)) s.change(q, v => { ...v, hasReceipt: false }) else s

  /// A quorum that finds the other part in doubt looks for the receipt in HOME.
  pure def recover(s: State, q: Set[int]): State = {
    val isInDoubt = s.parts.intersect(q) != Set() and s.covering.intersect(q) == Set()
    if (s.outcome != "open" or not(isInDoubt) or not(s.serves(q, HOME))) s
    else { ...s, outcome: if (q.exists(r => s.at(r).hasReceipt)) "part" else "no-op" }
  }

  // ---- Sweeping

  pure def beginAt(s: State, names: Set[Key], participants: Set[int], slots: Key -> int): State =
    if (participants.size() < 2) s else {
      val erasable = names.filter(k => participants.isQuorum(k))
      val sweep =
        { id: s.attempts + 1, epoch: s.ended.length(), keys: erasable, participants: participants, listed: slots }
      { ...s, attempts: sweep.id, running: s.running.union(Set(sweep)) }
    }

  pure def begin(s: State, names: Set[Key], participants: Set[int]): State = s.beginAt(names, participants, EMPTY)

  /// The driver lists its keys with values. The client's request to erase them may arrive after any delay.
  pure def offer(s: State, driver: int, participants: Set[int]): State = {
    val slots = s.at(driver).executed
    if (s.at(driver).epoch < s.ended.length() or not(participants.contains(driver))) s
    else s.beginAt(KEYS.filter(k => slots.get(k) % 2 == 1), participants, slots)
  }

  /// All participants must have the same last slots.
  pure def freeze(s: State, w: Sweep, r: int): State = {
    val v = s.at(r)
    val earlier = w.participants.filter(p => s.at(p).seal == w.id)
    val isNeeded = w.keys.contains(HOME) and v.hasReceipt
    val areErasable = w.keys.forall(k => v.voted.get(k) == v.executed.get(k)
      and (if (w.listed.get(k) == 0) v.executed.get(k) % 2 == 0 else v.executed.get(k) == w.listed.get(k))
      and earlier.forall(p => s.at(p).executed.get(k) == v.executed.get(k)))
    if (w.participants.contains(r) and v.epoch == w.epoch and v.seal == 0 and areErasable and not(isNeeded))
      s.change(Set(r), _ => { ...v, seal: w.id, frozen: w.keys, leased: if (w.keys.contains(HOME)) -1 else v.leased })
    else s
  }

  /// A participant that is not reached keeps its seal.
  pure def cancel(s: State, w: Sweep, reached: Set[int]): State = {
    ...s.change(reached.filter(r => s.at(r).seal == w.id), v => { ...v, seal: 0, frozen: Set() }),
    running: s.running.exclude(Set(w)),
  }

  pure def abort(s: State): State = { ...s, running: Set(),
    ended: s.ended.append({ id: -1, epoch: s.ended.length(), keys: Set(), participants: Set(), listed: EMPTY }) }

  pure def finish(s: State, w: Sweep): State =
    if (not(w.participants.forall(r => s.at(r).seal == w.id))) s else {
      val waited = if (w.keys.contains(HOME)) s.expire() else s
      { ...waited, running: Set(), ended: s.ended.append(w),
        erasedValue: s.erasedValue
          or w.keys.exists(k => s.chosen.get(k) % 2 == 1 and s.chosen.get(k) != w.listed.get(k)),
        proposed: s.proposed.without(w.keys), chosen: s.chosen.without(w.keys) }
    }

  pure def without(slots: Key -> int, names: Set[Key]): Key -> int =
    KEYS.mapBy(k => if (names.contains(k)) 0 else slots.get(k))

  /// The voter enters the newest epoch, with its own list or with those that it has missed.
  pure def enter(s: State, r: int): State = {
    val v = s.at(r)
    if (v.epoch == s.ended.length()) s else {
      val last = s.ended[s.ended.length() - 1]
      val erased = if (v.seal == last.id) v.frozen else s.erasedSince(v.epoch)
      s.change(Set(r), _ => { epoch: s.ended.length(), seal: 0, frozen: Set(),
        voted: v.voted.without(erased), executed: v.executed.without(erased),
        leased: if (erased.contains(HOME)) -1 else v.leased, hasReceipt: v.hasReceipt and not(erased.contains(HOME)) })
    }
  }

  // ---- Invariants

  pure def hasCurrentLog(s: State, r: int, k: Key): bool = not(s.erasedSince(s.at(r).epoch).contains(k))

  val noResurrection = tuples(VOTERS, KEYS).forall(((r, k)) =>
    state.hasCurrentLog(r, k) implies state.at(r).voted.get(k) <= state.proposed.get(k))

  val nothingLost = not(state.erasedValue) and KEYS.forall(k => state.chosen.get(k) == 0
    or VOTERS.filter(r => state.hasCurrentLog(r, k) and state.at(r).voted.get(k) >= state.chosen.get(k)).isQuorum(k))

  val freshReads = VOTERS.forall(r => state.at(r).leased < 0 or state.at(r).leased % 2 == state.chosen.get(HOME) % 2)

  val freshScans = tuples(VOTERS.powerset(), KEYS).forall(((q, k)) =>
    state.scansValue(q, k) implies q.forall(r => state.hasCurrentLog(r, k)))

  val atomicity = state.outcome != (if (state.isCommitted) "no-op" else "part")
}
