/// One change of the placement rules of WPaxos, through a joint epoch. Each key has one slot, an old rule and a new
/// rule. The quorums of the two rules need not intersect. Messages/SyncMessages.cs of WPaxos has the safety argument.
///
///     OLD     quorums of the old rule
///     JOINT   quorums of both rules; the new voters adopt the promises and votes of the old voters
///     NEW     quorums of the new rule
///
/// Each replica enters an epoch at its own time. Each step is a function of the state, and changes nothing if it is
/// not enabled. A request may arrive late, twice or never.
module placement {
  import ballots.* from "./ballots"

  type Key = str
  type Rule = { zones: Set[int], fz: int }

  /// The number of replicas in each of three zones. A zone counts if a majority of them does.
  const NODES: int
  /// The key "default" stands for the keys that match no prefix.
  const RULES: Key -> { old: Rule, new: Rule }

  pure val REPLICAS = grid(3, NODES)
  pure val KEYS = RULES.keys()
  pure val OLD = 1
  pure val JOINT = 2
  pure val NEW = 3

  // ---- Quorums

  pure def zonesIn(rule: Rule, q: Set[Replica]): int =
    rule.zones.filter(z => 2 * q.filter(r => zoneOf(r) == z).size() > NODES).size()
  pure def isPhase1(rule: Rule, q: Set[Replica]): bool = rule.zonesIn(q) >= rule.zones.size() - rule.fz
  pure def isPhase2(rule: Rule, q: Set[Replica]): bool = rule.zonesIn(q) > rule.fz
  pure def blocksPhase1(rule: Rule, q: Set[Replica]): bool = not(rule.isPhase1(REPLICAS.exclude(q)))
  pure def blocks(rule: Rule, q: Set[Replica]): bool = rule.blocksPhase1(q) and not(rule.isPhase2(REPLICAS.exclude(q)))

  pure def rulesOf(k: Key, epoch: int): Set[Rule] = {
    val change = RULES.get(k)
    if (epoch == OLD) Set(change.old) else if (epoch == JOINT) Set(change.old, change.new) else Set(change.new)
  }

  pure def isScanQuorum(q: Set[Replica], scanned: Set[Key], epoch: int): bool =
    scanned.forall(k => rulesOf(k, epoch).forall(rule => rule.isPhase1(q)))

  // ---- State

  /// Roles restart in each epoch, so a ballot is used in only one.
  type Round = { key: Key, ballot: Ballot, epoch: int }
  type State = {
    latest: int,
    epochs: Replica -> int,
    acceptors: (Replica, Key) -> Acceptor,
    // The replicas whose promise and vote each replica has adopted.
    sources: (Replica, Key) -> Set[Replica],
    prepares: Round -> Promises,
    accepts: Round -> { batch: Batch, voters: Set[Replica] },
    chosen: Set[(Round, Batch)],
  }

  pure val START: State = {
    latest: OLD,
    epochs: REPLICAS.mapBy(_ => OLD),
    acceptors: tuples(REPLICAS, KEYS).mapBy(_ => { promised: 0, votes: Map() }),
    sources: tuples(REPLICAS, KEYS).mapBy(_ => Set()),
    prepares: Map(), accepts: Map(), chosen: Set(),
  }

  // ---- Paxos within an epoch

  /// Links deliver nothing from another epoch.
  pure def answers(s: State, a: Replica, round: Round): bool =
    s.epochs.get(a) == round.epoch and round.ballot >= s.acceptors.get((a, round.key)).promised

  pure def promise(s: State, a: Replica, round: Round): State = {
    val acceptor = s.acceptors.get((a, round.key))
    if (not(s.answers(a, round))) s
    else {
      ...s,
      acceptors: s.acceptors.set((a, round.key), { ...acceptor, promised: round.ballot }),
      prepares: s.prepares.setBy(round, promises => promises.put(a, acceptor.votes)),
    }
  }

  pure def nextRound(s: State, r: Replica, k: Key): Round =
    { key: k, ballot: s.acceptors.get((r, k)).promised.nextBallot(r), epoch: s.epochs.get(r) }

  pure def steal(s: State, r: Replica, k: Key): State = {
    val round = s.nextRound(r, k)
    promise({ ...s, prepares: s.prepares.put(round, Map()) }, r, round)
  }

  pure def propose(s: State, round: Round, batch: Batch): State = {
    val q = s.prepares.get(round).backers({ ballot: round.ballot, slot: 1, batch: batch })
    if (s.accepts.has(round) or not(rulesOf(round.key, round.epoch).forall(rule => rule.isPhase1(q)))) s
    else { ...s, accepts: s.accepts.put(round, { batch: batch, voters: Set() }) }
  }

  pure def vote(s: State, a: Replica, round: Round): State =
    if (not(s.accepts.has(round) and s.answers(a, round))) s
    else {
      val batch = s.accepts.get(round).batch
      val voters = s.accepts.get(round).voters.union(Set(a))
      val votes = Map(1 -> { ballot: round.ballot, slot: 1, batch: batch })
      val isChosen = rulesOf(round.key, round.epoch).forall(rule => rule.isPhase2(voters))
      {
        ...s,
        acceptors: s.acceptors.set((a, round.key), { promised: round.ballot, votes: votes }),
        accepts: s.accepts.set(round, { batch: batch, voters: voters }),
        chosen: if (isChosen) s.chosen.union(Set((round, batch))) else s.chosen,
      }
    }

  // ---- The change

  pure def begin(s: State): State = if (s.latest == OLD) { ...s, latest: JOINT } else s

  pure def enter(s: State, r: Replica): State =
    if (s.epochs.get(r) < s.latest) { ...s, epochs: s.epochs.setBy(r, epoch => epoch + 1) } else s

  pure def votedIn(acceptor: Acceptor): Ballot = if (acceptor.votes.has(1)) acceptor.votes.get(1).ballot else 0

  /// A replica keeps the higher promise and the higher vote. An adopted vote never counts towards a quorum.
  pure def adopt(s: State, r: Replica, source: Replica, k: Key): State = {
    val mine = s.acceptors.get((r, k))
    val theirs = s.acceptors.get((source, k))
    if (s.epochs.get(r) != JOINT or s.epochs.get(source) != JOINT) s
    else {
      ...s,
      acceptors: s.acceptors.set((r, k), {
        promised: highest(Set(mine.promised, theirs.promised)),
        votes: if (theirs.votedIn() > mine.votedIn()) theirs.votes else mine.votes,
      }),
      sources: s.sources.setBy((r, k), known => known.union(Set(source))),
    }
  }

  pure def mayEnd(s: State, k: Key): bool = {
    val change = RULES.get(k)
    val synced = REPLICAS.filter(r =>
      change.old.isPhase1(s.sources.get((r, k))) and change.old.blocksPhase1(s.sources.get((r, k))))
    change.new.blocksPhase1(synced) and change.old.blocks(REPLICAS.filter(r => s.epochs.get(r) != OLD))
  }

  /// A key whose rule stays the same needs no sync.
  pure val CHANGED = KEYS.filter(k => RULES.get(k).old != RULES.get(k).new)

  pure def finish(s: State): State =
    if (s.latest == JOINT and CHANGED.forall(k => s.mayEnd(k))) { ...s, latest: NEW } else s

  // ---- Invariants

  var state: State

  /// No key gets two values, in whichever epochs they are chosen.
  val agreement = state.chosen.map(c => (c._1.key, c._2)).size() == state.chosen.map(c => c._1.key).size()

  /// In no epoch can a scan get all its answers from replicas that know nothing of a written key.
  val completeScans = tuples(state.chosen.map(c => c._1.key), OLD.to(state.latest)).forall(((k, epoch)) =>
    not(REPLICAS.filter(r => state.epochs.get(r) == epoch and state.acceptors.get((r, k)).votedIn() == 0)
      .isScanQuorum(Set(k), epoch)))
}
