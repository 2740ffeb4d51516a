using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Dynamo;

/// <summary>A partition's preference list, as member indexes. The first N voters own the partition.</summary>
internal sealed class PreferenceList(int[] members, int n)
{
    public int[] Members => members;

    public VoteSet Owners { get; } = members.Take(n).Aggregate(VoteSet.Empty, static (set, one) => set.With(one));

    /// <summary>The first <c>count</c> members that are not in <c>passedOver</c>, or as many as there are.</summary>
    public VoteSet First(int count, VoteSet passedOver)
    {
        var first = VoteSet.Empty;
        for (var index = 0; index < members.Length && first.Count < count; index++)
        {
            first = passedOver.Contains(members[index]) ? first : first.With(members[index]);
        }

        return first;
    }

    /// <summary>Whether the set has the needed number of members, or all members if there are fewer.</summary>
    public bool AreEnough(VoteSet those, int needed) => those.Count >= Math.Min(needed, members.Length);
}

/// <summary>Maps partitions to owners. The old and the new ring differ only during a membership change.</summary>
internal sealed class Placement(ReplicaContext context, DynamoOptions options)
{
    private readonly Ring _new = options.RingOf(context.Epoch.Voters);
    private readonly Ring? _old = context.Epoch.IsJoint ? options.RingOf(context.Epoch.Before) : null;
    private readonly PreferenceList?[] _newLists = new PreferenceList?[Ring.Partitions];
    private readonly PreferenceList?[] _oldLists = new PreferenceList?[Ring.Partitions];

    /// <summary>This replica's index among the members; -1 if it has no vote.</summary>
    public int Self { get; } = context.Quorums.IndexOf(context.Self);

    public PreferenceList New(int partition) => _newLists[partition] ??= Find(_new, partition);

    public PreferenceList Old(int partition) =>
        _old is null ? New(partition) : _oldLists[partition] ??= Find(_old, partition);

    public VoteSet Owners(int partition) => New(partition).Owners.Union(Old(partition).Owners);

    public bool IsOwn(int partition) => Owners(partition).Contains(Self);

    private PreferenceList Find(Ring ring, int partition) =>
        new(Array.ConvertAll(ring.PreferenceList(partition), context.Quorums.IndexOf), options.N);
}
