/// What both specifications are made of: names, ballots, votes, and the rule by which phase 1 binds phase 2.
module ballots {
  /// Two digits: 23 is replica 2.3, the third of zone 2.
  type Replica = int
  /// A counter, then the replica that alone may use it: 723 is ballot 7.2.3. Before the first there is 0.
  type Ballot = int
  type Slot = int
  /// The commands of a slot. A no-op is a batch like any other.
  type Batch = str

  type Proposal = { ballot: Ballot, slot: Slot, batch: Batch }
  /// For each slot, the last proposal that an acceptor has voted for.
  type Votes = Slot -> Proposal
  /// All of it is durable.
  type Acceptor = { promised: Ballot, votes: Votes }
  /// Who has promised one ballot, and the votes that each has reported with it.
  type Promises = Replica -> Votes

  pure def grid(zones: int, nodes: int): Set[Replica] = tuples(1.to(zones), 1.to(nodes)).map(((z, n)) => 10 * z + n)
  pure def zoneOf(r: Replica): int = r / 10
  pure def ownerOf(b: Ballot): Replica = b % 100
  pure def nextBallot(b: Ballot, r: Replica): Ballot = 100 * (b / 100 + 1) + r

  pure def has(m: k -> v, key: k): bool = m.keys().contains(key)
  pure def highest(s: Set[Ballot]): Ballot = s.fold(0, (a, b) => if (a > b) a else b)

  /// Whose promises do not speak against a proposal: all but those who report a vote in its slot that is above every
  /// vote reported there for its batch. These are a quorum exactly when there is a quorum in which nobody has voted,
  /// or whose highest vote is for that batch (Lamport, Paxos Made Simple, section 2.2, P2c).
  pure def backers(promises: Promises, p: Proposal): Set[Replica] = {
    val voters = promises.keys().filter(a => promises.get(a).has(p.slot))
    val votes = voters.map(a => promises.get(a).get(p.slot))
    val best = highest(votes.filter(v => v.batch == p.batch).map(v => v.ballot))
    promises.keys().exclude(voters.filter(a => promises.get(a).get(p.slot).ballot > best))
  }

  /// Whether these are for different batches in the same slot.
  pure def conflict(p: Proposal, q: Proposal): bool = p.slot == q.slot and p.batch != q.batch
}
