using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Protocols.Common;
using Paxi.Protocols.Variants;

namespace Variants;

/// <summary>Multi-Paxos that elects with one replica of each zone, and commits with all replicas of one zone.</summary>
public sealed class GridPaxos() : PaxosVariant("grid-paxos",
    quorums: (members, _) => QuorumSystem.Of(members, QuorumRule.GridRow, QuorumRule.GridColumn));

/// <summary>WPaxos that commits with any two replicas, so a steal needs all but one.</summary>
public sealed class PairWPaxos() : WPaxosVariant("pair-wpaxos",
    quorums: (members, _) => QuorumSystem.Flexible(members, q1: members.Length - 1, q2: 2));

/// <summary>WPaxos that moves an object to a zone that requests it twice in a row within a second.</summary>
public sealed class BurstWPaxos() : WPaxosVariant("burst-wpaxos", stealPolicy: _ => new BurstPolicy());

public sealed class BurstPolicy : IStealPolicy
{
    private (int Zone, TimeSpan At)? _last;

    public bool Hit(ReplicaId asked, TimeSpan now)
    {
        var isBurst = _last is { } last && last.Zone == asked.Zone && now - last.At < TimeSpan.FromSeconds(1);
        _last = (asked.Zone, now);
        return isBurst;
    }
}
