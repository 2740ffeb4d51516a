using Paxi.Actors.Replicas;
using Paxi.Protocols.Abd;
using Paxi.Protocols.Blockchain;
using Paxi.Protocols.Chain;
using Paxi.Protocols.Dynamo;
using Paxi.Protocols.EPaxos;
using Paxi.Protocols.HPaxos;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;
using Paxi.Protocols.Raft;
using Paxi.Protocols.SDPaxos;
using Paxi.Protocols.VPaxos;
using Paxi.Protocols.WanKeeper;
using Paxi.Protocols.WPaxos;

namespace Paxi.Protocols;

/// <summary>The built-in protocols, which the setting <c>algorithm</c> selects by name.</summary>
public static class ProtocolList
{
    public static IReadOnlyList<IProtocol> All { get; } =
    [
        new PaxosProtocol(),
        WPaxosProtocol.WPaxos,
        WPaxosProtocol.M2Paxos,
        WPaxosProtocol.KPaxos,
        new PaxosGroupsProtocol(),
        new AbdProtocol(),
        new ChainProtocol(),
        new EPaxosProtocol(),
        new HPaxosProtocol(),
        new SDPaxosProtocol(),
        new VPaxosProtocol(),
        new WanKeeperProtocol(),
        new DynamoProtocol(),
        new BlockchainProtocol(),
        new RaftProtocol(),
    ];

    /// <exception cref="ArgumentException">No protocol has that name. The message lists the valid names.</exception>
    public static IProtocol Find(string name)
    {
        foreach (var protocol in All)
        {
            if (protocol.Name == name)
            {
                return protocol;
            }
        }

        throw new ArgumentException(
            $"algorithm = {name} is unknown; it must be one of: "
            + string.Join(", ", All.Select(protocol => protocol.Name)));
    }
}
