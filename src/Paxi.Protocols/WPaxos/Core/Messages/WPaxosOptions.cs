using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.WPaxos;

/// <summary>The settings of WPaxos, M2Paxos and KPaxos. <c>reference.conf</c> describes each of them.</summary>
internal sealed record WPaxosOptions : ProtocolOptions
{
    private WPaxosOptions(Config paxi)
        : base(paxi)
    {
        Pipeline = Whole(paxi, "owners.pipeline", 1, 64);
        IsAdaptive = paxi.GetBoolean("steal.adaptive");
        IsThrifty = paxi.GetBoolean("thrifty");
        ZoneFaults = paxi.GetString("grid.fz") == "auto" ? 0 : Whole(paxi, "grid.fz", 0, 63);
        NodeFaults = Whole(paxi, "grid.fn", -1, 63);
        HasRows = paxi.GetBoolean("grid.rows");
        Partition = paxi.GetString("partition") ?? "";
        Policy = StealPolicies.ReadName(paxi, "steal.");
        Threshold = Number(paxi, "steal.threshold", 0, 1e6);
        Homes = HomeZones.Read(paxi);
        ReadsUnderLeases = paxi.GetString("read") == "leader";
        OwnerIdle = Span(paxi, "owners.idle", 1, 86_400_000);
        AnnounceDelay = Span(paxi, "owners.announce-delay", 1, 10_000);
        MaxOwners = Whole(paxi, "owners.max-active", 16, 1 << 22);
        ResultRetention = ResultExpiry.RetentionOf(paxi);
        SessionsPerKey = Whole(paxi, "sessions.per-key", 0, 1024);
        RetireBytes = Size(paxi, "sessions.retire-bytes", 0, 1 << 30);
        Reclaims = paxi.GetBoolean("store.reclaim");
        ReclaimBytes = Size(paxi, "store.reclaim-bytes", 0, 1 << 30);
        ReclaimHistoryBytes = Size(paxi, "store.reclaim-history", 1, 1L << 40);
        LeaseDuration = paxi.GetTimeSpan("lease.duration");
        LeaseTerm = LeaseTerms.Of(LeaseDuration, Whole(paxi, "lease.max-drift", 0, 500_000));
    }

    /// <summary>The result of a write is kept for one to two times this long.</summary>
    internal TimeSpan ResultRetention { get; init; }

    /// <summary>The zones that should own the keys with certain prefixes.</summary>
    internal HomeZones Homes { get; }

    /// <summary>Whether the default read mode is <c>leader</c>.</summary>
    internal bool ReadsUnderLeases { get; }

    /// <summary>A key with this many sessions forgets the idle ones; 0 if keys never do.</summary>
    internal int SessionsPerKey { get; }

    /// <summary>The space that idle sessions must take in keys before a sweep retires them.</summary>
    internal long RetireBytes { get; }

    /// <summary>Whether a round goes only to a quorum at first, instead of whole zones.</summary>
    internal bool IsThrifty { get; }

    /// <summary>Whether an epoch must never get a placement, because that would replace the quorums.</summary>
    internal bool HasOwnQuorums { get; init; }

    /// <summary>A variant's steal policy, which replaces <see cref="Policy"/>; null if it has none.</summary>
    internal Func<IStealPolicy>? OwnPolicy { get; init; }

    /// <summary>Whether the replica takes part in sweeps of deleted keys.</summary>
    internal bool Reclaims { get; init; }

    /// <summary>The size of the deleted keys at which a sweep begins; 0 to derive it from the quota.</summary>
    internal long ReclaimBytes { get; init; }

    /// <summary>No sweep begins while the lists for absent voters take this much disk space.</summary>
    internal long ReclaimHistoryBytes { get; init; }

    /// <summary>How long others honor an owner's lease, on their own clocks; zero for no leases.</summary>
    internal TimeSpan LeaseDuration { get; }

    /// <summary>How long an owner relies on a lease, on its own clock.</summary>
    internal TimeSpan LeaseTerm { get; }

    /// <summary>The pipeline depth: the maximum number of slots of one object in flight.</summary>
    public int Pipeline { get; init; }

    /// <summary>
    /// If false, a replica steals an object as soon as it gets a request for it, as in the original Paxi framework. If
    /// true, the owner decides by the policy which replica should have it.
    /// </summary>
    public bool IsAdaptive { get; init; }

    /// <summary>The number of entire zones that may fail, which the paper calls fz.</summary>
    /// <remarks>It applies to an epoch without a placement, where <c>auto</c> means 0.</remarks>
    public int ZoneFaults { get; init; }

    /// <summary>The number of replicas that may fail in each other zone (fn); -1 for a minority.</summary>
    public int NodeFaults { get; init; }

    /// <summary>Whether phase 1 needs one replica of every zone, and phase 2 all replicas of one zone.</summary>
    public bool HasRows { get; init; }

    /// <summary>The partitioning of <c>kpaxos</c>: <c>hash</c>, or key ranges such as <c>1:,2:h,3:q</c>.</summary>
    public string Partition { get; init; }

    /// <summary>The name of the steal policy, from <see cref="StealPolicies"/>.</summary>
    public string Policy { get; init; }

    /// <summary>The policy's threshold: consecutive requests, seconds, or alpha.</summary>
    public double Threshold { get; init; }

    /// <summary>The idle timeout, after which an owner actor is passivated.</summary>
    public TimeSpan OwnerIdle { get; init; }

    /// <summary>How long decisions are batched before they are announced to the members that have not voted.</summary>
    public TimeSpan AnnounceDelay { get; init; }

    /// <summary>How long an announcement may take from the decision to a replica.</summary>
    internal TimeSpan AnnouncementTransit => AnnounceDelay + HeartbeatInterval + ElectionTimeout;

    /// <summary>The maximum number of owner actors. Beyond it, the least recently used are passivated early.</summary>
    public int MaxOwners { get; init; }

    /// <summary>Whether the feature level allows replicas that drop a receipt only when a slot says so.</summary>
    internal bool NeedsCleanupSlots { get; init; }

    /// <summary>Reads the settings from the section <c>paxi</c>.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    public static WPaxosOptions Create(Config paxi) => new(paxi);

    internal bool HasLeasesIn(ReplicaContext context) => context.AllowsOwnerLeases && LeaseDuration > TimeSpan.Zero;
}
