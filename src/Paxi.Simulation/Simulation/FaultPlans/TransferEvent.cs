using System.Globalization;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>How a leader is made to hand over.</summary>
internal enum TransferCause : byte
{
    /// <summary>A request names the successor.</summary>
    Request,

    /// <summary>The leader stops in an orderly way, and starts again.</summary>
    Stop,

    /// <summary>
    /// A request names the successor, and the former leader is cut off from the other replicas when that has won.
    /// Clients still reach it, and it must not answer from its stale state.
    /// </summary>
    RequestThenCut,

    /// <summary>A request names the successor, and what the leader sends to it soon afterwards is delayed.</summary>
    RequestThenClog,
}

/// <summary>Leadership is transferred again and again while the fault lasts.</summary>
/// <param name="Every">The time between two transfers.</param>
/// <param name="Away">How long a replica is down or cut off, or a link is clogged.</param>
internal sealed record TransferEvent(TimeSpan At, TimeSpan For, TransferCause Cause, TimeSpan Every, TimeSpan Away)
    : FaultEvent(At, For)
{
    private const int MaxEvents = 4;

    public override string Kind => FaultPlan.Transfers;

    protected override string What => string.Create(CultureInfo.InvariantCulture,
        $"every {Every.TotalMilliseconds:0} ms the leader ") + (Cause switch
        {
            TransferCause.Request => "transfers its leadership",
            TransferCause.Stop => $"hands over and stops for {AwayText}",
            TransferCause.RequestThenCut => $"transfers its leadership, and is then cut off for {AwayText}",
            _ => $"transfers its leadership over a link that clogs for {AwayText}",
        });

    private string AwayText => string.Create(CultureInfo.InvariantCulture, $"{Away.TotalMilliseconds:0} ms");

    /// <summary>The first event begins early, because the clients of a short run finish within a few seconds.</summary>
    public static IEnumerable<TransferEvent> Sample(SeededRandom random) =>
    [
        .. Enumerable.Range(0, 1 + random.Next(MaxEvents)).Select(index => new TransferEvent(
            TimeSpan.FromMilliseconds(random.Next(index == 0 ? 1_000 : (int)FaultPlan.Horizon.TotalMilliseconds)),
            TimeSpan.FromMilliseconds(2_000 + random.Next(6_000)),
            (TransferCause)random.Next((int)TransferCause.RequestThenClog + 1),
            TimeSpan.FromMilliseconds(50 + random.Next(950)),
            TimeSpan.FromMilliseconds(20 + random.Next(1_000)))),
    ];
}
