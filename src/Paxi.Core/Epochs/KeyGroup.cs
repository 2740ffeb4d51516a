using System.Collections.Immutable;
using System.Text;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The keys that share a placement rule, with their quorums. In a joint epoch, they share both the old and the new
/// rule. The indexes of all its quorum systems are those of the epoch's members.
/// </summary>
internal sealed class KeyGroup
{
    /// <param name="old">The same instance as <paramref name="new"/>, unless the epoch is joint.</param>
    internal KeyGroup(int index, string prefix, ImmutableArray<ReplicaId> members, QuorumSystem old, QuorumSystem @new)
    {
        (Index, Prefix, PrefixBytes) = (index, prefix, Encoding.UTF8.GetBytes(prefix));
        Changes = !old.Members.SequenceEqual(@new.Members) || old.Name != @new.Name;
        var both = Changes ? QuorumSystem.Joint(old, @new) : @new;
        (Old, New, Quorums) = (Among(old), Among(@new), Among(both));
        (OldVoters, NewVoters) = (Quorums.SetOf(old.Members), Quorums.SetOf(@new.Members));

        QuorumSystem Among(QuorumSystem quorums) =>
            quorums.Members.Length == members.Length ? quorums : new SubsetQuorumSystem(members, quorums);
    }

    /// <summary>Its position in <see cref="KeyQuorums.Groups"/>.</summary>
    public int Index { get; }

    /// <summary>The group has the keys with this prefix, except those of groups with a longer one.</summary>
    public string Prefix { get; }

    /// <summary>In a joint epoch, the new rule. Null if there is no placement.</summary>
    public PlacementRule? Rule { get; internal init; }

    /// <summary>The quorums that decide these keys in this epoch.</summary>
    public QuorumSystem Quorums { get; }

    /// <summary>The quorums before a joint epoch. In any other epoch, they equal <see cref="Quorums"/>.</summary>
    public QuorumSystem Old { get; }

    /// <summary>The quorums after a joint epoch. In any other epoch, they equal <see cref="Quorums"/>.</summary>
    public QuorumSystem New { get; }

    /// <summary>Whether the old and the new quorums differ, so that the keys' state must be transferred.</summary>
    public bool Changes { get; }

    /// <summary>The members whose votes count in <see cref="Old"/>.</summary>
    public VoteSet OldVoters { get; }

    /// <summary>The members whose votes count in <see cref="New"/>.</summary>
    public VoteSet NewVoters { get; }

    /// <summary>The members whose votes count in <see cref="Quorums"/>.</summary>
    public VoteSet Voters => OldVoters.Union(NewVoters);

    internal byte[] PrefixBytes { get; }
}
