using Akka.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Protocols.Paxos;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>The settings of Paxos groups (sharded Multi-Paxos). <c>reference.conf</c> describes each.</summary>
internal sealed record PaxosGroupsOptions
{
    /// <summary>The number of groups; 0 for one per zone.</summary>
    public required int Groups { get; init; }

    /// <summary>The number of replicas in each group; 0 for all.</summary>
    public required int GroupSize { get; init; }

    /// <summary>The Multi-Paxos settings. Their limits on commands and sessions apply to each group.</summary>
    public required PaxosOptions Paxos { get; init; }

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public static PaxosGroupsOptions Create(Config paxi)
    {
        var paxos = PaxosOptions.Create(paxi);
        return new PaxosGroupsOptions
        {
            Groups = Whole(paxi, "groups", 0, GroupMap.MaxGroups),
            GroupSize = Whole(paxi, "group-size", 0, VoteSet.MaxMembers),

            // A client does not know the groups, so it cannot open a session in each that it will need.
            Paxos = paxos with { Sessions = paxos.Sessions with { OpensByUse = true } },
        };
    }

    /// <summary>The options of one group. The groups share the memory limit for stored results equally.</summary>
    internal PaxosOptions OfOne(int groups) =>
        Paxos with { Sessions = Paxos.Sessions with { MaxResultBytes = Math.Max(Paxos.Sessions.MaxResultBytes / groups, Paxos.Sessions.MaxSessionResultBytes) } };
}
