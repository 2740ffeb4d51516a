/// Random traces of paxos.qnt. Steps drawn evenly would be elections and repeats, and decide nothing. So `step` takes
/// the same actions, but answers no request twice, and mostly lets a ballot get somewhere before the next one begins.
module paxos_random {
  import ballots.* from "./ballots"
  import paxos.* from "./paxos"
  export paxos.*

  val newest = highest(sent.prepares.keys())

  action step = any {
    nondet percent = 1.to(100).oneOf()
    all {
      percent <= 15 or newest == 0 or proposals.exists(p => p.ballot == newest and sent.accepts.get(p) != Set()),
      nondet r = REPLICAS.oneOf()
      prepare(acceptors.get(r).promised.nextBallot(r)),
    },

    nondet b = sent.prepares.keys().oneOf()
    nondet a = REPLICAS.exclude(sent.prepares.get(b).keys()).oneOf()
    promise(a, b),

    nondet b = sent.prepares.keys().oneOf()
    lead(ownerOf(b), b),

    nondet b = leaders.keys().oneOf()
    nondet slot = Set(1, 2).oneOf()
    nondet batch = Set("x", "y").oneOf()
    propose({ ballot: b, slot: slot, batch: batch }),

    nondet p = proposals.oneOf()
    nondet a = REPLICAS.exclude(sent.accepts.get(p)).oneOf()
    vote(a, p),

    nondet p = proposals.exclude(decided).oneOf()
    decide(p),
  }

  // ---- Witnesses: traces that reach none of these show nothing

  val decision = decided != Set()
  /// Two leaders have decided the same slot.
  val decidedAgain = decided.map(p => p.slot).size() < decided.size()
  /// A leader had no choice: it has proposed a reported vote.
  val adoptedVote =
    proposals.exists(p => not(isPhase1Quorum(leaders.get(p.ballot).promises.backers({ ...p, batch: "new" }))))
  /// A slot is decided against a vote.
  val overruledVote = decided.exists(p => proposals.exists(q => conflict(p, q) and sent.accepts.get(q) != Set()))
}

module three { import paxos_random(REPLICAS = 11.to(13), Q1 = 2, Q2 = 2).* }
module flexible { import paxos_random(REPLICAS = 11.to(15), Q1 = 4, Q2 = 2).* }
