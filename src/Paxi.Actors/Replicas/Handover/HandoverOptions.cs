using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Actors.Replicas;

/// <summary>The settings of a <see cref="LeaderHandover"/>; each is described in <c>reference.conf</c>.</summary>
internal sealed class HandoverOptions(ReplicaContext context)
{
    /// <summary>A protocol with several logs places their leaders itself.</summary>
    private readonly ImmutableArray<ushort> _zones =
        context.LogName.Length == 0 ? PreferredZonesSetting.Read(context.Settings) : [];

    public TimeSpan HeartbeatInterval { get; } = Span(context.Settings, "heartbeat-interval", 1, 60_000);

    public TimeSpan ElectionTimeout { get; } = Span(context.Settings, "election-timeout", 2, 600_000);

    public TimeSpan StablePeriod { get; } = Span(context.Settings, "leader.stable-period", 1, 3_600_000);

    /// <summary>The position of the replica's zone among the preferred ones. Other zones come last.</summary>
    public int RankOf(ReplicaId replica) => _zones.IndexOf(replica.Zone) is >= 0 and var rank ? rank : _zones.Length;
}
