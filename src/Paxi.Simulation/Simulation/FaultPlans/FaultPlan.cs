using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Paxi.TestKit.Simulation;

/// <summary>What a run emphasizes. It shapes the workload, the faults and the settings together.</summary>
internal enum RunFocus : byte
{
    None,

    /// <summary>
    /// Two of five operations are transactions of up to ten keys, and their coordinators crash between steps.
    /// </summary>
    Transactions,

    /// <summary>Replicas restart again and again, with little work between.</summary>
    Restarts,

    /// <summary>Some values have up to 1 MiB.</summary>
    LargeValues,
}

/// <summary>
/// Everything that a run varies besides its workload, generated from its seed: the links, the faults and the protocol's
/// settings.
/// </summary>
/// <param name="Conditions">Links and disks.</param>
/// <param name="Events">The faults, sorted by start time.</param>
/// <param name="Settings">HOCON, the content of a section <c>paxi</c>.</param>
internal sealed record FaultPlan(Conditions Conditions, ImmutableArray<FaultEvent> Events, string Settings)
{
    /// <summary>The family in which replicas join and leave.</summary>
    public const string Members = "members";

    /// <summary>
    /// The fault family that suspends a machine together with its clock. A run with this family does not use leader
    /// leases.
    /// </summary>
    public const string Suspensions = "suspend";

    /// <summary>The family in which a disk is lost with all that it held.</summary>
    public const string LostDisks = "lostdisk";

    /// <summary>
    /// The family of faults that never heal. The swarm includes it if each object has its own log, or if it is named:
    /// <c>--faults swarm,lasting</c>.
    /// </summary>
    public const string LastingFaults = "lasting";

    /// <summary>
    /// The family in which one change both adds and removes voters. In a run that has it, removed replicas exit. It is
    /// in the swarm when it is named: <c>--faults swarm,swap</c>.
    /// </summary>
    public const string Swaps = "swap";

    /// <summary>
    /// The family that damages stored records; in the swarm only when it is named: <c>--faults swarm,corrupt</c>.
    /// </summary>
    public const string Corruption = "corrupt";

    /// <summary>A replica starts on an old copy of its disk. It occurs only when named: <c>swarm,olddisk</c>.</summary>
    public const string OldDisks = "olddisk";

    /// <summary>
    /// A replica moves, and its original starts again. It occurs only when named: <c>swarm,dupdisk</c>.
    /// </summary>
    public const string DuplicateDisks = "dupdisk";

    /// <summary>The family of faults that last while clients keep working.</summary>
    internal const string Degraded = "degraded";

    /// <summary>The family in which some values have up to 1 MiB.</summary>
    internal const string LargeValues = "large";

    /// <summary>The family in which leaders transfer their leadership, or stop in an orderly way.</summary>
    internal const string Transfers = "transfer";

    /// <summary>The family in which keys have placement rules, and the rules change.</summary>
    internal const string Placements = "placement";

    /// <summary>The family in which owners are cut off again and again, while clients read under leases.</summary>
    internal const string Leases = "leases";

    /// <summary>Every family of faults that <c>--faults</c> may name.</summary>
    public static readonly ImmutableArray<string> Families =
    [
        "loss", "duplication", "reordering", "crash", "pause", Suspensions, "partition", "oneway", "clog", "slowdisk",
        "diskfail", LostDisks, "clock", Members, LastingFaults, Swaps, Corruption, OldDisks, DuplicateDisks,
        Degraded, LargeValues, Transfers, Placements, Leases,
    ];

    /// <summary>Faults start within this time. Then the run heals and must become quiescent.</summary>
    public static readonly TimeSpan Horizon = TimeSpan.FromSeconds(12);

    /// <summary>A run without faults, on a local network and with the default settings.</summary>
    public static FaultPlan Calm { get; } = new(Conditions.Calm, [], "");

    /// <summary>The permanent fault, or null if everything heals.</summary>
    public LastingFault? Lasting { get; init; }

    /// <summary>The fault of the degraded phase, or null if the run has no such phase.</summary>
    internal Degradation? Degradation { get; init; }

    /// <summary>Whether clients read in the mode <c>leader</c>, also at the previous owners of keys.</summary>
    internal bool StressesLeases { get; init; }

    /// <summary>Whether clients contend for locks, and import earlier records of them, in any workload.</summary>
    internal bool UsesLocks { get; init; }

    /// <summary>Whether clients use the times to live, revisions and watches of single keys, in any workload.</summary>
    internal bool UsesKeyLeases { get; init; }

    /// <summary>Whether clients keep creating keys under prefixes, so that replicas acquire ranges.</summary>
    internal bool CreatesKeys { get; init; }

    /// <summary>The zone that is lost and removed at the end of the run, or null.</summary>
    internal ushort? LostZone { get; init; }

    /// <summary>What the run emphasizes.</summary>
    public RunFocus Focus { get; init; }

    /// <summary>The number of replicas in each zone. Empty if the run's options determine them.</summary>
    public ImmutableArray<int> ZoneSizes { get; init; } = [];

    /// <summary>Whether the plan adds replicas that are not voters at first.</summary>
    public bool HasSpares =>
        HasSwap || Events.Any(static fault => fault is MembersEvent { Change: MembersChange.ZoneJoins });

    /// <summary>Whether the first voters may all be gone by the end.</summary>
    internal bool HasSwap => Events.Any(static fault => fault.Kind == Swaps);

    /// <summary>The families that this plan uses.</summary>
    public IReadOnlyList<string> Used => [.. Families.Where(Uses)];

    /// <summary>All randomly generated options, one per line.</summary>
    public string Banner()
    {
        var text = new StringBuilder();
        if (!ZoneSizes.IsEmpty)
        {
            text.Append("zones: of ").AppendJoin(", ", ZoneSizes).Append(" replicas\n");
        }

        text.Append("links: ").Append(Conditions).Append('\n');
        if (Settings.Length > 0)
        {
            text.Append("settings: ").AppendJoin("; ", Settings.Split('\n', StringSplitOptions.RemoveEmptyEntries))
                .Append('\n');
        }

        for (var index = 0; index < Events.Length; index++)
        {
            text.Append(CultureInfo.InvariantCulture, $"fault {index}: {Events[index]}\n");
        }

        if (Lasting is not null)
        {
            text.Append("to the end: ").Append(Lasting).Append('\n');
        }

        if (Degradation is not null)
        {
            text.Append("degraded: ").Append(Degradation).Append('\n');
        }

        text.Append(UsesLocks ? "more clients: locks and imports\n" : "");
        text.Append(UsesKeyLeases ? "more clients: times to live, revisions and watches\n" : "");
        text.Append(CreatesKeys ? "more clients: new keys under prefixes\n" : "");
        text.Append(LostZone is { } zone ? FormattableString.Invariant($"lost at the end: zone {zone}\n") : "");
        return text.ToString();
    }

    private bool Uses(string family) => family switch
    {
        "loss" when Conditions.Loss > 0 => true,
        "duplication" => Conditions.Duplication > 0,
        "reordering" => Conditions.Reordering > 0,
        LastingFaults => Lasting is not null,
        Degraded => Degradation is not null,
        Leases => StressesLeases,
        _ => Events.Any(fault => fault.Kind == family),
    };
}
