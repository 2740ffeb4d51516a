/// Random traces of wpaxos.qnt. Steps drawn evenly would be steals, crashes and repeats, and decide nothing. So `step`
/// takes the same actions, but answers no request twice, and mostly lets an owner decide before it is robbed.
module wpaxos_random {
  import ballots.* from "./ballots"
  import wpaxos.* from "./wpaxos"
  export wpaxos.*

  def asked(o: Object): Set[Ballot] = prepares.get(o).keys()
  def isHeld(o: Object, b: Ballot): bool = owners.get((ownerOf(b), o)).ballot == b

  /// The object's highest ballot has decided something, or is forgotten.
  def isQuiet(o: Object): bool = {
    val b = highest(asked(o))
    val owner = owners.get((ownerOf(b), o))
    b == 0 or decided.get(o).exists(p => p.ballot == b) or not(owner.ballot == b or owner.wants.contains(b))
  }

  action step = {
    nondet percent = 1.to(100).oneOf()
    nondet o = OBJECTS.oneOf()
    any {
      all {
        percent <= 12 or isQuiet(o),
        nondet r = REPLICAS.oneOf()
        steal(r, o, acceptors.get((r, o)).promised.nextBallot(r)),
      },

      all {
        percent > 70,
        // An owner that has just proposed.
        nondet p = proposals(o).filter(q => accepts.get(o).get(q) == Set() and isHeld(o, q.ballot)).oneOf()
        crash(ownerOf(p.ballot)),
      },

      all {
        percent > 98,
        nondet r = REPLICAS.oneOf()
        crash(r),
      },

      nondet b = asked(o).oneOf()
      nondet a = REPLICAS.exclude(prepares.get(o).get(b).keys()).oneOf()
      promise(a, o, b),

      nondet b = asked(o).oneOf()
      own(ownerOf(b), o, b),

      nondet b = asked(o).filter(won => isHeld(o, won)).oneOf()
      nondet slot = Set(1, 2).oneOf()
      nondet batch = Set("x", "y").oneOf()
      propose(ownerOf(b), o, { ballot: b, slot: slot, batch: batch }),

      nondet p = proposals(o).oneOf()
      nondet a = REPLICAS.exclude(accepts.get(o).get(p)).oneOf()
      vote(a, o, p),

      nondet p = proposals(o).exclude(decided.get(o)).oneOf()
      decide(o, p),
    }
  }

  // ---- Witnesses: traces that reach none of these show nothing

  val decision = OBJECTS.forall(o => decided.get(o) != Set())
  /// Owners in two zones have decided slots of one object.
  val stolen = OBJECTS.exists(o => decided.get(o).map(p => zoneOf(ownerOf(p.ballot))).size() > 1)
  /// A thief had no choice: it has decided a reported vote.
  val adoptedVote = OBJECTS.exists(o => decided.get(o).exists(p =>
    val owner = owners.get((ownerOf(p.ballot), o))
    owner.ballot == p.ballot and not(isPhase1Quorum(owner.promises.backers({ ...p, batch: "new" })))))
  /// A slot is decided against a vote.
  val overruledVote = OBJECTS.exists(o => decided.get(o).exists(p =>
    proposals(o).exists(q => conflict(p, q) and accepts.get(o).get(q) != Set())))
}

module rows { import wpaxos_random(OBJECTS = Set("a", "b"), ZONES = 2, NODES = 2, FZ = 0, FN = 0).* }
module thin { import wpaxos_random(OBJECTS = Set("a", "b"), ZONES = 3, NODES = 1, FZ = 1, FN = 0).* }
module fz0 { import wpaxos_random(OBJECTS = Set("a"), ZONES = 3, NODES = 3, FZ = 0, FN = -1).* }
module fz1 { import wpaxos_random(OBJECTS = Set("a"), ZONES = 3, NODES = 3, FZ = 1, FN = 1).* }
