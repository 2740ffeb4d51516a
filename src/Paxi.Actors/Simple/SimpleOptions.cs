using Akka.Configuration;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Actors.Simple;

/// <summary>The settings of the section <c>paxi</c> that apply to every <see cref="SimpleReplica"/>.</summary>
internal sealed class SimpleOptions
{
    /// <summary>The name of the replica's actor, and of its section in the status.</summary>
    public const string Role = "protocol";

    public static readonly LogRoles LogRoles =
        new(Keeper: Role, Proposer: Role) { KeeperDropsDamaged = true, KeeperReplaysLog = true };

    private readonly int _maxCommands;
    private readonly long _maxBytes;
    private readonly TimeSpan _maxWait;

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public SimpleOptions(Config paxi)
    {
        _maxCommands = Whole(paxi, "batch.max-commands", 1, 1 << 20);
        _maxBytes = Size(paxi, "batch.max-bytes", 1, 1 << 20);
        _maxWait = Span(paxi, "batch.max-wait", 1, 600_000);
        MaxWaiting = Whole(paxi, "batch.max-waiting", 1, 1 << 24);
        Pipeline = Whole(paxi, "batch.pipeline", 1, 1024);
        Pace = Span(paxi, "batch.pace", 0, 60_000);
        HeartbeatInterval = Span(paxi, "heartbeat-interval", 1, 60_000);
        ElectionTimeout = Span(paxi, "election-timeout", 2, 600_000);
        Log = LogOptions.Create(paxi, LogRoles);
        if (ElectionTimeout < 2 * HeartbeatInterval)
        {
            throw new ArgumentException($"paxi.election-timeout = {paxi.GetString("election-timeout")}; it must be "
                + $"at least twice paxi.heartbeat-interval, {paxi.GetString("heartbeat-interval")}");
        }
    }

    public int MaxWaiting { get; }

    public int Pipeline { get; }

    public TimeSpan Pace { get; }

    public TimeSpan HeartbeatInterval { get; }

    public TimeSpan ElectionTimeout { get; }

    public LogOptions Log { get; }

    public WaitingBatches NewQueue() => new(MaxWaiting, _maxWait, _maxCommands, _maxBytes);
}
