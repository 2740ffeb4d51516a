using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The settings of WPaxos and its family, from the section <c>paxi</c>; each is described in <c>reference.conf</c>.
/// </summary>
public sealed record WPaxosOptions : ProtocolOptions
{
    private WPaxosOptions(Config paxi)
        : base(paxi)
    {
        Pipeline = Whole(paxi, "owners.pipeline", 1, 64);
        IsAdaptive = paxi.GetBoolean("steal.adaptive");
        IsThrifty = paxi.GetBoolean("thrifty");
        ZoneFaults = Whole(paxi, "grid.fz", 0, 63);
        NodeFaults = Whole(paxi, "grid.fn", -1, 63);
        HasRows = paxi.GetBoolean("grid.rows");
        Partition = paxi.GetString("partition") ?? "";

        // HOCON reads the word null as no value.
        Policy = string.IsNullOrEmpty(paxi.GetString("steal.policy"))
            ? "null"
            : Word(paxi, "steal.policy", [.. Policies.StealPolicies.All.Select(static policy => policy.Name)]);
        Threshold = Number(paxi, "steal.threshold", 0, 1e6);
        OwnerIdle = Span(paxi, "owners.idle", 1, 86_400_000);
        AnnounceDelay = Span(paxi, "owners.announce-delay", 1, 10_000);
        MaxOwners = Whole(paxi, "owners.max-active", 16, 1 << 22);
        ResultRetention = ResultExpiry.RetentionOf(paxi);
        Reclaims = paxi.GetBoolean("store.reclaim");
        ReclaimBytes = Size(paxi, "store.reclaim-bytes", 0, 1 << 30);
        ReclaimHistoryBytes = Size(paxi, "store.reclaim-history", 1, 1L << 40);
        LeaseDuration = paxi.GetTimeSpan("lease.duration");
        LeaseTerm = LeaseTerms.Of(LeaseDuration, Whole(paxi, "lease.max-drift", 0, 500_000));
    }

    /// <summary>The result of a write is kept for one to two times this long.</summary>
    internal TimeSpan ResultRetention { get; init; }

    /// <summary>Whether a round goes only to a quorum at first, instead of whole zones.</summary>
    internal bool IsThrifty { get; }

    /// <summary>Whether the replica takes part in sweeps of deleted keys.</summary>
    internal bool Reclaims { get; init; }

    /// <summary>What those keys must take before a sweep begins; 0 if that follows from the quota.</summary>
    internal long ReclaimBytes { get; init; }

    /// <summary>No sweep begins while the lists for absent voters take this much disk space.</summary>
    internal long ReclaimHistoryBytes { get; init; }

    /// <summary>How long others honor an owner's lease, on their own clocks; zero for no leases.</summary>
    internal TimeSpan LeaseDuration { get; }

    /// <summary>How long an owner relies on a lease, on its own clock.</summary>
    internal TimeSpan LeaseTerm { get; }

    /// <summary>The most slots of one object in flight at a time.</summary>
    public int Pipeline { get; init; }

    /// <summary>
    /// If false, a replica steals an object as soon as it gets a request for it, as in the original Paxi framework. If
    /// true, the owner decides by the policy which replica should have it.
    /// </summary>
    public bool IsAdaptive { get; init; }

    /// <summary>fz: whole zones that may fail.</summary>
    public int ZoneFaults { get; init; }

    /// <summary>fn: replicas of each other zone that may fail; -1 for a minority.</summary>
    public int NodeFaults { get; init; }

    /// <summary>Rows and columns instead of the flexible grid.</summary>
    public bool HasRows { get; init; }

    /// <summary>Who owns what in kpaxos: hash, or ranges.</summary>
    public string Partition { get; init; }

    /// <summary>One of <see cref="Policies.StealPolicies"/>.</summary>
    public string Policy { get; init; }

    /// <summary>The policy's threshold: consecutive requests, seconds, or alpha.</summary>
    public double Threshold { get; init; }

    /// <summary>An owner actor without work for this time is passivated.</summary>
    public TimeSpan OwnerIdle { get; init; }

    /// <summary>How long decisions are batched before they are announced to the members that have not voted.</summary>
    public TimeSpan AnnounceDelay { get; init; }

    /// <summary>
    /// The most owner actors at a time. Beyond it, those that have been idle longest are passivated early.
    /// </summary>
    public int MaxOwners { get; init; }

    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    public static WPaxosOptions Create(Config paxi) => new(paxi);

    internal bool HasLeasesIn(Epoch epoch) => epoch.HasPlacement && LeaseDuration > TimeSpan.Zero;
}
