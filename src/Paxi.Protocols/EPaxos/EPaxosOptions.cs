using Akka.Configuration;
using Paxi.Actors.Logs;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.EPaxos;

/// <summary>The settings that EPaxos reads from the section <c>paxi</c>.</summary>
internal sealed record EPaxosOptions : ProtocolOptions
{
    /// <summary>
    /// The maximum number of instances that a coordinator proposes beyond its committed prefix. Safety depends on it
    /// (<see cref="Coordinator.Begin"/>), so it is not configurable.
    /// </summary>
    public const int Window = 64;

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public EPaxosOptions(Config paxi)
        : base(paxi)
    {
        (Pipeline, Pace) = (Whole(paxi, "batch.pipeline", 1, 1024), Span(paxi, "batch.pace", 0, 60_000));
        IsThrifty = paxi.GetBoolean("thrifty");
        Snapshots = LogOptions.Create(paxi, new LogRoles(EPaxosProtocol.Instances));
        Sessions = Sessions with { ForgetsFirstOpened = true, IsProposedOnce = true };
    }

    /// <summary>The maximum number of a replica's own instances that are not executed yet.</summary>
    public int Pipeline { get; }

    /// <summary>See <see cref="Actors.Rounds.Pacing"/>.</summary>
    public TimeSpan Pace { get; }

    /// <summary>Whether a proposal is first sent only to the nearest fast quorum.</summary>
    public bool IsThrifty { get; }

    public LogOptions Snapshots { get; }

    /// <summary>The interval at which timeouts are checked.</summary>
    public TimeSpan TickInterval => ElectionTimeout / 4;

    /// <summary>The longest wait for a replica that seems to work on an instance, while disks are fast.</summary>
    public TimeSpan RecoveryTimeout => TimeSpan.FromSeconds(2) + (2 * ElectionTimeout);
}
