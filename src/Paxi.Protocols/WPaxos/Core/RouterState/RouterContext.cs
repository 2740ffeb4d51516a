using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>The state and services that the components of a <see cref="RouterActor"/> share.</summary>
internal sealed class RouterContext
{
    private const int MaxDroppedPerReport = 1024;

    private readonly List<Batch> _dropped = [];
    private readonly ITimeProvider _clock;
    private readonly IWithTimers _timers;
    private readonly KeyQuorums _keys;

    public RouterContext(
        ReplicaContext replica, WPaxosOptions options, PartitionMap? fixedOwners, IActorContext actor,
        IWithTimers timers)
    {
        Replica = replica;
        Options = options;
        FixedOwners = fixedOwners;
        Actor = actor.Self;
        _clock = actor.System.Clock();
        _timers = timers;
        _keys = replica.KeyQuorums;
        Neighbours = new Neighbours(replica.Self, _keys, options.ElectionTimeout, options.IsThrifty);
        Contended = new ContendedObjects(this);
        Ranges = new HeldRanges(replica);
        Probe = new DistanceProbe(this);
        Flusher = new Flusher(timers, Actor);
        Counts = new RouterCounts(replica.Self);
        Random = replica.Random(WPaxosRoles.Owners);
        Start = unchecked((ulong)Random.NextInt64());
    }

    public ReplicaContext Replica { get; }

    public WPaxosOptions Options { get; }

    /// <summary>Null unless each object has a fixed owner, so that none is stolen.</summary>
    public PartitionMap? FixedOwners { get; }

    public IActorRef Actor { get; }

    public Neighbours Neighbours { get; }

    public ContendedObjects Contended { get; }

    public HeldRanges Ranges { get; }

    public DistanceProbe Probe { get; }

    public RouterCounts Counts { get; }

    public Random Random { get; }

    /// <summary>The incarnation ID, which is chosen at random whenever the roles start.</summary>
    public ulong Start { get; }

    public Flusher Flusher { get; }

    /// <summary>The number of the last round. Leases refer to it, so it passes to the next epoch with them.</summary>
    public long LastRound { get; set; }

    public ReplicaId Self => Replica.Self;

    /// <summary>The members and their indexes. To count votes, use the quorums of <see cref="VotersOf"/>.</summary>
    public QuorumSystem Quorums => Replica.Quorums;

    public TimeSpan Now => _clock.MonotonicClock;

    public ITimerScheduler Timers => _timers.Timers;

    /// <summary>Rounds of votes and of reads are numbered together.</summary>
    public long NextRound() => ++LastRound;

    public KeyVoters VotersOf(ObjectKey key) => Neighbours.Groups[_keys.Of(key).Index];

    /// <summary>A replica of the object's home zone that can take it; null if there is none, or no home.</summary>
    public ReplicaId? LiveHomeOf(ObjectKey key) =>
        Options.Homes.ZoneOf(key.Span) is { } zone ? VotersOf(key).HeirIn(zone) : null;

    /// <summary>The live replica of this zone, perhaps this one, that has a range with the key; null if none.</summary>
    public ReplicaId? NearHolderOf(ObjectKey key) => Ranges.RangeOf(key)?.Ballot.Owner is { } holder
        && VotersOf(key) is var voters && voters.IsNear(holder) && !voters.IsGone(holder) ? holder : null;

    public void Tell(string role, object message) => Replica.Role(role).Tell(message, Actor);

    /// <summary>Gives up on a request, and has its client told to send it again.</summary>
    public void Drop(OwnedRequest request)
    {
        Counts.Dropped.Add(request.Batch.Count);
        _dropped.Add(request.Batch);
        if (_dropped.Count == MaxDroppedPerReport)
        {
            ReportDropped();
        }

        Flusher.Queue();
    }

    /// <summary>Call this in each flush. An overloaded replica cannot afford a message for each request.</summary>
    public void ReportDropped()
    {
        if (_dropped.Count > 0)
        {
            Tell(KernelRoles.Gateway, new CommandsDropped([.. _dropped]));
            _dropped.Clear();
        }
    }

    public void Send(VoteSet members, IWireMessage message)
    {
        foreach (var member in members)
        {
            Replica.Links.Send(Replica.Members[member], message);
        }
    }

    /// <summary>Counts the message as refused if its sender is not a member.</summary>
    public bool IsFromMember(ReplicaId from)
    {
        var isMember = Quorums.IndexOf(from) >= 0;
        Counts.Refused += isMember ? 0 : 1;
        return isMember;
    }
}
