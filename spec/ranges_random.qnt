/// Random traces and counterexamples of ranges.qnt. A step has at most one answer, so the invariants see each of them.
module ranges_random {
  import ranges.* from "./ranges"
  export ranges.*

  pure def hold(s: State, r: int, prefix: Range, b: Ballot, q: Set[int]): State =
    s.claim(r, prefix, b).promiseRange(r, prefix, q).report(r, prefix, q)
  pure def steal(s: State, r: int, k: Key, b: Ballot, q: Set[int]): State = s.prepare(r, k, b).promise(r, k, q)
  pure def write(s: State, r: int, k: Key, q: Set[int]): State = {
    val sent = s.propose(r, k)
    sent.ownerAt(r, k).open.fold(sent, (_, p) => sent.vote({ proposal: p, epoch: s.at(r).epoch }, q)).decide(r, k)
  }
  pure def readAbsent(s: State, r: int, k: Key, q: Set[int]): State = s.askAbsent(r, k).confirm(q).answer()
  pure def readOwned(s: State, r: int, k: Key, q: Set[int]): State = s.askAsOwner(r, k).confirm(q).answer()
  pure def syncAt(s: State, q: Set[int], from: Set[int]): State = tuples(q, from).fold(s, (t, p) => t.sync(p._1, p._2))

  /// The lowest ballot of the replica that is above the given one.
  pure def above(b: Ballot, r: int): Ballot = 10 * (b / 10 + (if (r > ownerOf(b)) 0 else 1)) + r
  /// Most mistakes show only between quorums that have no more members than they need.
  pure def minimal(old: Set[Set[int]], new: Set[Set[int]]): Set[Set[int]] =
    if (old == new) old else tuples(old, new).map(p => p._1.union(p._2))
  pure def rangeBallot(s: State, r: int, prefix: Range): Ballot = above(s.at(r).highestOverlap(prefix), r)
  pure def keyBallot(s: State, r: int, k: Key): Ballot = above(larger(s.at(r).rowBallot(k), s.at(r).floorOf(k)), r)

  action init = state' = START
  action disabled = all { false, state' = state }

  /// A rejection can make a replica skip ballots.
  action elect(r: int, k: Key, some: Set[int]): bool = {
    nondet q = minimal(state.latest().old.phase1, state.latest().new.phase1).filter(m => m.contains(r)).oneOf()
    nondet prefix = RANGES.oneOf()
    nondet skipped = Set(0, 10).oneOf()
    any {
      state' = state.hold(r, prefix, state.rangeBallot(r, prefix) + skipped, q),
      state' = state.hold(r, OUTER, state.rangeBallot(r, OUTER), q),
      state' = state.steal(r, k, state.keyBallot(r, k) + skipped, q),
      any {
        state' = state.claim(r, prefix, state.rangeBallot(r, prefix)).promiseRange(r, prefix, some),
        state' = state.promiseRange(r, prefix, some).report(r, prefix, REPLICAS),
        state' = state.steal(r, k, state.keyBallot(r, k), some),
        state' = state.promise(r, k, some),
      },
    }
  }

  action useRange(k: Key, q: Set[int], some: Set[int]): bool = {
    val allowed = tuples(REPLICAS, RANGES).filter(((r, prefix)) => state.mayCreate(r, k, prefix))
    if (allowed == Set()) disabled
    else {
      nondet holder = allowed.oneOf()
      val r = holder._1
      any {
        state' = state.create(r, k, holder._2).write(r, k, q),
        state' = state.create(r, k, holder._2).write(r, k, some),
        state' = state.create(r, k, holder._2).readOwned(r, k, q),
        state' = state.readAbsent(r, k, q),
      }
    }
  }

  action useKey(k: Key, q: Set[int], some: Set[int]): bool = {
    val owners = REPLICAS.filter(r => state.ownerAt(r, k).isOwned)
    if (owners == Set()) disabled
    else {
      nondet r = owners.oneOf()
      any {
        state' = state.write(r, k, q),
        state' = state.write(r, k, some),
        state' = state.readOwned(r, k, q),
        any { state' = state.askAsOwner(r, k).confirm(some), state' = state.resign(r, k) },
      }
    }
  }

  action deliver(some: Set[int]): bool =
    if (state.rounds.keys() == Set()) disabled
    else {
      nondet round = state.rounds.keys().oneOf()
      any {
        state' = state.vote(round, some),
        state' = state.learn(round.proposal, some),
        state' = state.store(round.proposal, some),
      }
    }

  action reconfigure(k: Key, other: int): bool = {
    val e = state.latest()
    val most = REPLICAS.exclude(Set(other))
    nondet column = e.new.phase2.oneOf()
    nondet entering = Set(most, REPLICAS).oneOf()
    if (e.isJoint())
      state' = state.enter(entering).syncAt(column, e.old.voters().intersect(most)).endChange().enter(entering)
    else any {
      state' = state.enter(entering).sweep(k, most).enter(entering),
      any { state' = state.enter(REPLICAS), state' = state.beginChange().enter(entering) },
    }
  }

  action step = {
    val e = state.latest()
    nondet r = e.old.voters().union(e.new.voters()).oneOf()
    nondet other = REPLICAS.oneOf()
    nondet index = 0.to(3).oneOf()
    val k = ["x", "x", "x", "y"][index]
    nondet some = REPLICAS.powerset().oneOf()
    nondet q = minimal(e.old.phase2, e.new.phase2).oneOf()
    any {
      elect(r, k, some),
      useRange(k, q, some),
      useKey(k, q, some),
      reconfigure(k, other),
      any {
        deliver(some),
        state' = state.readAbsent(r, k, q),
        any { state' = state.askAbsent(r, k).confirm(some), state' = state.confirm(some).answer() },
      },
      any {
        state' = state.crash(Set(other)),
        state' = state.adoptRow(r, other, k),
        any {
          state' = state.adoptRanges(r, other),
          state' = state.sync(r, other),
          state' = state.replace(other, e.new.voters().exclude(Set(r))),
        },
      },
    }
  }

  // ---- Witnesses

  /// The owners that have decided a slot without phase 1 for their key.
  val creators = tuples(REPLICAS, KEYS).filter(((r, k)) =>
    state.ownerAt(r, k).decided > 0 and state.ownerAt(r, k).promisers == Set())
  val created = creators != Set()
  val createdAgain = creators.exists(((r, k)) => proposals.exists(p =>
    p.key == k and p.ballot == state.ownerAt(r, k).ballot and p.log < state.epochOf(r).logs.get(k)))
  val createdAfterChange = creators.exists(((r, _)) => state.epochOf(r).old == NEW)
  val contestedCreation = creators.exists(((r, k)) => proposals.exists(p =>
    p.key == k and p.ballot != state.ownerAt(r, k).ballot and p.log == state.epochOf(r).logs.get(k)))
  val readBelowFloor = state.answered.exists(read => read.ballot > 0 and read.ballot < read.floor)
  val absentInOwnRange = state.answered.exists(read =>
    read.ballot == 0 and read.floor > 0 and not(read.confirmers.isPhase1(state.epochOf(read.reader).groups())))

  // ---- Counterexamples for the model `shifted`. All concern the key x.

  pure val TOP = Set(1, 2)
  pure val BOTTOM = Set(3, 4)
  pure val LEFT = Set(1, 3)
  pure val RIGHT = Set(2, 4)
  pure def insert(s: State, r: int, prefix: Range, q: Set[int]): State = s.create(r, "x", prefix).write(r, "x", q)

  /// Replica 2 owns the key in ballot 12, and replica 3 takes the range without hearing of that. Both then write.
  pure val OWNED = START.steal(2, "x", 12, TOP)
  pure def taken(s: State): State = s.hold(3, OUTER, 23, BOTTOM)
  pure def bothWrite(s: State): State = s.write(2, "x", RIGHT).insert(3, OUTER, LEFT)

  action lowOwner = state' = OWNED.taken().bothWrite()
  action earlyReport = state' = OWNED.claim(3, OUTER, 23).report(3, OUTER, BOTTOM).bothWrite()
  action restartedVoter = state' = OWNED.taken().crash(Set(4)).bothWrite()
  action seenBallot = state' = OWNED.readOwned(2, "x", RIGHT).taken().bothWrite()
  action promisedBallot = state' = START.steal(2, "x", 12, OLD.voters()).taken().bothWrite()
  action lowReader = state' = OWNED.taken().insert(3, OUTER, LEFT).readOwned(2, "x", RIGHT)
  action lowPrepare = state' = START.taken().steal(2, "x", 12, Set(2, 3, 4)).bothWrite()
  action copiedPromise = state' = OWNED.taken().write(2, "x", Set(2)).adoptRow(4, 2, "x").bothWrite()
  action copyOverSeen = state' = OWNED.taken().create(3, "x", OUTER).readOwned(3, "x", Set(4))
    .adoptRow(4, 2, "x").crash(Set(4)).bothWrite()
  action copyAfterRestart = {
    val s = START.steal(1, "x", 11, TOP).taken().insert(3, OUTER, LEFT)
    state' = s.chosen.fold(s, (t, p) => t.store(p, Set(2))).crash(Set(2)).adoptRow(4, 2, "x").readOwned(1, "x", RIGHT)
  }
  action openProposal = {
    val s = OWNED.taken().propose(2, "x")
    state' = s.ownerAt(2, "x").open.fold(s, (t, p) => t.learn(p, Set(4))).bothWrite()
  }
  action sweptRange = state' = OWNED.taken().sweep("y", REPLICAS).bothWrite()
  action sweptOwner = state' = START.steal(2, "x", 32, TOP).sweep("x", REPLICAS).taken().bothWrite()

  /// Replica 1 has proposed in ballot 11, and its own acceptor has no row for the key.
  pure val PROPOSED = START.hold(1, INNER, 11, TOP).insert(1, INNER, Set(3))
  pure def restarted(s: State): State = s.crash(Set(1))

  action createTwice = state' = PROPOSED.resign(1, "x").insert(1, INNER, LEFT)
  action createAfterRestart = state' = PROPOSED.restarted().insert(1, INNER, LEFT)
  action createAfterSweep = state' = PROPOSED.sweep("y", REPLICAS).insert(1, INNER, LEFT)
  action prepareAgain = state' = PROPOSED.restarted().steal(1, "x", 11, TOP).write(1, "x", LEFT)
  action claimAgain = state' = PROPOSED.restarted().hold(1, OUTER, 11, TOP).insert(1, OUTER, LEFT)
  action foreignQuorum = state' = START.hold(1, INNER, 11, BOTTOM).insert(1, INNER, Set(2)).restarted()
    .hold(1, INNER, 11, BOTTOM).insert(1, INNER, LEFT)

  /// Replica 4 has created the key in ballot 14, and the left column has no row for it.
  pure val CREATED = START.hold(4, OUTER, 14, BOTTOM).insert(4, OUTER, RIGHT)

  action columnClaim =
    state' = START.hold(4, OUTER, 14, RIGHT).insert(4, OUTER, RIGHT).hold(1, INNER, 21, LEFT).insert(1, INNER, LEFT)
  action secondCreator = state' = CREATED.hold(1, INNER, 21, TOP).insert(1, INNER, LEFT)
  action foreignRange = state' = CREATED.readAbsent(1, "x", LEFT)
  action reportedKey = state' = CREATED.hold(1, INNER, 21, TOP).readAbsent(1, "x", LEFT)
  action higherRange =
    state' = START.hold(1, INNER, 11, TOP).hold(4, OUTER, 14, BOTTOM).insert(4, OUTER, RIGHT).readAbsent(1, "x", LEFT)
  action ownKey = state' = START.hold(1, INNER, 11, TOP).insert(1, INNER, RIGHT).readAbsent(1, "x", LEFT)
  action lostRange = state' = START.hold(1, INNER, 11, TOP).insert(1, INNER, RIGHT).restarted().readAbsent(1, "x", LEFT)

  /// Replicas 3 and 4 sync, so the new phase-2 quorum of replicas 5 and 6 knows nothing.
  pure val UNSYNCED = Set(5, 6)
  pure def joint(s: State): State = s.beginChange().enter(REPLICAS)
  pure def synced(s: State): State = s.joint().syncAt(BOTTOM, Set(1, 2, 3))
  pure def ended(s: State): State = s.endChange().enter(REPLICAS)
  pure def changed(s: State): State = s.synced().ended()
  /// Only replica 4 gets the vote in ballot 31. It outranks a lower ballot that the new voters decide.
  pure def strayVote(s: State, prefix: Range): State = s.hold(1, prefix, 31, TOP).insert(1, prefix, Set(4))
  pure def recovered(s: State): State = s.steal(4, "x", 44, Set(4, 6)).write(4, "x", BOTTOM)
  pure def lowClaim(s: State, prefix: Range): State = s.hold(5, prefix, 25, Set(3, 5)).insert(5, prefix, UNSYNCED)
  pure def lowSteal(s: State): State = s.steal(5, "x", 25, Set(3, 5)).write(5, "x", UNSYNCED)
  pure val WRITTEN = OWNED.write(2, "x", RIGHT)

  action innerAfterChange = state' = START.strayVote(OUTER).changed().lowClaim(INNER).recovered()
  action outerAfterChange = state' = START.strayVote(INNER).changed().lowClaim(OUTER).recovered()
  action stealAfterChange = state' = START.steal(3, "x", 13, Set(3)).strayVote(OUTER).changed().lowSteal().recovered()
  action syncFromOneRow =
    state' = START.hold(1, OUTER, 31, TOP).insert(1, OUTER, TOP).joint().syncAt(BOTTOM, BOTTOM).ended().lowSteal()
  action claimAfterChange = state' = WRITTEN.changed().lowClaim(OUTER)
  action rangeAcrossChange = state' = START.hold(3, OUTER, 3, Set(3, 4, 5)).steal(2, "x", 12, TOP).write(2, "x", RIGHT)
    .changed().insert(3, OUTER, UNSYNCED)
  action jointClaimAtNew = state' = WRITTEN.joint().hold(5, OUTER, 25, Set(3, 5)).insert(5, OUTER, LEFT.union(UNSYNCED))
  action jointClaimAtOld = state' = START.synced().strayVote(OUTER).ended().lowSteal().recovered()
  action replacedDisk = state' = PROPOSED.joint().syncAt(UNSYNCED, Set(1, 2, 4)).ended().replace(1, Set())
    .joint().syncAt(RIGHT, Set(4, 5, 6)).ended().hold(1, INNER, 11, TOP).insert(1, INNER, LEFT)
  action unsyncedReader = state' = WRITTEN.changed().readAbsent(5, "x", UNSYNCED)
  action syncedReader = state' = WRITTEN.changed().readAbsent(3, "x", UNSYNCED)
}

/// The new grid replaces two voters.
module shifted {
  import ranges_random(NEW = { phase1: Set(Set(3, 5), Set(4, 6)), phase2: Set(Set(3, 4), Set(5, 6)) }).*
}

/// The same voters exchange the quorums of the two phases.
module transposed {
  import ranges_random(NEW = { phase1: Set(Set(1, 3), Set(2, 4)), phase2: Set(Set(1, 2), Set(3, 4)) }).*
}
