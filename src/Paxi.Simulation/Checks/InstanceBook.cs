using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>Records the instances (as in EPaxos) that any replica has committed, and finds their conflicts.</summary>
/// <param name="machine">Determines which commands conflict. It executes nothing.</param>
internal sealed class InstanceBook(IStateMachine machine)
{
    private readonly Dictionary<Instance, CommittedInstance> _committed = [];

    /// <summary>In the order in which they were first committed.</summary>
    private readonly List<CommittedInstance> _all = [];

    private readonly SortedDictionary<ReplicaId, long> _highest = [];

    public IReadOnlyList<CommittedInstance> All => _all;

    public CommittedInstance? Find(Instance instance) => _committed.GetValueOrDefault(instance);

    /// <summary>Records a commit unless the instance has one, and returns the first commit.</summary>
    public CommittedInstance Commit(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        if (_committed.TryGetValue(instance, out var known))
        {
            return known;
        }

        var added = new CommittedInstance(replica, instance, BatchView.Of(batch), dependencies, Commands(batch));
        _highest[instance.Owner] = Math.Max(instance.Index, _highest.GetValueOrDefault(instance.Owner));
        _committed.Add(instance, added);
        _all.Add(added);
        return added;
    }

    /// <summary>The committed instances that are not in the set.</summary>
    public IEnumerable<CommittedInstance> Outside(InstanceSet set)
    {
        // The set usually lacks only the last few instances. If the indices are sparse, a full scan is cheaper.
        var few = _highest.Sum(highest => Math.Max(0, highest.Value - set.PrefixOf(highest.Key))) < _all.Count;
        return (few ? BeyondPrefixes(set) : _all).Where(other => !set.Contains(other.Instance));
    }

    /// <summary>Whether a command of one does not commute with a command of the other.</summary>
    /// <param name="writesOnly">Only two commands that both write count.</param>
    public bool Conflict(CommittedInstance one, CommittedInstance other, bool writesOnly)
    {
        foreach (var (body, isRead) in one.Commands)
        {
            foreach (var (otherBody, isOtherRead) in other.Commands)
            {
                if (!(writesOnly ? isRead || isOtherRead : isRead && isOtherRead) && machine.Conflicts(body, otherBody)
                    && !AreApart(body, otherBody))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Commands about different objects commute, also where a cautious state machine says that they may not.
    /// </summary>
    private bool AreApart(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        List<ObjectKey> ones = [], others = [];
        try
        {
            (machine as IObjectStateMachine)?.ListObjects(one, ones);
            (machine as IObjectStateMachine)?.ListObjects(other, others);
        }
        catch (InvalidCommandException)
        {
            return false;
        }

        return ones.Count > 0 && others.Count > 0 && !ones.Exists(others.Contains);
    }

    private IEnumerable<CommittedInstance> BeyondPrefixes(InstanceSet set)
    {
        foreach (var (owner, highest) in _highest)
        {
            for (var index = set.PrefixOf(owner) + 1; index <= highest; index++)
            {
                if (Find(new Instance(owner, index)) is { } found)
                {
                    yield return found;
                }
            }
        }
    }

    private List<(byte[] Body, bool IsRead)> Commands(Batch batch)
    {
        var commands = new List<(byte[], bool)>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (!reader.Body.IsEmpty)
                {
                    var command = VersionStamp.Strip(reader.Body.Span);
                    commands.Add((command.ToArray(), machine.IsReadOnly(command)));
                }
            }
        }

        return commands;
    }
}

/// <summary>An instance as it was committed first.</summary>
internal sealed class CommittedInstance
{
    internal CommittedInstance(ReplicaId by, Instance instance, BatchView batch, InstanceSet dependencies,
        List<(byte[] Body, bool IsRead)> commands) =>
        (By, Instance, Batch, Dependencies, Commands) = (by, instance, batch, dependencies, commands);

    /// <summary>The replica that reported it first.</summary>
    public ReplicaId By { get; }

    public Instance Instance { get; }

    public BatchView Batch { get; }

    public InstanceSet Dependencies { get; }

    internal List<(byte[] Body, bool IsRead)> Commands { get; }
}
