using Akka.Configuration;
using Paxi.Actors.Rounds;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Abd;

/// <summary>The settings of ABD, from the sections <c>paxi</c> and <c>paxi.protocol.abd</c>.</summary>
internal sealed record AbdOptions : ProtocolOptions
{
    private AbdOptions(Config paxi)
        : base(paxi)
    {
        (Pipeline, Pace) = (Whole(paxi, "batch.pipeline", 1, 1024), Span(paxi, "batch.pace", 0, 60_000));
        ForgetInterval = AbdProtocol.OwnSettings.In(paxi).GetTimeSpan("forget-interval");
        if (ForgetInterval < TimeSpan.FromMilliseconds(10))
        {
            throw new ArgumentException($"paxi.protocol.abd.forget-interval = {Show(ForgetInterval)}; it must be at least 10 ms");
        }
    }

    /// <summary>The maximum number of rounds in flight, for each of the two phases.</summary>
    public int Pipeline { get; init; }

    /// <summary>The minimum time between rounds while others are in flight, unless a full batch waits.</summary>
    public TimeSpan Pace { get; init; }

    /// <summary>The minimum time between the steps that remove tombstones.</summary>
    public TimeSpan ForgetInterval { get; init; }

    /// <summary>The timeout of a round without a quorum. Its clients have tried another replica by then.</summary>
    public TimeSpan WaitTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public static AbdOptions Create(Config paxi) => new(paxi);

    /// <summary>Limits the keys of a query, so that its answer has room for them and the largest command.</summary>
    private const int MaxAskedBytes = 256 << 10;

    internal RoundQueue<T> CreateAskingQueue<T>() => new(Pipeline, Pace, MaxBatchCommands, Math.Min(MaxBatchBytes, MaxAskedBytes));

    internal RoundQueue<T> CreateStoringQueue<T>() => new(Pipeline, Pace, MaxBatchCommands, MaxBatchBytes);
}
