using System.Collections.Immutable;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The quorums of every key in one epoch. Each key is a separate Paxos instance, so only the quorums of the same key
/// must intersect. Without a <see cref="Placement"/>, all keys are in one group.
/// </summary>
internal sealed class KeyQuorums
{
    /// <summary>All keys have these quorums.</summary>
    internal KeyQuorums(QuorumSystem quorums) => Groups = [new KeyGroup(0, "", quorums.Members, quorums, quorums)];

    internal KeyQuorums(Epoch epoch, Func<ImmutableArray<ReplicaId>, QuorumSystem> of)
    {
        PlacementRule[] rules = [.. epoch.Placement?.Rules ?? [], .. epoch.PlacementBefore?.Rules ?? []];
        var prefixes = rules.Select(static rule => rule.Prefix).Append("").Distinct().Order(StringComparer.Ordinal);
        Groups = [.. prefixes.Select(Create)];

        KeyGroup Create(string prefix, int index)
        {
            var @new = QuorumsOf(prefix, epoch.Placement, epoch.Voters, of);
            var old = epoch.IsJoint ? QuorumsOf(prefix, epoch.PlacementBefore, epoch.Before, of) : @new;
            return new KeyGroup(index, prefix, epoch.Members, old, @new) { Rule = epoch.Placement?.RuleOf(prefix) };
        }
    }

    /// <summary>Sorted by prefix. The first group has the keys without a rule.</summary>
    public ImmutableArray<KeyGroup> Groups { get; }

    /// <summary>The group with the longest prefix of the key.</summary>
    public KeyGroup Of(ObjectKey key) => Of(key.Span);

    /// <summary>
    /// The sets of members that are a quorum for every key in the range. Do not ask the result whether members block
    /// it, because that is true as soon as they block one group.
    /// </summary>
    public QuorumSystem Covering(KeyRange range) => BoundsIn(range).Append(range.Start)
        .Select(bound => Of(bound.Span).Quorums).Distinct().Aggregate(QuorumSystem.Joint);

    /// <summary>The keys of the range at which a prefix begins or ends, unordered. Only there groups change.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> BoundsIn(KeyRange range) =>
        Groups.Skip(1).Select(static group => KeyRange.Prefix(group.Prefix))
            .SelectMany(static keys => new[] { keys.Start, keys.End }).Where(bound => range.Contains(bound.Span));

    internal static QuorumSystem QuorumsOf(
        string prefix, Placement? placement, ImmutableArray<ReplicaId> voters,
        Func<ImmutableArray<ReplicaId>, QuorumSystem> of) =>
        placement?.QuorumsOf(placement.RuleOf(prefix), voters) ?? of(voters);

    private KeyGroup Of(ReadOnlySpan<byte> key)
    {
        var index = Groups.Length - 1;
        while (index > 0 && !key.StartsWith(Groups[index].PrefixBytes))
        {
            index--;
        }

        return Groups[index];
    }
}
