using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Who serves a request: an owner actor here, or another replica, to which it is passed on.</summary>
/// <param name="map">Who owns what, where that is fixed; null where it is stolen.</param>
internal sealed class Routes(RouterContext router, OwnerPool owners, PartitionMap? map)
{
    /// <summary>From the first message that shows a new owner to its first answer: phase 1, phase 2 of what it found, and a round for what it was asked.</summary>
    private const int FirstRoundTrips = 4;

    /// <summary>In election timeouts: by then a ballot has reached everybody who has not missed it.</summary>
    private const int StaleAfter = 4;

    private readonly List<Passing> _passing = [];

    /// <summary>Finds who serves the request.</summary>
    /// <param name="hasLost">This replica has just lost the object: then whoever won is to serve it.</param>
    public void Route(ObjectKey key, OwnedRequest request, bool hasLost)
    {
        var mayPass = request.Hops < GatewayActor.MaxHops;
        if (Home(key) is { } home)
        {
            if (mayPass && home != router.Self)
            {
                PassOn(home, request);
            }
            else if (mayPass && owners.Table[key].Ballot is var ballot && MayServe(ballot, isPreferred: false))
            {
                PassOn(ballot.Owner, request);
            }
            else
            {
                owners.Give(key, request, ServeMode.Steal);
            }

            return;
        }

        if (mayPass && Successor(key) is { } successor)
        {
            PassOn(successor, request);
            return;
        }

        var row = owners.Table[key];
        var active = owners.Table.Find(key);
        hasLost |= active is not null && router.Now < active.CalmUntil;
        if (mayPass && active?.MovingTo is { } to && router.Now < active.MovingUntil && !router.Neighbours.IsGone(to))
        {
            PassOn(to, request);
        }
        else if (row.IsOwned)
        {
            owners.Give(key, request, ServeMode.IfOwned);
        }
        else if (active is not { IsPreparing: true } && mayPass
            && MayServe(row.Ballot, hasLost || router.Options.IsAdaptive || request.IsExpiry || IsNew(row)))
        {
            PassOn(row.Ballot.Owner, request);
            CorrectRoute(key, row.Ballot.Owner, request);
        }
        else if (!mayPass && MayServe(row.Ballot, isPreferred: false))
        {
            // It has been everywhere, and taking the object would leave it without an owner.
            router.Counts.Dropped.Add(request.Batch.Count);
        }
        else
        {
            // Without quorums only an owner can serve it, and the acceptor may know one.
            var asksFirst = row.Ballot.IsZero && mayPass
                && (router.Options.IsAdaptive || request.IsExpiry || !router.Neighbours.HasQuorums);
            owners.Give(key, request, asksFirst ? ServeMode.IfUnknown : ServeMode.Steal);
        }
    }

    /// <summary>
    /// A replica that sends here what has long been another's has missed that ballot, and is told. Else it would take the detour for
    /// ever, also when the owner hears it and not this one.
    /// </summary>
    /// <param name="to">Whom the request is passed on to.</param>
    public void CorrectRoute(ObjectKey key, ReplicaId to, OwnedRequest request)
    {
        if (request.Hops > 0 && owners.Table[key] is var row && row.Ballot.Owner == to && request.Asked != to && request.Asked != router.Self
            && router.Now - row.SeenAt > StaleAfter * router.Options.ElectionTimeout && router.Quorums.IndexOf(request.Asked) >= 0)
        {
            router.Replica.Links.Send(request.Asked, new Reject(router.Self, key, row.Ballot, row.Ballot));
        }
    }

    /// <summary>Whether the owner has had no time yet to get something decided: who takes the object from it then gets as little done.</summary>
    /// <param name="objects">How many others it has to take first, one after the other.</param>
    public bool IsNew(OwnerRow row, int objects = 0) => router.Now - row.SeenAt < (FirstRoundTrips + objects) * router.Neighbours.EstimatedRoundTrip;

    /// <summary>
    /// Whether a request is better off with the replica that the ballot is of. That one may live although it is suspected, and while phase 1 has no quorum only an owner that
    /// stays one can commit: a higher ballot would take the object from it and give it to nobody.
    /// </summary>
    /// <param name="isPreferred">Whether it is also while this replica could take the object.</param>
    public bool MayServe(Ballot ballot, bool isPreferred) =>
        !ballot.IsZero && ballot.Owner != router.Self
        && (router.Neighbours.CanPrepare ? isPreferred && !router.Neighbours.IsGone(ballot.Owner) : router.Quorums.IndexOf(ballot.Owner) >= 0);

    /// <summary>
    /// A replica that leaves takes no object any more, and what it owned it hands over by passing on the first request to one that stays, who takes the object because its owner
    /// goes. What nobody asks for follows when it has left (<see cref="Inheritance"/>). Null at a replica that stays.
    /// </summary>
    public ReplicaId? Successor(ObjectKey key)
    {
        if (!router.Neighbours.IsLeaving)
        {
            return null;
        }

        if (owners.Table[key].Ballot.Owner is var owner && !router.Neighbours.IsGone(owner))
        {
            return owner;
        }

        return router.Neighbours.Heir(key);
    }

    /// <summary>Null where owners are not fixed.</summary>
    public ReplicaId? Home(ObjectKey key) => map?.Home(key, router.Neighbours.IsGone);

    public OwnerAnswer OwnerOf(ObjectKey key)
    {
        var ballot = owners.Table[key].Ballot;
        return new OwnerAnswer(Home(key) ?? (ballot.IsZero ? null : ballot.Owner), ballot);
    }

    /// <summary>Who is to bring what is open in the object to its end: its owner with that ballot, or a replica in his place.</summary>
    public ReplicaId Settler(ObjectKey key, Ballot ballot) =>
        Home(key) ?? (ballot.IsZero || router.Neighbours.IsGone(ballot.Owner) ? router.Neighbours.Heir(key) ?? router.Self : ballot.Owner);

    /// <summary>Collected until the end of the burst: what goes to the same replica for the same gateway goes together.</summary>
    public void PassOn(ReplicaId to, OwnedRequest request)
    {
        router.Counts.PassedOn.Add(request.Batch.Count);
        router.Flusher.Queue();
        foreach (var passing in _passing)
        {
            if (passing.To == to && passing.Asked == request.Asked && passing.Hops == request.Hops && passing.Bytes + request.Batch.Payload.Length <= ObjectSplitter.MaxPassedBytes)
            {
                passing.Add(request.Batch);
                return;
            }
        }

        var added = new Passing(to, request.Asked, request.Hops);
        added.Add(request.Batch);
        _passing.Add(added);
    }

    public void SendPassedOn()
    {
        foreach (var passing in _passing)
        {
            router.Tell(KernelRoles.Gateway, new PassOn(passing.To, passing.Asked, passing.Hops, BatchWriter.Join(passing.Batches)));
        }

        _passing.Clear();
    }

    private sealed record Passing(ReplicaId To, ReplicaId Asked, byte Hops)
    {
        public List<Batch> Batches { get; } = [];

        public long Bytes { get; private set; }

        public void Add(Batch batch)
        {
            Batches.Add(batch);
            Bytes += batch.Payload.Length;
        }
    }
}
