/// Random traces and counterexamples of sweeps.qnt.
module sweeps_random {
  import sweeps.* from "./sweeps"
  export sweeps.*

  pure def enterAt(s: State, q: Set[int]): State = q.fold(s, (t, r) => t.enter(r))
  pure def freezeAt(s: State, w: Sweep, q: Set[int]): State = q.fold(s, (t, r) => t.freeze(w, r))
  pure def withNewest(s: State, f: (State, Sweep) => State): State = s.running.filter(w => w.id == s.attempts).fold(s, f)
  pure def sealed(s: State, k: Key, q: Set[int]): State = s.begin(Set(k), q).withNewest((t, w) => t.freezeAt(w, q))
  pure def swept(s: State, k: Key, q: Set[int]): State = s.sealed(k, q).withNewest(finish)
  pure def completed(s: State, q: Set[int]): State = s.withNewest((t, w) => t.freezeAt(w, q).finish(w))
  pure def deleted(s: State, k: Key, q: Set[int]): State = s.write(k, q, q).write(k, q, q)

  action init = state' = START

  action step = {
    nondet r = VOTERS.oneOf()
    nondet k = KEYS.oneOf()
    nondet some = VOTERS.powerset().oneOf()
    nondet absent = 0.to(3).oneOf()
    val most = VOTERS.exclude(Set(absent))
    any {
      state' = state.write(k, most, some),
      state' = state.deleted(k, most),
      state' = state.lease(r, most),
      state' = state.transact(most, some),
      state' = state.cover(some).forget(most),
      state' = state.recover(most),
      state' = state.begin(Set(k, HOME), most).withNewest((t, w) => t.freezeAt(w, some)),
      state' = state.swept(k, most).enterAt(some),
      state' = state.offer(r, most),
      state' = state.write(k, most, most).offer(r, most).completed(most).enterAt(some),
      state' = state.enterAt(most),
      state' = state.enterAt(VOTERS).deleted(HOME, VOTERS).swept(HOME, most).enterAt(most),
      nondet w = state.running.oneOf()
      any {
        state' = state.freezeAt(w, most).finish(w),
        state' = state.cancel(w, some),
        state' = state.abort().enterAt(most),
      },
    }
  }

  // ---- Witnesses

  val reusedWhileAbsent = state.chosen.get(HOME) > 0
    and VOTERS.exists(r => not(state.hasCurrentLog(r, HOME)) and state.at(r).voted.get(HOME) > 0)
  val partOutlivesHome = state.outcome == "open" and state.parts.exists(r => not(state.hasCurrentLog(r, HOME)))
  val sealOfFailedSweep = VOTERS.exists(r => state.at(r).seal > 0 and state.at(r).epoch < state.ended.length()
    and not(Set(-1, state.at(r).seal).contains(state.ended[state.at(r).epoch].id)))
  val deletedWhileAbsent = VOTERS.exists(r =>
    state.at(r).epoch < state.ended.length() and state.ended[state.at(r).epoch].listed.get(HOME) % 2 == 1
    and state.ended[state.at(r).epoch].keys.contains(HOME) and state.at(r).seal == 0)

  // ---- Counterexamples

  pure val OTHERS = Set(1, 2)
  pure val DEAD = START.deleted(HOME, VOTERS)
  pure val LIVE = START.write(HOME, VOTERS, VOTERS)
  pure def reused(s: State): State = s.enterAt(OTHERS).write(HOME, OTHERS, OTHERS)

  action missedTwoSweeps = state' = DEAD.swept(HOME, OTHERS).enterAt(OTHERS).swept("local", OTHERS).enter(3)
  action laterVote = state' = DEAD.write(HOME, VOTERS, Set(3)).swept(HOME, OTHERS).enter(3)
  action localWrite = state' = START.write("local", Set(3), Set(3)).swept("local", OTHERS).enter(3)
  action failedSweep =
    state' = DEAD.sealed("local", VOTERS).withNewest((t, w) => t.cancel(w, OTHERS)).swept(HOME, OTHERS).enter(3)
  action absentHolder = state' = DEAD.lease(3, VOTERS).swept(HOME, OTHERS).reused()
  action confirmAfterSeal = state' = DEAD.swept(HOME, OTHERS).lease(3, Set(2, 3)).reused()
  action committedHome = state' = START.write(HOME, VOTERS, VOTERS).transact(VOTERS, VOTERS)
    .swept(HOME, OTHERS).enterAt(VOTERS).recover(VOTERS)
  action delayedDelete = state' = LIVE.offer(1, VOTERS).deleted(HOME, VOTERS).completed(VOTERS)
  action scanAfterDelete = state' = LIVE.offer(1, OTHERS).completed(OTHERS).enter(1)
  action deleteUnderLease = state' = LIVE.lease(3, VOTERS).offer(1, OTHERS).completed(OTHERS)
}

module three {
  import sweeps_random.*
  export sweeps_random.*
}
