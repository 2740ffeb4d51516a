using System.Globalization;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>The steady state of the links and disks of a run.</summary>
internal sealed record Conditions
{
    /// <summary>How long a message takes.</summary>
    public required DelayDistribution Delay { get; init; }

    /// <inheritdoc cref="NetworkOptions.Bandwidth"/>
    public long? Bandwidth { get; init; }

    /// <summary>Probability that a message is lost.</summary>
    public double Loss { get; init; }

    /// <summary>Probability that a message arrives twice.</summary>
    public double Duplication { get; init; }

    /// <summary>The additional delay of the duplicate.</summary>
    public DelayDistribution DuplicationDelay { get; init; } = DelayDistribution.Constant(TimeSpan.Zero);

    /// <summary>Probability that a message takes an extra delay, and so is overtaken.</summary>
    public double Reordering { get; init; }

    /// <summary>The extra delay.</summary>
    public DelayDistribution ReorderingDelay { get; init; } = DelayDistribution.Constant(TimeSpan.Zero);

    /// <summary>How long a sync takes.</summary>
    public required DelayDistribution DiskDelay { get; init; }

    /// <summary>Whether what is ready on one machine runs in a random order instead of first in, first out.</summary>
    public bool ShufflesReadyWork { get; init; }

    /// <summary>Whether links have wide-area delays. Protocols must work over them with the default settings.</summary>
    public bool IsFar { get; init; }

    /// <inheritdoc cref="DiskOptions.SkipsEmptySyncs"/>
    internal bool SkipsEmptySyncs { get; init; }

    internal static TimeSpan MaxCalmDelay => TimeSpan.FromMilliseconds(0.6);

    internal static TimeSpan CalmSync => TimeSpan.FromMilliseconds(0.1);

    /// <summary>The links and disks of a good local network, without faults.</summary>
    public static Conditions Calm { get; } = new()
    {
        Delay = DelayDistribution.Uniform(TimeSpan.FromMilliseconds(0.2), MaxCalmDelay),
        DiskDelay = DelayDistribution.Constant(CalmSync),
    };

    /// <summary>These conditions without loss, duplication or reordering.</summary>
    public Conditions Reliable => this with { Loss = 0, Duplication = 0, Reordering = 0 };

    /// <summary>
    /// Conditions without faults in which messages and disks are fast compared with the timeouts. No protocol can
    /// guarantee progress without that (Dwork, Lynch, Stockmeyer: Consensus in the Presence of Partial Synchrony, JACM
    /// 1988). Wide-area links keep their delays, because the timeouts are chosen for them.
    /// </summary>
    public Conditions Healed => Near with { Delay = IsFar ? Delay : Calm.Delay, IsFar = IsFar };

    /// <summary>Conditions without faults, and with local delays even if the links were wide-area.</summary>
    internal Conditions Near => Calm with { ShufflesReadyWork = ShufflesReadyWork, SkipsEmptySyncs = SkipsEmptySyncs };

    internal NetworkOptions Network(bool serializes) => new()
    {
        Delay = Delay,
        Bandwidth = Bandwidth,
        Loss = Loss,
        Duplication = Duplication,
        DuplicationDelay = DuplicationDelay,
        Reordering = Reordering,
        ReorderingDelay = ReorderingDelay,
        Serializes = serializes,
    };

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"delay {Delay}, loss {Loss:0.###}{Rate("duplication", Duplication, DuplicationDelay)}"
        + $"{Rate("reordering", Reordering, ReorderingDelay)}, "
        + $"{(Bandwidth is { } bits ? FormattableString.Invariant($"{bits / 1e6:0.###} Mbit/s, ") : "")}"
        + $"sync {DiskDelay}{(ShufflesReadyWork ? ", shuffled" : "")}");

    private static string Rate(string name, double probability, DelayDistribution delay) => probability == 0
        ? ""
        : string.Create(CultureInfo.InvariantCulture, $", {name} {probability:0.###} by {delay}");
}
