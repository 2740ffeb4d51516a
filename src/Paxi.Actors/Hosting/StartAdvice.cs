using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;

namespace Paxi.Actors.Hosting;

/// <summary>The messages of a start that servers and embedded replicas share.</summary>
internal static class StartAdvice
{
    /// <summary>The advice to append to a <see cref="QuorumException"/> about the voters of a new cluster.</summary>
    public static string ForQuorums(IEnumerable<ReplicaId> voters) =>
        $"the initial voters would be {string.Join(", ", voters)}. List enough nodes of each zone in "
        + NodeFile.SeedsKey;

    /// <summary>The warnings of each start.</summary>
    /// <param name="replicas">Those in this process, with the addresses at which they serve.</param>
    /// <param name="akka">The configuration of Akka.</param>
    public static IEnumerable<string> ForSettings(
        PaxiSettings settings, IReadOnlyList<ReplicaAddress> replicas, Config akka) => new[]
    {
        Exposure.Warning(settings, replicas, akka),
        settings.Section.GetBoolean(StartSettings.OriginalIsGoneKey)
            ? $"{StartSettings.OriginalIsGoneKey} is on, so a copy of this data directory could vote beside its "
                + "original. Turn it off once the replica serves."
            : null,
        ClockFloor.PrecisionWarning(
            StoreBodies.RevisionFloorSetting, settings.Section.GetLong(StoreBodies.RevisionFloorSetting)),
    }.OfType<string>();

    /// <summary>A warning for a first start if the node's address looks less stable than those of its seeds.</summary>
    public static string? ForAddress(ReplicaId self, Address own, IEnumerable<string> seedHosts) =>
        IPAddress.TryParse(own.Host, out var ip) && !IPAddress.IsLoopback(ip)
        && seedHosts.Any(static host => !IPAddress.TryParse(host, out _))
            ? $"{self} advertises the IP address {own.Host}, but its seed nodes have names. If it restarts with "
                + "another address, it serves only once every other voter is running. To avoid that, set "
                + $"{NodeFile.Tcp}.public-hostname to a name that follows this node."
            : null;
}
