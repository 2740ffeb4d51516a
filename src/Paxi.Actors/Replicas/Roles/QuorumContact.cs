using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Tracks the keys for which this replica reaches a quorum. Other keys can change without its knowledge, so watches and
/// local reads of them are marked as stale. Every decision has a vote in every phase-1 quorum, so a replica that
/// reaches one misses no decision for long. The links update it, and any thread may read it.
/// </summary>
internal sealed class QuorumContact
{
    private volatile KeyQuorums? _quorums;

    /// <summary>Null while the replica reaches a quorum for every key.</summary>
    private volatile Outage? _outage;

    /// <summary>The voters whose links have failed. A replica without a vote knows of none.</summary>
    public IReadOnlyList<ReplicaId> Missing { get; set; } = [];

    /// <summary>False unless a role reports otherwise. The links tell the peers, for their health checks.</summary>
    public bool OwnsNoKeys { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the links have found that the log lacks slots which a peer executed a while ago.</summary>
    public bool LacksSlots { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The same for a protocol with one log for each key, where a role reports it.</summary>
    public bool LacksKeys { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// How long a replica may lack a write that it knows of before it counts as behind. Under load a replica always
    /// lacks the last writes, and a repair needs a few round trips.
    /// </summary>
    public static TimeSpan MaxLag(TimeSpan electionTimeout) =>
        TimeSpan.FromSeconds(Math.Max(2, 2 * electionTimeout.TotalSeconds));

    /// <summary>How long a silence lasts before the replica counts as cut off.</summary>
    public static TimeSpan MaxSilence(TimeSpan electionTimeout) =>
        TimeSpan.FromSeconds(Math.Max(3, 3 * electionTimeout.TotalSeconds));

    /// <summary>Whether the local copy of the range may lack older writes than those that are in transit.</summary>
    public bool IsStale(KeyRange range) => LacksSlots || LacksKeys || IsCutOff(range);

    public void OnEpoch(KeyQuorums quorums) => _quorums = quorums;

    /// <param name="reached">This replica, and the connected voters that it has caught up with.</param>
    public void Update(IReadOnlyList<ReplicaId> reached)
    {
        _outage = _quorums is { } keys
            && !keys.Groups.All(group => group.Quorums.IsPhase1Quorum(group.Quorums.SetOf(reached)))
                ? new Outage(keys, reached)
                : null;
    }

    /// <summary>Whether the replica reaches no quorum for some key of the range.</summary>
    public bool IsCutOff(KeyRange range) => _outage is var (keys, reached) && keys.Covering(range) is var quorums
        && !quorums.IsPhase1Quorum(quorums.SetOf(reached));

    /// <summary>The longest beginning of the range in which either all keys or no keys are cut off.</summary>
    public (KeyRange Range, bool IsCutOff) FirstPart(KeyRange range)
    {
        if (_outage is not var (keys, reached))
        {
            return (range, false);
        }

        var isCutOff = IsCutOffAt(new ObjectKey(range.Start.Span));
        var end = keys.BoundsIn(range).Select(static bound => new ObjectKey(bound.Span))
            .Where(bound => IsCutOffAt(bound) != isCutOff).Cast<ObjectKey?>().Min();
        return (end is { } first ? range with { End = first.Bytes } : range, isCutOff);

        bool IsCutOffAt(ObjectKey key)
        {
            var quorums = keys.Of(key).Quorums;
            return !quorums.IsPhase1Quorum(quorums.SetOf(reached));
        }
    }

    private sealed record Outage(KeyQuorums Quorums, IReadOnlyList<ReplicaId> Reached);
}
