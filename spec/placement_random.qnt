/// Random traces and counterexamples of placement.qnt. A step delivers a request to several replicas at once, so that
/// short traces get through the change.
module placement_random {
  import ballots.* from "./ballots"
  import placement.* from "./placement"
  export placement.*

  pure def promiseAt(s: State, round: Round, q: Set[Replica]): State = q.fold(s, (t, a) => t.promise(a, round))
  pure def voteAt(s: State, round: Round, q: Set[Replica]): State = q.fold(s, (t, a) => t.vote(a, round))
  pure def enterAt(s: State, q: Set[Replica]): State = q.fold(s, (t, r) => t.enter(r))

  pure def write(s: State, r: Replica, k: Key, batch: Batch, q1: Set[Replica], q2: Set[Replica]): State = {
    val round = s.nextRound(r, k)
    s.steal(r, k).promiseAt(round, q1).propose(round, batch).voteAt(round, q2)
  }

  pure def sync(s: State, k: Key, receivers: Set[Replica], givers: Set[Replica]): State =
    tuples(receivers, givers).fold(s, (t, pair) => t.adopt(pair._1, pair._2, k))

  action init = state' = START

  action step = {
    nondet r = REPLICAS.oneOf()
    nondet k = KEYS.oneOf()
    nondet batch = Set("x", "y").oneOf()
    nondet some = REPLICAS.powerset().oneOf()
    nondet absent = 0.to(4).oneOf()
    val most = REPLICAS.filter(a => zoneOf(a) != absent)
    val others = some.union(Set(r))
    val home = REPLICAS.filter(a => zoneOf(a) == zoneOf(r))
    nondet percent = 1.to(100).oneOf()
    // Later rounds spread a chosen value to every replica, which would hide a sync that has missed it.
    val mayWrite = percent <= 15 or state.epochs.get(r) == NEW or not(state.chosen.exists(c => c._1.key == k))
    any {
      all { mayWrite, state' = state.write(r, k, batch, most, home) },
      all { mayWrite, state' = state.write(r, k, batch, others, most) },
      nondet round = state.prepares.keys().exclude(state.chosen.map(c => c._1)).oneOf()
      state' = state.promiseAt(round, some).propose(round, batch).voteAt(round, most),
      all { state.chosen != Set(), state' = state.begin().enterAt(most).finish() },
      all { state.latest == JOINT, state' = state.sync(k, others, most).finish() },
    }
  }

  // ---- Witnesses

  def chosenIn(epoch: int): Set[Key] = state.chosen.filter(c => c._1.epoch == epoch).map(c => c._1.key)
  val chosenWhileJoint = chosenIn(JOINT).intersect(CHANGED) != Set()
  val chosenUnderBothRules = chosenIn(OLD).intersect(chosenIn(NEW)).intersect(CHANGED) != Set()

  // ---- Counterexamples

  pure val WEST = Set(11)
  pure val EAST = Set(21, 31)
  pure def joint(s: State): State = s.begin().enterAt(REPLICAS)
  pure def ended(s: State): State = s.finish().enterAt(REPLICAS)
  pure def writtenInWest(s: State, k: Key): State = s.write(11, k, "x", REPLICAS, WEST)
  pure def overwritten(s: State, k: Key): State = s.write(21, k, "y", EAST, EAST)

  // For the model `raise`.
  action endWithoutSync = state' = START.writtenInWest("default").joint().ended().overwritten("default")
  action syncOneRule =
    state' = START.writtenInWest("default").joint().sync("local", REPLICAS, REPLICAS).ended().overwritten("default")
  action writeWhileJoint = state' = START.writtenInWest("default").joint().overwritten("default")

  // For the model `move`.
  action votesOfOtherZones = state' = START.write(11, "local", "y", WEST, EAST).write(11, "local", "x", WEST, REPLICAS)
  action localWrite = state' = START.writtenInWest("local")
  action voteAfterSync = state' = START.write(11, "local", "x", WEST, Set()).joint().sync("local", EAST, WEST).ended()
    .voteAt(START.nextRound(11, "local"), WEST).overwritten("local")
}

module rules {
  pure val FZ0 = { zones: Set(1, 2, 3), fz: 0 }
  pure val FZ1 = { zones: Set(1, 2, 3), fz: 1 }
  pure def only(zone: int): { zones: Set[int], fz: int } = { zones: Set(zone), fz: 0 }
}

module raise {
  import rules.*
  import placement_random(
    NODES = 1, RULES = Map("default" -> { old: FZ0, new: FZ1 }, "local" -> { old: only(1), new: FZ1 })).*
}

module move {
  import rules.*
  import placement_random(
    NODES = 1, RULES = Map("default" -> { old: FZ1, new: FZ1 }, "local" -> { old: only(1), new: only(2) })).*
}

module narrow {
  import rules.*
  import placement_random(NODES = 3, RULES = Map("default" -> { old: FZ1, new: only(3) })).*
}
