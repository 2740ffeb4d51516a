/// Random traces and counterexamples of leases.qnt. A stale read needs dozens of messages in the right order, so a
/// step is either one message or a complete round with some of the acceptors.
module leases_random {
  import ballots.* from "./ballots"
  import leases.* from "./leases"
  export leases.*

  pure def takeOver(s: State, r: Replica, q: Set[Replica]): State = {
    val asked = s.steal(r)
    q.fold(asked, (t, a) => t.promise(a, asked.owners.get(r).ballot)).own(r, q)
  }

  pure def decideNext(s: State, r: Replica, q: Set[Replica]): State =
    q.fold(s.propose(r), (t, a) => t.vote(a, s.owners.get(r).nextEntry())).decide(r)

  /// The first of the two slots may be a recovered one.
  pure def write(s: State, r: Replica, q: Set[Replica]): State = {
    val recovered = s.decideNext(r, q)
    recovered.decideNext(r, q)
  }

  pure def executeAll(s: State, q: Set[Replica]): State = tuples(q, s.decided).fold(s, (t, p) => t.execute(p._1, p._2))
  pure def confirmAt(s: State, r: Replica, q: Set[Replica]): State = q.fold(s, (t, a) => t.confirm(a, r))

  /// The answers take `delay` to arrive.
  pure def renewAt(s: State, r: Replica, q: Set[Replica], delay: int): State = {
    val asked = q.fold(s, (t, a) => t.renew(a, r))
    asked.renewals.exclude(s.renewals).fold(asked.pass(delay), (t, m) => t.receive(m))
  }

  pure def lease(s: State, r: Replica, q: Set[Replica]): State = s.confirmAt(r, q).renewAt(r, q, 0)

  action init = state' = START

  action step = {
    nondet r = REPLICAS.oneOf()
    nondet q1 = REPLICAS.powerset().filter(q => q.contains(r) and q.size() == ZONES - FZ).oneOf()
    nondet q2 = REPLICAS.powerset().filter(q => q.contains(r) and q.size() == FZ + 1).oneOf()
    nondet a = REPLICAS.oneOf()
    nondet time = 1.to(DURATION).oneOf()
    val hasWon = state.owners.get(r).hasWon
    any {
      state' = state.takeOver(r, q1).write(r, q2),
      state' = state.takeOver(r, q1).write(r, q2).lease(r, q2),
      all { hasWon, state' = state.pass(time - 1).write(r, q2) },
      all { hasWon, state' = state.lease(r, q2) },
      all { hasWon, state' = state.renewAt(r, q2, time - 1) },
      any {
        state' = state.pass(time),
        state' = state.restart(a),
        state' = state.overflow(a),
        state' = state.executeAll(q1),
      },
      any {
        state' = state.steal(r),
        state' = state.own(r, q1),
        state' = state.takeOver(r, q1),
        state' = state.decideNext(r, Set(a)),
        state' = state.confirm(a, r),
        state' = state.renew(a, r),
        nondet m = state.reports.oneOf()
        state' = state.promise(a, m.ballot),
        nondet e = state.accepts.keys().oneOf()
        state' = state.vote(a, e),
        nondet m = state.renewals.oneOf()
        state' = state.receive(m),
      },
    }
  }

  // ---- Witnesses

  val localRead = REPLICAS.exists(r => state.readsLocally(r))
  /// An owner still reads locally after a thief has won phase 1.
  val readWhileStolen = REPLICAS.exists(r => state.readsLocally(r) and REPLICAS.exists(thief =>
    state.owners.get(thief).hasWon and state.owners.get(thief).ballot > state.owners.get(r).ballot))
  val readByThief = REPLICAS.exists(r => state.readsLocally(r) and not(Set(0, r).contains(state.owners.get(r).previous)))

  // ---- Counterexamples for the model `three`. Each ends in a stale read at 1.1 if its mistake is planted.

  pure val WEST = Set(11, 21)
  pure val EAST = Set(21, 31)
  pure val OWNED = START.takeOver(11, WEST).write(11, WEST)
  pure val LEASED = OWNED.lease(11, WEST)
  pure def overwritten(s: State): State = s.takeOver(31, EAST).write(31, EAST)

  action stealDuringLease = state' = LEASED.overwritten()
  action renewAfterSteal = state' = LEASED.pass(DURATION).overwritten().renewAt(11, WEST, 0)
  action stealAfterRestart = state' = LEASED.restart(21).overwritten()
  action stealAfterExecution = state' = LEASED.executeAll(EAST).overwritten()
  action stealFromReader = state' = START.takeOver(11, WEST).lease(11, WEST).overwritten()
  action renewInNewStream = state' = LEASED.pass(DURATION).overwritten().restart(21).renewAt(11, WEST, 0)
  action stealAtExpiry = state' = LEASED.pass(DURATION).overwritten()
  action lateAnswer = state' = OWNED.confirmAt(11, WEST).renewAt(11, WEST, DURATION).overwritten()
  action twoThieves = state' = LEASED.takeOver(21, EAST).decideNext(21, EAST).overwritten()
  action confirmElsewhere = state' = OWNED.confirmAt(11, Set(11, 31)).overwritten().renewAt(11, Set(11, 31), 0)
  action handover = state' = LEASED.takeOver(31, REPLICAS).write(31, EAST)
}

module three { import leases_random(ZONES = 3, FZ = 1).* }
module four { import leases_random(ZONES = 4, FZ = 1).* }
