using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// One fault of a plan: it begins at <paramref name="At"/> and ends by itself after <paramref name="For"/>, both in
/// virtual time.
/// </summary>
internal abstract record FaultEvent(TimeSpan At, TimeSpan For)
{
    /// <summary>The family, as in <c>--faults crash,partition</c>.</summary>
    public abstract string Kind { get; }

    protected abstract string What { get; }

    public sealed override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture, $"{At.TotalMilliseconds:0} ms for {For.TotalMilliseconds:0} ms: {What}");

    /// <summary>Describes the step that triggers a fault; empty if it starts immediately.</summary>
    protected static string When(Moment moment) => moment switch
    {
        Moment.AtOnce => "",
        Moment.Promise => " after its next promise",
        Moment.Vote => " after its next vote",
        Moment.Lead => " when it has won phase 1",
        Moment.Decide => " when it next decides",
        Moment.Execute => " when it next executes",
        Moment.Held => " when a transaction is proposed and not yet committed",
        Moment.Committed => " when a transaction is committed",
        Moment.Released => " when a transaction has taken effect in a further object",
        _ => " when it has taken in a snapshot",
    };

    protected static string Show(ImmutableArray<ReplicaId> replicas) => $"{{{string.Join(' ', replicas)}}}";
}

/// <summary>The replica's process dies, losing what was not synced, and starts again from its disk.</summary>
/// <param name="Target">The replica that crashes.</param>
/// <param name="TearsLastWrite">Whether the disk keeps part of the pending write. Recovery must detect it.</param>
/// <param name="After">The step after which it dies.</param>
internal sealed record CrashEvent(TimeSpan At, TimeSpan For, FaultTarget Target, bool TearsLastWrite, Moment After)
    : FaultEvent(At, For)
{
    public override string Kind => "crash";

    protected override string What =>
        $"{Target} crashes{When(After)}{(TearsLastWrite ? " and tears its last write" : "")}";
}

/// <summary>Several replicas, or all, die at the same instant: a power cut.</summary>
/// <param name="Stagger">They start again one after another, this much apart.</param>
internal sealed record PowerCutEvent(TimeSpan At, TimeSpan For, ImmutableArray<ReplicaId> Replicas, TimeSpan Stagger)
    : FaultEvent(At, For)
{
    public override string Kind => "crash";

    protected override string What => string.Create(CultureInfo.InvariantCulture,
        $"{Show(Replicas)} lose power and come back {Stagger.TotalMilliseconds:0} ms apart");
}

/// <summary>Repeated rolling restarts, with little work between them.</summary>
/// <param name="Every">The time between one replica's stop and the next one's.</param>
/// <param name="Away">How long each is down.</param>
internal sealed record RestartsEvent(TimeSpan At, TimeSpan For, TimeSpan Every, TimeSpan Away) : FaultEvent(At, For)
{
    public override string Kind => "crash";

    protected override string What => string.Create(CultureInfo.InvariantCulture,
        $"every {Every.TotalMilliseconds:0} ms the next replica restarts, which takes {Away.TotalMilliseconds:0} ms");
}

/// <summary>
/// The replica pauses, as in a long garbage collection or a stopped process, and then continues. Its clock keeps
/// running.
/// </summary>
internal sealed record PauseEvent(TimeSpan At, TimeSpan For, FaultTarget Target, Moment After) : FaultEvent(At, For)
{
    public override string Kind => "pause";

    protected override string What => $"{Target} pauses{When(After)}";
}

/// <summary>
/// The replica's machine and its clock both stop, as when a hypervisor pauses or migrates it, so the replica does not
/// know that time has passed. No lease is safe under this fault.
/// </summary>
internal sealed record SuspendEvent(TimeSpan At, TimeSpan For, FaultTarget Target, Moment After) : FaultEvent(At, For)
{
    public override string Kind => FaultPlan.Suspensions;

    protected override string What => $"{Target} is suspended{When(After)}, and its clock stands still";
}

/// <summary>Which way a cut goes.</summary>
internal enum CutDirection : byte
{
    Both,

    /// <summary>The first side's messages are lost, but it still receives.</summary>
    Out,

    /// <summary>The first side receives nothing, but its messages arrive.</summary>
    In,
}

/// <summary>A network partition between two sides, in one direction or both.</summary>
/// <param name="Side">The first side.</param>
/// <param name="Others">The second side. Replicas on neither side are not affected.</param>
internal sealed record PartitionEvent(
    TimeSpan At, TimeSpan For, ImmutableArray<ReplicaId> Side, ImmutableArray<ReplicaId> Others, CutDirection Direction)
    : FaultEvent(At, For)
{
    public override string Kind => Direction == CutDirection.Both ? "partition" : "oneway";

    protected override string What => $"{Show(Side)} {Arrow(Direction)} {Show(Others)}";

    internal static string Arrow(CutDirection direction) => direction switch
    {
        CutDirection.Both => "-/-",
        CutDirection.Out => "-/->",
        _ => "<-/-",
    };
}

/// <summary>The leader and a few others are cut off from the rest.</summary>
/// <param name="Companions">On the leader's side, besides the leader.</param>
internal sealed record LeaderPartitionEvent(
    TimeSpan At, TimeSpan For, ImmutableArray<ReplicaId> Companions, CutDirection Direction) : FaultEvent(At, For)
{
    public override string Kind => Direction == CutDirection.Both ? "partition" : "oneway";

    protected override string What =>
        $"the leader{(Companions.IsEmpty ? "" : $" with {Show(Companions)}")} "
        + $"{PartitionEvent.Arrow(Direction)} everyone else";
}

/// <summary>
/// Competing proposers depose the leader. Some replicas are cut off from the leader, so they start an election if there
/// are enough of them, while the others still hear it. Once one of them has won, the leader is cut off from all
/// replicas and does not learn of it. Clients still reach it, and it must not answer from its stale state for longer
/// than it may.
/// </summary>
/// <param name="Rivals">
/// The replicas that are cut off from the leader. The leader itself is ignored if it is listed.
/// </param>
/// <param name="Restart">
/// Whether the replicas that hear the leader restart together repeatedly. What they granted to the leader must survive
/// this, although the competitors ask for their votes.
/// </param>
internal sealed record RivalEvent(TimeSpan At, TimeSpan For, ImmutableArray<ReplicaId> Rivals, bool Restart)
    : FaultEvent(At, For)
{
    public override string Kind => "partition";

    protected override string What =>
        $"{Show(Rivals)} and the leader do not hear each other"
        + $"{(Restart ? ", the others restart again and again" : "")}, "
        + "and when one of them wins, the leader hears nobody";
}

/// <summary>The links to and from a replica lose many of their messages.</summary>
/// <param name="Loss">The probability that a message is lost.</param>
internal sealed record FlakyEvent(TimeSpan At, TimeSpan For, FaultTarget Target, double Loss) : FaultEvent(At, For)
{
    public override string Kind => "loss";

    protected override string What =>
        string.Create(CultureInfo.InvariantCulture, $"links to and from {Target} lose {Loss:0.##} of their messages");
}

/// <summary>
/// Leaves gaps in the log by losing some of the leader's accept messages to all but a few replicas. Between two votes
/// of its own acceptor, either all of its messages arrive or none, so some slots are voted for everywhere and others
/// nowhere. The leader crashes or is cut off before it retransmits, and its successor finds the gaps. This repeats with
/// each new leader while the fault lasts.
/// </summary>
/// <param name="Flicker">How long one leader's accepts are lost.</param>
/// <param name="Loss">The probability that an accept message is lost.</param>
/// <param name="Away">How long that leader is dead or cut off then.</param>
/// <param name="Spared">Replicas that hear everything.</param>
/// <param name="Crashes">True if the leader crashes, and false if it is cut off.</param>
internal sealed record GapsEvent(
    TimeSpan At, TimeSpan For, TimeSpan Flicker, double Loss, TimeSpan Away, ImmutableArray<ReplicaId> Spared,
    bool Crashes) : FaultEvent(At, For)
{
    public override string Kind => Crashes ? "crash" : "partition";

    protected override string What => string.Create(
        CultureInfo.InvariantCulture,
        $"each leader's accepts{(Spared.IsEmpty ? "" : $", but those to {Show(Spared)},")} are lost with probability "
        + $"{Loss:0.##} for {Flicker.TotalMilliseconds:0} ms, "
        + $"then it {(Crashes ? "dies" : "hears nobody and is not heard")} for {Away.TotalMilliseconds:0} ms");
}

/// <summary>The link holds its messages back and lets them go when the fault ends.</summary>
internal sealed record ClogEvent(TimeSpan At, TimeSpan For, FaultTarget From, FaultTarget To) : FaultEvent(At, For)
{
    public override string Kind => "clog";

    protected override string What => $"the link {From} -> {To} is clogged";
}

/// <summary>The replica's disk takes this much longer for each sync.</summary>
internal sealed record SlowDiskEvent(TimeSpan At, TimeSpan For, FaultTarget Target, TimeSpan Delay)
    : FaultEvent(At, For)
{
    public override string Kind => "slowdisk";

    protected override string What =>
        string.Create(
            CultureInfo.InvariantCulture, $"the disk of {Target} is slower by {Delay.TotalMilliseconds:0} ms");
}

/// <summary>
/// The replica's disk fails every write; the replica stops answering, and is started again on the same disk when the
/// fault ends.
/// </summary>
internal sealed record DiskFailureEvent(TimeSpan At, TimeSpan For, FaultTarget Target) : FaultEvent(At, For)
{
    public override string Kind => "diskfail";

    protected override string What => $"the disk of {Target} fails";
}

/// <summary>
/// The replica's machine is lost with all its data, and a machine with an empty disk starts under its ID. It must
/// answer nothing until it is replaced by the documented procedure. Only one disk is lost at a time, and only if the
/// quorums can tolerate it.
/// </summary>
/// <param name="Target">The replica that loses its disk.</param>
/// <param name="IsNoticed">
/// True if it is replaced at once. Otherwise the empty replica first runs for the same duration as if nothing had
/// happened.
/// </param>
internal sealed record LostDiskEvent(TimeSpan At, TimeSpan For, FaultTarget Target, bool IsNoticed)
    : FaultEvent(At, For)
{
    public override string Kind => FaultPlan.LostDisks;

    protected override string What => $"{Target} loses its disk{(IsNoticed ? "" : ", and nobody notices at first")}";
}

/// <summary>
/// A record on the replica's disk no longer matches its checksum: a part of its snapshot, or a decided entry. The fault
/// waits until there is such a record that other replicas have too. All such faults of a run affect the same replica.
/// </summary>
/// <param name="Target">The replica to damage, unless an earlier fault has already chosen one.</param>
/// <param name="InSnapshot">True for a part of the snapshot, false for an entry of the log.</param>
/// <param name="Restarts">The replica crashes at once, so its memory cannot repair the record.</param>
internal sealed record CorruptionEvent(TimeSpan At, TimeSpan For, FaultTarget Target, bool InSnapshot, bool Restarts)
    : FaultEvent(At, For)
{
    public override string Kind => FaultPlan.Corruption;

    protected override string What =>
        $"{(InSnapshot ? "the snapshot" : "a decided entry")} of {Target} is corrupted"
        + (Restarts ? ", and it crashes" : "");
}

/// <summary>
/// A replica's disk is copied. Once every other replica has stored a later state of it, the replica starts on the copy.
/// It must not vote there, and must stop; then it gets its real disk back.
/// </summary>
/// <param name="For">How long the replica is down for each change of disks.</param>
/// <param name="Moves">The replica moves to another address with its disk, and the copy is the one left behind.</param>
internal sealed record DiskCopyEvent(TimeSpan At, TimeSpan For, FaultTarget Target, bool Moves) : FaultEvent(At, For)
{
    public override string Kind => Moves ? FaultPlan.DuplicateDisks : FaultPlan.OldDisks;

    protected override string What => Moves
        ? $"{Target} moves with a copy of its disk, and the original starts again later"
        : $"the disk of {Target} is copied, and the copy is put back later";
}

/// <summary>The replica's clock jumps and drifts. The drift ends when the fault ends.</summary>
internal sealed record ClockEvent(
    TimeSpan At, TimeSpan For, FaultTarget Target, long DriftPartsPerMillion, TimeSpan Step)
    : FaultEvent(At, For)
{
    public override string Kind => "clock";

    protected override string What => string.Create(CultureInfo.InvariantCulture,
        $"the clock of {Target} drifts by {DriftPartsPerMillion} ppm and steps by {Step.TotalMilliseconds:0} ms");
}

/// <summary>How the members change.</summary>
internal enum MembersChange : byte
{
    /// <summary>A zone of spare replicas starts, catches up, and joins the voters.</summary>
    ZoneJoins,

    ZoneLeaves,

    ReplicaLeaves,

    /// <summary>A replica dies, and is removed while it is down.</summary>
    RemoveCrashed,

    /// <summary>A replica crashes, and the voters remove it automatically (<c>epochs.remove-unreachable</c>).</summary>
    Dies,

    /// <summary>A running replica is cut off from all others, and the voters remove it automatically.</summary>
    IsCutOff,

    /// <summary>One change removes a replica and adds a new one.</summary>
    ReplicaIsSwapped,

    /// <summary>One change removes a zone and adds a new one.</summary>
    ZoneIsSwapped,
}

/// <summary>
/// A membership change in which replicas join or leave. A change that is refused, because another is in progress or the
/// quorums would be invalid, is retried for a while.
/// </summary>
/// <param name="For">How long the change is retried, and how long a removed replica is down or cut off.</param>
/// <param name="Replica">The replica that leaves, or whose zone leaves. Ignored when a zone joins.</param>
/// <param name="Returns">Whether the removed replicas are added again when the duration has passed.</param>
internal sealed record MembersEvent(TimeSpan At, TimeSpan For, MembersChange Change, ReplicaId Replica, bool Returns)
    : FaultEvent(At, For)
{
    public override string Kind =>
        Change is MembersChange.ReplicaIsSwapped or MembersChange.ZoneIsSwapped ? FaultPlan.Swaps : FaultPlan.Members;

    protected override string What => (Change switch
    {
        MembersChange.ZoneJoins => "a zone joins",
        MembersChange.ZoneLeaves => $"zone {Replica.Zone} leaves",
        MembersChange.ReplicaLeaves => $"{Replica} leaves",
        MembersChange.RemoveCrashed => $"{Replica} crashes and is removed",
        MembersChange.ReplicaIsSwapped => $"a new replica takes the place of {Replica}",
        MembersChange.ZoneIsSwapped => $"a new zone takes the place of zone {Replica.Zone}",
        MembersChange.Dies => $"{Replica} crashes for the voters to remove it",
        _ => $"{Replica} is cut off for the voters to remove it",
    }) + (Returns ? " and comes back" : "");
}
