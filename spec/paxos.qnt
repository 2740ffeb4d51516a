/// Multi-Paxos with flexible quorums: one log, phase 1 once for all its slots, phase 2 for each
/// (Lamport, Paxos Made Simple, 2001; Howard, Malkhi, Spiegelman, Flexible Paxos, 2016).
///
/// What was sent stays sent, and may be acted on at any time, again, or never: that is delay, duplication and loss.
/// A replica that is down takes no step.
module paxos {
  import ballots.* from "./ballots"

  const REPLICAS: Set[Replica]
  /// The sizes of the quorums; together they must exceed the number of replicas.
  const Q1: int
  const Q2: int

  pure def isPhase1Quorum(s: Set[Replica]): bool = s.size() >= Q1
  pure def isPhase2Quorum(s: Set[Replica]): bool = s.size() >= Q2

  var acceptors: Replica -> Acceptor
  /// The ballots that have won phase 1: by which promises, and the slots proposed in since.
  var leaders: Ballot -> { promises: Promises, used: Set[Slot] }
  /// Each request with its answers so far.
  var sent: { prepares: Ballot -> Promises, accepts: Proposal -> Set[Replica] }
  /// What any replica has ever taken for decided.
  var decided: Set[Proposal]

  action init = all {
    acceptors' = REPLICAS.mapBy(_ => { promised: 0, votes: Map() }),
    leaders' = Map(),
    sent' = { prepares: Map(), accepts: Map() },
    decided' = Set(),
  }

  /// Phase 1a. Anybody may stand at any time: safety owes nothing to the failure detector.
  action prepare(b: Ballot): bool = all {
    not(sent.prepares.has(b)),
    sent' = { ...sent, prepares: sent.prepares.put(b, Map()) },
    acceptors' = acceptors, leaders' = leaders, decided' = decided,
  }

  /// Phase 1b. An acceptor gives up all lower ballots, and reports its votes.
  action promise(a: Replica, b: Ballot): bool = {
    val acceptor = acceptors.get(a)
    all {
      b >= acceptor.promised,
      sent.prepares.has(b),
      acceptors' = acceptors.set(a, { ...acceptor, promised: b }),
      sent' = { ...sent, prepares: sent.prepares.setBy(b, promises => promises.put(a, acceptor.votes)) },
      leaders' = leaders, decided' = decided,
    }
  }

  /// A candidate leads, once in a ballot, when a quorum with its own acceptor in it has promised.
  action lead(r: Replica, b: Ballot): bool = all {
    r == ownerOf(b) and not(leaders.has(b)),
    sent.prepares.has(b) and sent.prepares.get(b).has(r),
    isPhase1Quorum(sent.prepares.get(b).keys()),
    leaders' = leaders.put(b, { promises: sent.prepares.get(b), used: Set() }),
    acceptors' = acceptors, sent' = sent, decided' = decided,
  }

  /// Phase 2a. A leader, deposed or not, proposes once in a slot, what its promises permit.
  action propose(p: Proposal): bool = all {
    leaders.has(p.ballot),
    not(leaders.get(p.ballot).used.contains(p.slot)),
    isPhase1Quorum(leaders.get(p.ballot).promises.backers(p)),
    leaders' = leaders.setBy(p.ballot, leader => { ...leader, used: leader.used.union(Set(p.slot)) }),
    sent' = { ...sent, accepts: sent.accepts.put(p, Set()) },
    acceptors' = acceptors, decided' = decided,
  }

  /// Phase 2b. A vote is a promise too.
  action vote(a: Replica, p: Proposal): bool = {
    val acceptor = acceptors.get(a)
    all {
      p.ballot >= acceptor.promised,
      sent.accepts.has(p),
      acceptors' = acceptors.set(a, { promised: p.ballot, votes: acceptor.votes.put(p.slot, p) }),
      sent' = { ...sent, accepts: sent.accepts.setBy(p, voters => voters.union(Set(a))) },
      leaders' = leaders, decided' = decided,
    }
  }

  val proposals = sent.accepts.keys()
  def isChosen(p: Proposal): bool = isPhase2Quorum(sent.accepts.get(p))

  /// Somebody learns that a quorum has voted for a proposal.
  action decide(p: Proposal): bool = all {
    sent.accepts.has(p) and isChosen(p),
    decided' = decided.union(Set(p)),
    acceptors' = acceptors, leaders' = leaders, sent' = sent,
  }

  /// The next-state relation, over these ballots, slots and batches.
  action anyStep(numbers: Set[Ballot], slots: Set[Slot], batches: Set[Batch]): bool = {
    nondet r = REPLICAS.oneOf()
    nondet b = numbers.oneOf()
    nondet slot = slots.oneOf()
    nondet batch = batches.oneOf()
    val p = { ballot: b, slot: slot, batch: batch }
    any { prepare(b), promise(r, b), lead(r, b), propose(p), vote(r, p), decide(p) }
  }

  // ---- Invariants

  /// No slot is decided in two ways.
  val agreement = decided.forall(p => decided.forall(q => not(conflict(p, q))))

  /// What a quorum has voted for, learned or not, is all that higher ballots propose there (P2b).
  val chosenStays =
    proposals.filter(isChosen).forall(p => proposals.forall(q => q.ballot > p.ballot implies not(conflict(p, q))))

  val oneBatchPerBallot = proposals.map(p => (p.ballot, p.slot)).size() == proposals.size()
}
