using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Replicas;

/// <summary>Finds the quorums in which the original of a moving replica could vote (see PendingMove.cs).</summary>
internal static class MoveQuorums
{
    /// <summary>Returns a quorum system for each group of keys, or null if they are not known.</summary>
    /// <param name="stored">The newest epoch in the journal.</param>
    /// <param name="current">The newest known epoch, which may lack its placement.</param>
    public static IReadOnlyList<QuorumSystem>? Find(IProtocol protocol, Config settings, Epoch stored, Epoch current)
    {
        // A protocol with fixed members may divide them into groups that its quorum system does not show.
        if (!protocol.ChangesMembers
            || (protocol.Promises.PlacementRules && !stored.Members.SequenceEqual(current.Members)))
        {
            return null;
        }

        return stored.Lineup is not null ? [stored.Quorums(Create)]
            : [.. stored.KeyQuorums(Create).Groups.Select(static group => group.Quorums)];

        QuorumSystem Create(ImmutableArray<ReplicaId> voters) => protocol.CreateQuorums(voters, settings);
    }
}
