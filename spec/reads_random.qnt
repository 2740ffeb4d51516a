/// Random traces and counterexamples of reads.qnt. A step has at most one answer, so the invariants see each of them.
module reads_random {
  import reads.* from "./reads"
  export reads.*

  pure def write(s: State, r: int, k: Key, entry: Entry, q: Set[int]): State =
    s.propose(r, k, entry).vote(k, q).decide(k)
  pure def spread(s: State, r: int, k: Key, entry: Entry, q: Set[int]): State = s.write(r, k, entry, q).learn(k, r, q)
  pure def readAt(s: State, r: int, k: Key, q: Set[int]): State = s.ask(r, k).confirm(q).answer()
  pure def syncAt(s: State, q: Set[int], from: Set[int]): State =
    tuples(q.intersect(NEW), from.intersect(OLD)).fold(s, (t, p) => t.sync(p._1, p._2))

  pure val WRITTEN = START.spread(1, "x", "write", REPLICAS).spread(1, "y", "write", REPLICAS)

  action init = state' = WRITTEN

  action step = {
    nondet r = REPLICAS.oneOf()
    nondet k = KEYS.oneOf()
    nondet some = REPLICAS.powerset().oneOf()
    nondet absent = REPLICAS.oneOf()
    val most = REPLICAS.exclude(Set(absent))
    nondet q = Set(some, most).oneOf()
    nondet entry = Set("write", "delete").oneOf()
    any {
      state' = state.write(r, k, entry, q).learn(k, r, some),
      state' = state.spread(r, k, entry, most),
      state' = state.readAt(r, k, q),
      state' = state.readAt(r, k, REPLICAS),
      any {
        state' = state.ask(r, k).confirm(q),
        state' = state.confirm(q).answer(),
        state' = state.propose(r, k, entry).vote(k, q),
        state' = state.vote(k, some).decide(k),
      },
      any {
        state' = state.learn(k, r, q),
        state' = state.checkpoint(k, q).crash(some),
        state' = state.enter(q),
        state' = state.transact(r).vote("x", most).vote("y", q).decide("x").learn(k, r, q),
      },
      any {
        state' = state.spread(r, k, "delete", most).sweep(k, most).enter(q),
        state' = state.beginChange().enter(q).syncAt(some, most),
        state' = state.syncAt(q, most).endChange().enter(q),
      },
    }
  }

  // ---- Witnesses

  val quorumRead = state.answered != Set()
  val readAfterSweep = state.answered.exists(a => a.epoch.erased.get(a.read.key) > 0)
  val readWhileJoint = state.answered.exists(a => a.epoch.groups.size() == 2)
  val readAfterChange = state.answered.exists(a => a.epoch.groups == Set(NEW))
  val readAfterTransaction = state.answered.exists(a => a.hasTransaction)

  // ---- Counterexamples for the model `wide`. Each ends in a stale read at replica 4 if its mistake is planted.

  pure val PAIR = Set(1, 2)
  pure val REST = Set(2, 3, 4)
  pure def overwritten(s: State): State = s.write(1, "x", "write", PAIR)
  pure def joint(s: State): State = s.beginChange().enter(REPLICAS)
  /// Replica 4 has slot 2 of the erased log, and the new log has only slot 1.
  pure def reused(s: State): State = s.sweep("x", Set(1, 2, 3)).enter(Set(1, 2, 3)).overwritten()
  pure val DEAD = WRITTEN.spread(1, "x", "delete", OLD)

  action missedWrite = state' = WRITTEN.overwritten().readAt(4, "x", REST)
  action smallQuorum = state' = WRITTEN.overwritten().readAt(4, "x", Set(3, 4))
  action compactedVote =
    state' = WRITTEN.spread(1, "x", "write", PAIR).checkpoint("x", PAIR).crash(PAIR).readAt(4, "x", REST)
  action lostPart = state' = WRITTEN.transact(1).vote("x", OLD).decide("x").learn("x", 1, OLD)
    .readAt(4, "x", OLD).readAt(4, "y", OLD)
  action secondRead = state' = WRITTEN.readAt(4, "x", REST).overwritten().readAt(4, "x", REST)
  action absentReader = state' = DEAD.reused().readAt(4, "x", OLD)
  action readAcrossSweep = state' = DEAD.reused().ask(4, "x").enter(OLD).confirm(OLD).answer()
  action writeBeforeChange = state' = WRITTEN.overwritten().joint().endChange().enter(NEW).readAt(4, "x", NEW)
  action writeAfterChange = state' = WRITTEN.joint().syncAt(NEW, OLD).endChange().enter(Set(5, 6))
    .write(5, "x", "write", Set(5, 6)).readAt(4, "x", OLD)
}

/// The names describe the phase-1 quorum: three or two of four voters.
module wide { import reads_random(Q1 = 3).* }
module narrow { import reads_random(Q1 = 2).* }
