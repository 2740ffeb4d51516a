/// WPaxos (Ailijiang, Charapko, Demirbas, Kosar): every object has a log, ballots and an owner of its own. The owner
/// decides slots by phase 2 in few zones. Anybody steals the object by phase 1, which reaches into many.
///
///     thief                acceptors
///       | steal   --------->  |          a higher ballot, for one object
///       | <--------- promise  |          with their votes in its log
///       | own                 |          FN + 1 have promised in each of ZONES - FZ zones
///       | propose --------->  |          for each slot; what may be decided there already, or else anything
///       | <------------ vote  |
///       | decide              |          all but FN have voted in each of FZ + 1 zones
///
/// What was sent stays sent, and may be acted on at any time, again, or never: that is delay, duplication and loss.
module wpaxos {
  import ballots.* from "./ballots"

  type Object = str

  const OBJECTS: Set[Object]
  const ZONES: int
  /// Replicas in each zone.
  const NODES: int
  /// How many whole zones may fail.
  const FZ: int
  /// How many replicas may fail in each other zone; -1 takes a majority of the zone in both phases.
  const FN: int

  pure val REPLICAS = grid(ZONES, NODES)

  // ---- Quorums

  /// How many zones have at least so many of their replicas in the set.
  pure def zonesWith(s: Set[Replica], least: int): int =
    1.to(ZONES).filter(z => s.filter(r => zoneOf(r) == z).size() >= least).size()

  pure val MAJORITY = NODES / 2 + 1
  pure def isPhase1Quorum(s: Set[Replica]): bool = s.zonesWith(if (FN < 0) MAJORITY else FN + 1) >= ZONES - FZ
  pure def isPhase2Quorum(s: Set[Replica]): bool = s.zonesWith(if (FN < 0) MAJORITY else NODES - FN) >= FZ + 1

  // ---- State

  /// On disk.
  var acceptors: (Replica, Object) -> Acceptor
  /// In memory: the ballots that a replica is in phase 1 with; the one that it won last (0: none), by which promises,
  /// and the slots that it has proposed in since. Several replicas may believe that they own an object.
  var owners: (Replica, Object) -> { wants: Set[Ballot], ballot: Ballot, promises: Promises, used: Set[Slot] }
  /// In the network: each request with its answers so far.
  var prepares: Object -> (Ballot -> Promises)
  var accepts: Object -> (Proposal -> Set[Replica])
  /// What any replica has ever taken for decided.
  var decided: Object -> Set[Proposal]

  pure val NO_OWNER = { wants: Set(), ballot: 0, promises: Map(), used: Set() }

  action init = all {
    acceptors' = tuples(REPLICAS, OBJECTS).mapBy(_ => { promised: 0, votes: Map() }),
    owners' = tuples(REPLICAS, OBJECTS).mapBy(_ => NO_OWNER),
    prepares' = OBJECTS.mapBy(_ => Map()),
    accepts' = OBJECTS.mapBy(_ => Map()),
    decided' = OBJECTS.mapBy(_ => Set()),
  }

  // ---- Phase 1: an object changes hands

  /// A replica asks for an object, with a ballot above all that its own acceptor has promised for it. It may do so at
  /// any time, which covers the first touch, every policy, and any suspicion, right or wrong.
  action steal(r: Replica, o: Object, b: Ballot): bool = all {
    r == ownerOf(b),
    b > acceptors.get((r, o)).promised,
    owners' = owners.setBy((r, o), owner => { ...owner, wants: owner.wants.union(Set(b)) }),
    prepares' = prepares.setBy(o, sent => if (sent.has(b)) sent else sent.put(b, Map())),
    acceptors' = acceptors, accepts' = accepts, decided' = decided,
  }

  /// An acceptor gives up all lower ballots, of this object only, and reports its votes in that log.
  action promise(a: Replica, o: Object, b: Ballot): bool = {
    val acceptor = acceptors.get((a, o))
    all {
      b >= acceptor.promised,
      prepares.get(o).has(b),
      acceptors' = acceptors.set((a, o), { ...acceptor, promised: b }),
      prepares' = prepares.setBy(o, sent => sent.setBy(b, promises => promises.put(a, acceptor.votes))),
      owners' = owners, accepts' = accepts, decided' = decided,
    }
  }

  /// The thief owns the object when a quorum has promised. Its own acceptor must be among them: nothing else keeps
  /// it from winning the same ballot again after a crash.
  action own(r: Replica, o: Object, b: Ballot): bool = {
    val wants = owners.get((r, o)).wants
    val promises = prepares.get(o).get(b)
    all {
      wants.contains(b),
      promises.has(r),
      isPhase1Quorum(promises.keys()),
      owners' = owners.set((r, o), { wants: wants.exclude(Set(b)), ballot: b, promises: promises, used: Set() }),
      acceptors' = acceptors, prepares' = prepares, accepts' = accepts, decided' = decided,
    }
  }

  // ---- Phase 2: a slot is decided

  /// An owner, robbed meanwhile or not, proposes once in a slot, what its promises permit.
  action propose(r: Replica, o: Object, p: Proposal): bool = {
    val owner = owners.get((r, o))
    all {
      p.ballot == owner.ballot,
      not(owner.used.contains(p.slot)),
      isPhase1Quorum(owner.promises.backers(p)),
      owners' = owners.set((r, o), { ...owner, used: owner.used.union(Set(p.slot)) }),
      accepts' = accepts.setBy(o, sent => sent.put(p, Set())),
      acceptors' = acceptors, prepares' = prepares, decided' = decided,
    }
  }

  /// An acceptor votes unless it has promised the object to a higher ballot. A vote is a promise too.
  action vote(a: Replica, o: Object, p: Proposal): bool = {
    val acceptor = acceptors.get((a, o))
    all {
      p.ballot >= acceptor.promised,
      accepts.get(o).has(p),
      acceptors' = acceptors.set((a, o), { promised: p.ballot, votes: acceptor.votes.put(p.slot, p) }),
      accepts' = accepts.setBy(o, sent => sent.setBy(p, voters => voters.union(Set(a)))),
      owners' = owners, prepares' = prepares, decided' = decided,
    }
  }

  def proposals(o: Object): Set[Proposal] = accepts.get(o).keys()
  def isChosen(o: Object, p: Proposal): bool = isPhase2Quorum(accepts.get(o).get(p))

  /// Somebody learns that a quorum has voted for a proposal.
  action decide(o: Object, p: Proposal): bool = all {
    accepts.get(o).has(p) and isChosen(o, p),
    decided' = decided.setBy(o, known => known.union(Set(p))),
    acceptors' = acceptors, owners' = owners, prepares' = prepares, accepts' = accepts,
  }

  /// A replica starts again from its disk, and owns nothing.
  action crash(r: Replica): bool = all {
    owners' = OBJECTS.fold(owners, (rest, o) => rest.set((r, o), NO_OWNER)),
    acceptors' = acceptors, prepares' = prepares, accepts' = accepts, decided' = decided,
  }

  /// The next-state relation, over these ballots, slots and batches.
  action anyStep(numbers: Set[Ballot], slots: Set[Slot], batches: Set[Batch]): bool = {
    nondet r = REPLICAS.oneOf()
    nondet o = OBJECTS.oneOf()
    nondet b = numbers.oneOf()
    nondet slot = slots.oneOf()
    nondet batch = batches.oneOf()
    val p = { ballot: b, slot: slot, batch: batch }
    any { steal(r, o, b), promise(r, o, b), own(r, o, b), propose(r, o, p), vote(r, o, p), decide(o, p), crash(r) }
  }

  // ---- Invariants

  /// No slot of an object is decided in two ways.
  val agreement = OBJECTS.forall(o => decided.get(o).forall(p => decided.get(o).forall(q => not(conflict(p, q)))))

  /// What a quorum has voted for, learned or not, is all that later owners propose there.
  val chosenStays = OBJECTS.forall(o => proposals(o).forall(p =>
    proposals(o).exists(q => q.ballot > p.ballot and conflict(p, q)) implies not(isChosen(o, p))))

  /// It holds although an owner forgets in a crash what it has proposed.
  val oneBatchPerBallot = OBJECTS.forall(o => proposals(o).map(p => (p.ballot, p.slot)).size() == proposals(o).size())

  /// Quorums of the two phases share a zone, and a replica in it. Of the constants alone, and over all sets.
  pure val quorumsMeet = REPLICAS.powerset().forall(s => not(isPhase1Quorum(s) and isPhase2Quorum(REPLICAS.exclude(s))))
}
