using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides where a request is served: by a local owner actor, or by a replica to which it is forwarded. The first
/// matching row applies. A request at the hop limit is not forwarded.
/// <code>
/// owned here, and a stop is not announced yet         serve
/// a read that the acceptors can answer                read without an owner
/// owners are fixed                                    forward to the fixed owner, or serve as that owner
/// this replica stops, leaves or has no vote           forward to its successor
/// a handover is in progress                           forward to its target
/// owned here, but one of several rules has no quorum  drop
/// owned here                                          serve
/// another owner is preferred, or cannot be replaced   forward to it, unless phase 1 has begun here
/// no live owner, and it belongs in another zone       forward to a replica there, but only as the first hop
/// no known owner, and a near replica has its range    forward to that replica, but only as the first hop
/// at the hop limit, and the owner cannot be replaced  drop
/// otherwise                                           run phase 1
/// </code>
/// </summary>
internal sealed class Routes(RouterContext router, OwnerPool owners, RouterReads reads, RouterMoves moves)
{
    /// <summary>
    /// The round trips that a new owner is allowed until its first reply. It needs at least three if phase 1 finds
    /// votes: phase 1, phase 2 for those votes, and a round for the request.
    /// </summary>
    private const int FirstRoundTrips = 4;

    /// <summary>After this many election timeouts, a replica that does not know a ballot has missed it.</summary>
    private const int StaleTimeouts = 4;

    private readonly List<ForwardBatch> _forwards = [];

    /// <param name="hasLost">
    /// Whether this replica has just lost the object. If so, the winner should serve the request.
    /// </param>
    public void Route(ObjectKey key, OwnedRequest request, bool hasLost)
    {
        var voters = router.VotersOf(key);
        if (router.Neighbours is { IsStopping: true, HasAnnouncedStop: false } && owners.Table[key].IsOwned)
        {
            // The next owner would send the request back until it has begun phase 1, which it may never do.
            owners.Give(key, request, ServeMode.IfOwned);
            return;
        }

        if (request.IsRead && !request.NeedsOwner && TryReadWithoutOwner(key, request, voters))
        {
            return;
        }

        if (FixedOwnerOf(key) is { } fixedOwner)
        {
            RouteToFixedOwner(key, request, voters, fixedOwner);
            return;
        }

        if (MayForward(request) && Successor(key) is { } successor)
        {
            Forward(successor, request);
            return;
        }

        if (moves.Handovers.TargetFor(key, request) is { } nextOwner)
        {
            Forward(nextOwner, request);
            return;
        }

        var row = owners.Table[key];
        if (row.IsOwned)
        {
            ServeOwned(key, row, request, voters);
        }
        else if (!TryForwardToOwner(key, row, request, voters, hasLost))
        {
            Steal(key, row, request, voters);
        }
    }

    private static bool MayForward(OwnedRequest request) => request.Hops < GatewayActor.MaxHops;

    private void ServeOwned(ObjectKey key, OwnerRow row, OwnedRequest request, KeyVoters voters)
    {
        if (!voters.CanCommit && router.Neighbours.Groups.Length > 1)
        {
            // The request would wait until the quorum returns, in queue space that the keys of other rules need.
            router.Drop(request);
            return;
        }

        if (!(request.IsRead && reads.TryAddAtRest(key, row, request)))
        {
            owners.Give(key, request, ServeMode.IfOwned);
        }

        if (!request.KeepsOwner && !request.IsResend)
        {
            moves.Handovers.Count(key, row.Ballot, request.Asked);
        }

        moves.Returns.OnUsed(key);
    }

    /// <summary>Forwards a request for an object that is not owned here to its owner, or to a substitute.</summary>
    /// <returns>False if this replica should take the object.</returns>
    private bool TryForwardToOwner(ObjectKey key, OwnerRow row, OwnedRequest request, KeyVoters voters, bool hasLost)
    {
        var active = owners.Table.Find(key);
        if (active is { IsPreparing: true })
        {
            return false;
        }

        if (MayForward(request))
        {
            // The owner is preferred if it has just won, or if the request must not move the object.
            hasLost |= active is not null && router.Now < active.BackOffUntil;
            var isPreferred = hasLost || StaysWithOwner(key, row, request) || IsNew(row);
            if (MayServe(voters, row.Ballot, isPreferred))
            {
                Forward(row.Ballot.Owner, request);
                CorrectRoute(key, row.Ballot.Owner, request);
                return true;
            }
        }

        if (AppointSubstitute(key, request) is not { } substitute)
        {
            return false;
        }

        Forward(substitute, request);
        return true;
    }

    private void Steal(ObjectKey key, OwnerRow row, OwnedRequest request, KeyVoters voters)
    {
        var mayForward = MayForward(request);
        if (!mayForward && HasIrreplaceableOwner(voters, row.Ballot))
        {
            // The request has reached the hop limit, and taking the object would leave it without an owner.
            router.Drop(request);
            return;
        }

        // Unless the request must steal, the local acceptor is asked first, because it may know an owner. Without
        // quorums, only an existing owner can serve the request.
        var mayHaveUnknownOwner = row.Ballot.IsZero && mayForward;
        var asksFirst = mayHaveUnknownOwner && (StaysInZone(key, request) || !voters.HasQuorums);
        owners.Give(key, request, asksFirst ? ServeMode.IfUnknown : ServeMode.Steal);
        moves.Returns.OnUsed(key);
    }

    private void RouteToFixedOwner(ObjectKey key, OwnedRequest request, KeyVoters voters, ReplicaId fixedOwner)
    {
        var ballot = owners.Table[key].Ballot;
        if (MayForward(request) && fixedOwner != router.Self)
        {
            Forward(fixedOwner, request);
        }
        else if (MayForward(request) && HasIrreplaceableOwner(voters, ballot))
        {
            // Phase 1 has no quorum, so only the replica that owns the object now can serve it.
            Forward(ballot.Owner, request);
        }
        else
        {
            owners.Give(key, request, ServeMode.Steal);
        }
    }

    /// <summary>Whether the owner decides when the object moves, so that this request must not steal it.</summary>
    public bool StaysInZone(ObjectKey key, OwnedRequest request) =>
        router.Options.IsAdaptive || request.KeepsOwner || router.LiveHomeOf(key) is not null
        || router.Contended.IsClaimed(key);

    /// <summary>An owner replies directly to the replica that was asked, so it needs a link to that replica.</summary>
    public bool StaysWithOwner(ObjectKey key, OwnerRow row, OwnedRequest request) =>
        StaysInZone(key, request) && !router.Neighbours.IsLinkCut(row.Ballot.Owner, request.Asked);

    /// <summary>
    /// Returns the <see cref="RemoteSubstitute"/> or else the <see cref="RangeHolder"/>, to which the caller must
    /// forward the request.
    /// </summary>
    public ReplicaId? AppointSubstitute(ObjectKey key, OwnedRequest request)
    {
        if (RemoteSubstitute(key, request) is not { } substitute)
        {
            return RangeHolder(key, request);
        }

        if (!moves.Handovers.TryAwaitSubstitute(key))
        {
            return null;
        }

        // If only one link is cut, the substitute would pass the request to the owner, whose reply cannot arrive here.
        var ballot = owners.Table[key].Ballot;
        if (!ballot.IsZero && router.Quorums.IndexOf(ballot.Owner) >= 0)
        {
            router.Replica.Links.Send(substitute, new Handover(router.Self, key, ballot));
        }

        return substitute;
    }

    /// <summary>
    /// The replica of another zone that should take an object without a live owner. That zone is the object's home, or
    /// else that of its last owner, where its clients probably still are. Null if this replica should take it.
    /// </summary>
    private ReplicaId? RemoteSubstitute(ObjectKey key, OwnedRequest request)
    {
        // Replicas may disagree about homes and failures, so only the first one chooses a zone. That prevents loops.
        if (request.Hops > 0 || !StaysInZone(key, request))
        {
            return null;
        }

        // Any other replica would send the request back to this one.
        var ballot = owners.Table[key].Ballot;
        if (!ballot.IsZero && ballot.Owner == router.Self)
        {
            return null;
        }

        var substitute = router.LiveHomeOf(key)
            ?? (ballot.IsZero ? null : router.VotersOf(key).HeirIn(ballot.Owner.Zone));
        return substitute?.Zone == router.Self.Zone ? null : substitute;
    }

    /// <summary>
    /// Another replica of this zone that can create the key without phase 1; null if there is none. A resend does not
    /// go there, because that replica may be why the request has timed out.
    /// </summary>
    private ReplicaId? RangeHolder(ObjectKey key, OwnedRequest request) =>
        request is { Hops: 0, IsResend: false } && owners.Table[key].Ballot.IsZero && owners.Table.Find(key) is null
        && router.NearHolderOf(key) is { } holder && holder != router.Self ? holder : null;

    private bool TryReadWithoutOwner(ObjectKey key, OwnedRequest request, KeyVoters voters)
    {
        var ballot = owners.Table[key].Ballot;
        if (ballot.IsZero)
        {
            return reads.Absence.TryAdd(key, request);
        }

        // A quorum can also answer while the owner is down. After its removal, the object needs a new owner to count
        // the reads, or it would never move to its readers.
        var isServedElsewhere = MayServe(voters, ballot, isPreferred: true)
            || (router.Quorums.IndexOf(ballot.Owner) >= 0 && RemoteSubstitute(key, request) is not null);
        return isServedElsewhere && reads.Quorum.TryAdd(key, request, ballot.Owner);
    }

    /// <summary>
    /// Sends the current ballot to a replica that has missed it, and so still forwards the object's requests here. It
    /// would otherwise take this detour forever, even if the owner can hear it but not this replica. A <c>Reject</c>
    /// carries the ballot, although nothing is rejected.
    /// </summary>
    /// <param name="to">The replica to which the request is forwarded.</param>
    public void CorrectRoute(ObjectKey key, ReplicaId to, OwnedRequest request)
    {
        // A request that was not forwarded here has taken no detour.
        if (request.Hops == 0)
        {
            return;
        }

        // The ballot would not lead to the replica that gets the request.
        var row = owners.Table[key];
        if (row.Ballot.Owner != to)
        {
            return;
        }

        // The owner and this replica know the ballot.
        if (request.Asked == to || request.Asked == router.Self)
        {
            return;
        }

        // A recent ballot may still be on its way to that replica.
        if (router.Now - row.SeenAt <= StaleTimeouts * router.Options.ElectionTimeout)
        {
            return;
        }

        if (router.Quorums.IndexOf(request.Asked) >= 0)
        {
            router.Replica.Links.Send(request.Asked, new Reject(router.Self, key, row.Ballot, row.Ballot));
        }
    }

    /// <summary>
    /// Whether the owner is too new to have decided anything. Stealing from it could cause a livelock.
    /// </summary>
    /// <param name="objects">The number of other objects that it must take first, one after another.</param>
    public bool IsNew(OwnerRow row, int objects = 0) =>
        router.Now - row.SeenAt < (FirstRoundTrips + objects) * router.Neighbours.EstimatedRoundTrip;

    /// <summary>
    /// Whether another replica owns the ballot and should serve a request. Normally it must be preferred and not gone.
    /// While phase 1 has no quorum, a higher ballot would leave the object without any owner. The existing owner is
    /// then irreplaceable, and gets the request even if it is suspected, because it may be alive.
    /// </summary>
    /// <param name="isPreferred">Whether to prefer that owner even while this replica could take the object.</param>
    public bool MayServe(KeyVoters voters, Ballot ballot, bool isPreferred) =>
        !ballot.IsZero && ballot.Owner != router.Self
        && (voters.CanPrepare
            ? isPreferred && !voters.IsGone(ballot.Owner)
            : router.Quorums.IndexOf(ballot.Owner) >= 0);

    /// <summary>Whether another member owns the object while phase 1 has no quorum.</summary>
    private bool HasIrreplaceableOwner(KeyVoters voters, Ballot ballot) => MayServe(voters, ballot, isPreferred: false);

    /// <summary>
    /// The replica to which a leaving replica forwards a request; null at a replica that stays. A leaving replica takes
    /// no more objects. It hands over each of its own by forwarding the first request to a remaining replica, which
    /// takes the object because its owner is leaving. A replica outside the zones of the key's placement rule does the
    /// same. So does a stopping replica, but it forwards to <see cref="KeyVoters.Successor"/>.
    /// </summary>
    public ReplicaId? Successor(ObjectKey key)
    {
        var voters = router.VotersOf(key);
        if (!voters.ExcludesSelf && !router.Neighbours.IsStopping)
        {
            return null;
        }

        if (router.Neighbours.IsStopping && FixedOwnerOf(key) is { } fixedOwner)
        {
            return fixedOwner;
        }

        if (owners.Table[key].Ballot.Owner is var owner && !voters.IsGone(owner))
        {
            return owner;
        }

        return router.Neighbours.IsStopping ? voters.Successor : FallbackOwner(key, owners.Table[key].Ballot);
    }

    private ReplicaId? FallbackOwner(ObjectKey key, Ballot last) => router.VotersOf(key)
        .FallbackOwner(key, router.LiveHomeOf(key)?.Zone ?? (last.IsZero ? router.Self : last.Owner).Zone);

    /// <summary>
    /// The owner that the <see cref="PartitionMap"/> assigns, or the replica that has claimed the object for competing
    /// transactions. Null if owners are not fixed.
    /// </summary>
    public ReplicaId? FixedOwnerOf(ObjectKey key) => router.FixedOwners is not { } map
        ? null
        : router.Contended.ClaimantOf([key], router.Self) ?? map.Home(key, router.VotersOf(key).IsGone);

    public OwnerAnswer OwnerOf(ObjectKey key)
    {
        var ballot = owners.Table[key].Ballot;
        return new OwnerAnswer(FixedOwnerOf(key) ?? (ballot.IsZero ? null : ballot.Owner), ballot);
    }

    /// <summary>
    /// The replica that should get the object's open slots decided: the ballot's owner or a substitute.
    /// </summary>
    public ReplicaId Resolver(ObjectKey key, Ballot ballot) =>
        FixedOwnerOf(key)
        ?? (ballot.IsZero || router.VotersOf(key).IsGone(ballot.Owner)
            ? FallbackOwner(key, ballot) ?? router.Self
            : ballot.Owner);

    /// <summary>Forwards a request at the next flush, together with others for the same replica and gateway.</summary>
    public void Forward(ReplicaId to, OwnedRequest request)
    {
        router.Counts.PassedOn.Add(request.Batch.Count);
        router.Flusher.Queue();
        foreach (var forward in _forwards)
        {
            if (forward.Matches(to, request) && forward.HasRoomFor(request.Batch))
            {
                forward.Add(request);
                return;
            }
        }

        var added = new ForwardBatch(to, request.Asked, request.Hops, request.Mode);
        added.Add(request);
        _forwards.Add(added);
    }

    public void SendForwarded()
    {
        foreach (var forward in _forwards)
        {
            router.Tell(
                KernelRoles.Gateway,
                new PassOn(forward.To, forward.Asked, forward.Hops, BatchWriter.Join(forward.Batches))
                {
                    Mode = forward.Mode,
                    IsOnlyCopy = !forward.HasCopies,
                });
        }

        _forwards.Clear();
    }

    private sealed record ForwardBatch(ReplicaId To, ReplicaId Asked, byte Hops, ReadMode Mode)
    {
        public List<Batch> Batches { get; } = [];

        public long Bytes { get; private set; }

        public bool HasCopies { get; private set; }

        public bool Matches(ReplicaId to, OwnedRequest request) =>
            To == to && Asked == request.Asked && Hops == request.Hops && Mode == request.Mode;

        public bool HasRoomFor(Batch batch) => Bytes + batch.Payload.Length <= ObjectSplitter.MaxForwardedBytes;

        public void Add(OwnedRequest request)
        {
            Batches.Add(request.Batch);
            Bytes += request.Batch.Payload.Length;
            HasCopies |= request.MayBeCopy;
        }
    }
}
