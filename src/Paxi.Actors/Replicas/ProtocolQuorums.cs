using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Replicas;

/// <summary>Gets the quorums of a protocol, and refuses those that a replica would not keep or must not use.</summary>
internal static class ProtocolQuorums
{
    /// <inheritdoc cref="IProtocol.CreateQuorums"/>
    public static QuorumSystem Create(IProtocol protocol, ImmutableArray<ReplicaId> voters, Config settings)
    {
        var quorums = protocol.CreateQuorums(voters, settings);
        if (protocol.Promises.PlacementRules && !quorums.HasRulesOf(PlacementSettings.GridQuorums(voters, settings)))
        {
            throw new ArgumentException(
                $"{protocol.Name} has its own quorums ({quorums.Name}), but forwards the promises of wpaxos, whose "
                + "placement rules would replace them with the grid; derive it from WPaxosVariant instead");
        }

        return protocol.Promises.Linearizable && quorums.FindFault() is { } fault
            ? throw new QuorumException(fault)
            : quorums;
    }

    /// <summary>Refuses the quorums that are only for the simulator.</summary>
    /// <exception cref="ArgumentException">The message is one line for the user.</exception>
    public static void RequireSafe(IProtocol protocol, QuorumSystem quorums)
    {
        // These quorums may intersect now, but nothing would check them in a membership change.
        if (quorums is RuleQuorumSystem { IsUnsafe: true })
        {
            throw new ArgumentException(
                $"{protocol.Name} uses QuorumSystem.Unsafe, which is only for the simulator; use QuorumSystem.Of");
        }
    }
}
