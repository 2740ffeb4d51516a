/// Random traces and counterexamples of transactions.qnt.
module transactions_random {
  import transactions.* from "./transactions"
  export transactions.*

  pure def stealAll(s: State, r: int, ks: Set[Key], q: Set[int]): State = ks.fold(s, (t, k) => t.steal(r, k, q))
  pure def deliverAll(s: State, r: int, ks: Set[Key], q: Set[int]): State = ks.fold(s, (t, k) => t.deliver(r, k, q))
  pure def write(s: State, r: int, k: Key, q: Set[int]): State = s.advance(r, k).deliver(r, k, q)
  pure def store(s: State, q: Set[int], ks: Set[Key]): State = ks.fold(s, (t, k) => t.learn(q, k).checkpoint(q, k))
  pure def resolve(s: State, r: int, k: Key, q: Set[int]): State = s.recover(r, k).confirm(r, q).deliverAll(r, KEYS, q)

  pure val OWNED = START.stealAll(1, KEYS, ALL)

  pure def orElse(preferred: Set[a], others: Set[a]): Set[a] = if (preferred == Set()) others else preferred
  pure def quorumsWith(r: int): Set[Set[int]] = ALL.powerset().filter(q => q.contains(r) and q.size() >= Q1)

  /// A trace begins with votes for some or all parts, and with a thief of one key.
  action init = {
    nondet s = Set(OWNED, OWNED.raiseLevel(), OWNED.raiseLevel().write(1, "y", ALL)).oneOf()
    nondet lost = Set("x", "z", "none", "neither").oneOf()
    nondet voters = Set(ALL, Set(1, 2)).oneOf()
    nondet thief = ALL.oneOf()
    nondet k = KEYS.oneOf()
    nondet q = quorumsWith(thief).oneOf()
    state' = s.transact(1).deliverAll(1, KEYS.exclude(Set(lost)), voters).steal(thief, k, q)
  }

  /// Half of the steps continue a recovery, which uniform choices would rarely complete.
  action step = {
    nondet r = ALL.oneOf()
    nondet k = KEYS.oneOf()
    nondet ks = KEYS.powerset().oneOf()
    nondet some = ALL.powerset().oneOf()
    nondet most = Set(ALL, ALL.exclude(Set(r))).oneOf()
    nondet q = quorumsWith(r).oneOf()
    nondet doubt = tuples(ALL, KEYS).filter(((a, j)) => state.isInDoubt(a, j)).orElse(Set((r, k))).oneOf()
    nondet asked = quorumsWith(doubt._1).oneOf()
    val others = KEYS.exclude(Set(doubt._2))
    any {
      state' = others.fold(state, (t, j) => t.fetch(doubt._1, j, r)).stealAll(doubt._1, others, asked)
        .recover(doubt._1, doubt._2).deliverAll(doubt._1, KEYS, most),
      state' = others.fold(state.store(some, KEYS), (t, j) => t.forget(r, j, ALL).fetch(doubt._1, j, r))
        .stealAll(doubt._1, others, asked).recover(doubt._1, doubt._2),
      state' = ALL.fold(state, (t, a) => t.confirm(a, some.union(Set(a))).deliverAll(a, KEYS, most)),
      any {
        state' = state.stealAll(r, ks, q),
        state' = state.store(some, ks).forget(r, k, q),
        state' = state.write(r, k, most).learn(some, k),
      },
      any {
        state' = state.recover(r, k).deliverAll(r, ks, some),
        state' = state.restart(r),
        state' = state.raiseLevel(),
        state' = state.replace(r, q),
        state' = q.fold(state.store(q, KEYS), (t, a) => t.forget(a, k, q)).sweep(k, q).restart(r),
      },
    }
  }

  // ---- Witnesses

  pure def hasReceipt(s: State, r: int, k: Key): bool = s.rowOf(r, k).executed.hasReceipt

  val repeatedRound = state.decided.exists(v => v.isJoint and v.ballot > KEYS.size())
  val aborted = state.decided.exists(v => v.value == "no-op")
  val confirmingCommitted = state.isCommitted and ALL.exists(r => state.confirming.get(r) != Set())
  val forgottenUntilRestart =
    tuples(ALL, KEYS).exists(((r, k)) => state.rowOf(r, k).stored.hasReceipt and not(state.hasReceipt(r, k)))
  val receiptNamesErased =
    tuples(ALL, KEYS).exists(((r, k)) => state.hasReceipt(r, k) and namedBy(k).intersect(state.erased) != Set())

  // ---- Counterexamples. Replica 1 is the coordinator, and replica 3 usually recovers.

  pure val FIRST = Set(1, 2)
  pure val LAST = Set(2, 3)
  pure val XY = Set("x", "y")
  pure val YZ = Set("y", "z")
  pure val PROPOSED = OWNED.raiseLevel().transact(1)
  pure val COMMITTED = PROPOSED.deliverAll(1, KEYS, FIRST)
  pure val AT_LEVEL_7 = OWNED.transact(1).deliverAll(1, KEYS, FIRST)
  pure def inDoubt(s: State, k: Key): State = s.steal(3, k, LAST)
  /// Replica 1 forgets the receipt of x if it may, and replica 3 then relies on its state of x.
  pure def recoverY(s: State, q: Set[int]): State =
    s.forget(1, "x", ALL).fetch(3, "x", 1).steal(3, "x", ALL).resolve(3, "y", q)

  pure def withoutWrites(s: State): State = { ...s, sent: s.sent.filter(v => v.value != "write") }

  action openWrite = state' = OWNED.advance(1, "y").transact(1).withoutWrites().deliverAll(1, KEYS, ALL)
  action lostPart = state' = PROPOSED.deliver(1, "x", ALL).inDoubt("x").write(3, "x", LAST)
  action twoRounds = state' = PROPOSED.deliverAll(1, XY, ALL).deliver(1, "z", Set(2))
    .stealAll(3, KEYS, LAST).recover(3, "x").deliver(3, "z", LAST)
  action writeAfterPart = state' = PROPOSED.write(1, "x", ALL).inDoubt("x").write(3, "x", LAST)
  action executedPartner = state' = COMMITTED.store(ALL, Set("x")).stealAll(3, XY, LAST).resolve(3, "y", LAST)
  action restartedPartner =
    state' = COMMITTED.store(ALL, Set("x")).restart(3).stealAll(3, XY, LAST).resolve(3, "y", LAST)
  action allInDoubt = state' = COMMITTED.stealAll(3, KEYS, LAST).resolve(3, "y", LAST)
  action formerOwner = state' = START.raiseLevel().steal(3, "x", ALL).stealAll(1, KEYS, FIRST).transact(1)
    .deliverAll(1, KEYS, FIRST).inDoubt("y").resolve(3, "y", LAST)
  action coveredByOne = state' = COMMITTED.store(Set(1), KEYS).inDoubt("y").recoverY(LAST)
  action oneSlotCovered = state' = COMMITTED.store(FIRST, Set("x", "z")).inDoubt("y").recoverY(LAST)
  action restartAfterSweep = state' = FIRST.fold(COMMITTED.store(FIRST, KEYS), (t, r) => t.forget(r, "y", ALL)
    .forget(r, "x", ALL)).sweep("y", FIRST).restart(1)
  action lateCheckpoint = state' = COMMITTED.inDoubt("y").store(FIRST, KEYS).recoverY(LAST)
  action lateLocalCheckpoint = state' = COMMITTED.steal(3, "y", ALL).store(Set(1), KEYS).recoverY(Set(3))
  action newVoter = state' = COMMITTED.deliver(1, "y", ALL).store(FIRST, KEYS).forget(1, "x", ALL)
    .replace(2, Set(1, 3)).inDoubt("y").recoverY(LAST)
  action sweptPartner = state' = COMMITTED.store(FIRST, Set("x")).sweep("x", FIRST)
    .stealAll(3, XY, LAST).resolve(3, "y", LAST)
  action lateCheckpointAtLevel7 = state' = AT_LEVEL_7.inDoubt("y").store(FIRST, KEYS).recoverY(LAST)

  /// Replica 1 gets a slot after the parts in y and z, and stores x.
  pure def cleanedUp(s: State): State =
    YZ.fold(s.store(Set(1), Set("x")), (t, k) => t.learn(Set(1), k).write(1, k, FIRST).learn(Set(1), k))

  action laterSlot = state' = AT_LEVEL_7.cleanedUp().inDoubt("y").recoverY(LAST)
  /// The no-op gets only one vote, but that is the highest in its slot.
  action stolenBack = state' = AT_LEVEL_7.inDoubt("y").store(Set(1), Set("y")).steal(1, "y", FIRST).cleanedUp()
    .recoverY(LAST).steal(2, "y", LAST).write(2, "y", LAST)
}

/// The names describe the phase-2 quorum: two of three voters, or one as with fz = 0.
module majority { import transactions_random(Q1 = 2).* }
module local { import transactions_random(Q1 = 3).* }
