using Akka.Configuration;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Chain;

/// <summary>The settings of the chain: those that all protocols have, and its own.</summary>
internal sealed record ChainOptions : ProtocolOptions
{
    /// <summary>The section <c>paxi.protocol.chain</c>.</summary>
    public static readonly ProtocolSettings Own = new("chain", """
        # Every replica answers reads, and asks the tail when it has a write of the key that may not be decided (CRAQ). Off: the tail alone answers them.
        craq = off
        # A replica that most others have not heard for this time is left out of the chain. At least 100 ms.
        leave-out-after = 2s
        """)
    {
        Agreed = ["craq", "leave-out-after"],
        Sampled = [new("craq", ["on", "off"]), new("leave-out-after", ["300ms", "1s", "3s"])],
    };

    private ChainOptions(Config paxi)
        : base(paxi)
    {
        Pipeline = Whole(paxi, "batch.pipeline", 1, 1024);
        Pace = Span(paxi, "batch.pace", 0, 60_000);
        HasLeases = Span(paxi, "lease.duration", 0, 600_000) > TimeSpan.Zero;
        IsCraq = Own.In(paxi).GetBoolean("craq");
        LeavesOutAfter = ReadSilence(paxi);
        Log = LogOptions.Create(paxi, ChainProtocol.Log);
    }

    /// <summary>The maximum number of slots in flight.</summary>
    public int Pipeline { get; init; }

    /// <summary>The minimum time between slots while others are in flight, unless a full batch waits.</summary>
    public TimeSpan Pace { get; init; }

    /// <summary>Whether leases are enabled, with which a replica answers reads locally.</summary>
    public bool HasLeases { get; init; }

    /// <summary>Whether every replica answers reads, and not the tail alone.</summary>
    public bool IsCraq { get; init; }

    /// <summary>The timeout after which a silent replica is removed from the chain.</summary>
    public TimeSpan LeavesOutAfter { get; init; }

    /// <summary>The timeout of a read. The read is then dropped, and its client retries.</summary>
    public TimeSpan ReadTimeout => 4 * ElectionTimeout;

    internal LogOptions Log { get; }

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public static ChainOptions Create(Config paxi) => new(paxi);

    /// <summary>Reads the setting <c>leave-out-after</c>.</summary>
    /// <exception cref="ArgumentException">The value is out of range.</exception>
    internal static TimeSpan ReadSilence(Config paxi)
    {
        const int MinMilliseconds = 100;
        var silence = Own.In(paxi).GetTimeSpan("leave-out-after", allowInfinite: false);
        return silence.TotalMilliseconds >= MinMilliseconds ? silence
            : throw new ArgumentException($"paxi.{Own.PathOf("leave-out-after")} = {Show(silence)}; it must be at least {MinMilliseconds} ms");
    }
}
