using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>
/// Maps objects to Paxos groups (shards), and groups to replicas. Every replica computes the same map from the members
/// and the settings. Each group's list of replicas starts in the next zone, so the initial leaders, and the members of
/// smaller groups, are spread over the zones and then over the replicas of each zone.
/// </summary>
internal sealed class GroupMap
{
    public const int MaxGroups = 64;

    private readonly ImmutableArray<ReplicaId>[] _replicas;

    /// <param name="members">All voters.</param>
    /// <param name="groups">The number of groups; 0 for one per zone.</param>
    /// <param name="size">The number of replicas in each group; 0 for all.</param>
    /// <exception cref="ArgumentException">The group size exceeds the number of replicas.</exception>
    public GroupMap(ImmutableArray<ReplicaId> members, int groups, int size)
    {
        if (size > members.Length)
        {
            throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.group-size = {size}; it must be from 1 to {members.Length}, the number of replicas, "
                + $"or 0 for all of them"));
        }

        ReplicaId[][] zones = [.. members.GroupBy(static member => member.Zone).OrderBy(static zone => zone.Key).Select(static zone => zone.Order().ToArray())];
        Count = groups == 0 ? Math.Min(zones.Length, MaxGroups) : groups;
        _replicas = [.. Enumerable.Range(0, Count).Select(group => Order(zones, group)[..(size == 0 ? members.Length : size)])];
    }

    public int Count { get; }

    public int GroupOf(ObjectKey key) => (int)(StableHash.Of(key) % (ulong)Count);

    /// <summary>The replicas of a group. The first one is its preferred leader in a new cluster.</summary>
    public ImmutableArray<ReplicaId> ReplicasOf(int group) => _replicas[group];

    public QuorumSystem QuorumsOf(int group) => QuorumSystem.Majority(_replicas[group]);

    /// <summary>The name of the group's log.</summary>
    public static string LogOf(int group) => string.Create(CultureInfo.InvariantCulture, $"group {group}");

    /// <summary>Lists all replicas by taking one from each zone in turn, starting at the group's zone.</summary>
    private static ImmutableArray<ReplicaId> Order(ReplicaId[][] zones, int group)
    {
        var order = ImmutableArray.CreateBuilder<ReplicaId>();
        var largest = zones.Max(static zone => zone.Length);
        for (var step = 0; step < zones.Length * largest; step++)
        {
            var zone = zones[(group + step) % zones.Length];
            var round = step / zones.Length;
            if (round < zone.Length)
            {
                order.Add(zone[((group / zones.Length) + round) % zone.Length]);
            }
        }

        return order.ToImmutable();
    }
}
