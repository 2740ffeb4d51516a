using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Zones;

/// <summary>The rules and settings of <c>vpaxos</c> or <c>wankeeper</c>. ZoneMessages.cs has the terms.</summary>
/// <param name="Policy">Creates an object's steal policy; null if no policy moves objects.</param>
/// <param name="Paxos">The Multi-Paxos settings of each group.</param>
/// <param name="LeadingZone">The zone whose replicas campaign first to lead the wide group.</param>
internal sealed record ZoneOptions(ZoneRules Rules, Func<IStealPolicy>? Policy, PaxosOptions Paxos, int LeadingZone)
{
    /// <summary>The name of the setting for the number of zone failures that the wide group tolerates.</summary>
    public const string Fz = "fz";

    private static readonly Config OfGroups = ConfigurationFactory.ParseString("lease.duration = 0ms, ephemeral-leader = off");

    /// <summary>The result of a write is kept for one to two times this long.</summary>
    public TimeSpan ResultRetention { get; init; }

    /// <param name="zoneKey">The name of the setting for the leading zone. Its value 0 means the first zone.</param>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public static ZoneOptions Create(
        ReplicaContext context, ProtocolSettings own, string zoneKey, ZoneRules rules, Func<IStealPolicy>? policy)
    {
        var zones = ZonesOf(context.Members);
        if (zones.Contains(ZoneRules.Wide))
        {
            // The number 0 is reserved for the wide group.
            throw new ArgumentException($"replica {context.Members.Min()} is in zone 0; with algorithm = {own.Name} zones are numbered from 1");
        }

        var zone = Whole(own.WithDefaults(context.Settings), own.PathOf(zoneKey), 0, ushort.MaxValue);
        return zone == 0 || zones.Contains(zone)
            ? new ZoneOptions(rules, policy, PaxosOptions.Create(OfGroups.WithFallback(context.Settings)), zone == 0 ? zones[0] : zone)
            {
                ResultRetention = ResultExpiry.RetentionOf(context.Settings),
            }
            : throw new ArgumentException(FormattableString.Invariant(
                $"paxi.{own.PathOf(zoneKey)} = {zone}; it must be {string.Join(", ", zones)}, or 0 for the first"));
    }

    /// <summary>The wide group's grid quorums, as in WPaxos. <c>fz</c> is capped below half of the zones.</summary>
    public static QuorumSystem WideQuorums(ImmutableArray<ReplicaId> members, ProtocolSettings own, Config paxi)
    {
        var fz = Whole(own.WithDefaults(paxi), own.PathOf(Fz), 0, VoteSet.MaxMembers);
        return QuorumSystem.FlexibleGrid(members, Math.Min(fz, (ZonesOf(members).Length - 1) / 2));
    }

    /// <summary>The plans of all groups: first the wide group, and then that of each zone.</summary>
    public IEnumerable<(int Zone, GroupPlan Plan)> Groups(ReplicaContext context)
    {
        ImmutableArray<ReplicaId> all = [.. context.Members.OrderBy(member => member.Zone != LeadingZone)];
        var extraDelay = context.Self.Zone == LeadingZone ? TimeSpan.Zero : 1.5 * Paxos.ElectionTimeout;
        yield return (ZoneRules.Wide, new GroupPlan(0, Rules.WideName, all, context.Quorums) { ExtraElectionDelay = extraDelay });
        foreach (var (index, zone) in ZonesOf(context.Members).Index())
        {
            var replicas = context.Members.RemoveAll(member => member.Zone != zone);
            var log = FormattableString.Invariant($"zone {zone}");
            yield return (zone, new GroupPlan((byte)(index + 1), log, replicas, QuorumSystem.Majority(replicas)));
        }
    }

    private static int[] ZonesOf(ImmutableArray<ReplicaId> members) => [.. members.Select(static member => (int)member.Zone).Distinct()];
}
