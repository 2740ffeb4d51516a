using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Tracks the epoch (membership configuration) of each replica, and the voters and quorums of each epoch. A replica is
/// in the first epoch until it reports another.
/// </summary>
/// <param name="first">The quorums of the first epoch.</param>
/// <param name="leavesOut">
/// Whether the protocol removes silent voters from its in-sync set, so that a majority is enough to continue
/// (<see cref="Paxi.Actors.Replicas.IProtocol.LeavesOutAfter"/>).
/// </param>
public sealed class EpochBook(QuorumSystem first, bool leavesOut = false)
{
    private readonly SortedDictionary<long, (Epoch Epoch, QuorumSystem Quorums)> _epochs =
        new() { [1] = (new Epoch(1, first.Members), first) };
    private readonly Dictionary<ReplicaId, long> _of = [];
    private readonly Dictionary<string, QuorumSystem> _placed = [];
    private readonly Dictionary<long, KeyQuorums> _byKey = [];

    /// <summary>The protocol's quorums for a set of voters, where an epoch has no placement.</summary>
    internal Func<ImmutableArray<ReplicaId>, QuorumSystem> Rules { get; init; } = _ => first;

    /// <summary>The newest epoch that any replica has started.</summary>
    public Epoch Newest => _epochs.Last().Value.Epoch;

    /// <summary>Whether any replica has reported an epoch.</summary>
    internal bool HasBegun => _of.Count > 0;

    /// <summary>The replicas that are in that epoch.</summary>
    public IEnumerable<ReplicaId> Those(long epoch) =>
        _of.Where(pair => pair.Value == epoch).Select(pair => pair.Key).Order();

    /// <summary>Whether the replica was missing from the members of any epoch.</summary>
    internal bool WasEverOut(ReplicaId replica) => _epochs.Values.Any(known => !known.Epoch.Members.Contains(replica));

    /// <summary>Forgets a replica's epoch, because it has lost its disk.</summary>
    public void Forget(ReplicaId replica) => _of.Remove(replica);

    public long EpochOf(ReplicaId replica) => _of.GetValueOrDefault(replica, 1);

    public QuorumSystem QuorumsOf(long epoch) => _epochs[epoch].Quorums;

    /// <summary>The quorums that decide the log in that epoch. They are the log's own if it has any.</summary>
    public QuorumSystem QuorumsOf(long epoch, string log) =>
        _placed.TryGetValue(log, out var own) ? own
        : KeyQuorumsOf(epoch)?.Of(new ObjectKey(log)).Quorums ?? QuorumsOf(epoch);

    /// <summary>The quorums for each key, or null if the epoch has no placement rules.</summary>
    internal KeyQuorums? KeyQuorumsOf(long epoch) => _byKey.GetValueOrDefault(epoch);

    /// <summary>
    /// The quorum systems that must all have a quorum for the newest epoch, or its automatic successor, to serve
    /// requests.
    /// </summary>
    public IReadOnlyCollection<QuorumSystem> InForce =>
        leavesOut ? [QuorumSystem.Majority(Newest.Voters)]
        : _placed.Count > 0 ? _placed.Values
        : KeyQuorumsOf(Newest.Number) is { } keys ? [.. keys.Groups.Select(static group => group.Quorums)]
        : [QuorumsOf(Newest.Number)];

    /// <summary>Whether the replica holds that log.</summary>
    public bool Holds(ReplicaId replica, string log) =>
        !_placed.TryGetValue(log, out var own) || own.IndexOf(replica) >= 0;

    /// <summary>Records that these quorums decide the log in every epoch.</summary>
    /// <returns>A description of the conflict with an earlier report, or null if there is none.</returns>
    public string? Place(ReplicaId replica, string log, QuorumSystem quorums) =>
        _placed.TryAdd(log, quorums)
        || _placed[log].Members.SequenceEqual(quorums.Members) && _placed[log].Name == quorums.Name
            ? null
            : $"{replica} places the log of {log} on {string.Join(", ", quorums.Members)}, "
                + $"others on {string.Join(", ", _placed[log].Members)}";

    /// <returns>A description of the conflict with an earlier report, or null if there is none.</returns>
    public string? Begin(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        if (_of.TryGetValue(replica, out var before) && before > epoch.Number)
        {
            return $"{replica} goes back from epoch {before} to {epoch.Number}";
        }

        if (_of.Count == 0 && epoch.Number == 1)
        {
            // Until then the first epoch is taken from the configuration, which has no cluster ID.
            _epochs[1] = (epoch, quorums);
        }

        if (epoch.Placement is not null && !_byKey.ContainsKey(epoch.Number))
        {
            _byKey.Add(epoch.Number, epoch.KeyQuorums(Rules));
        }

        _of[replica] = epoch.Number;

        if (_epochs.TryAdd(epoch.Number, (epoch, quorums)))
        {
            return null;
        }

        return _epochs[epoch.Number].Epoch == epoch
            ? null
            : $"{replica} begins {epoch}, but {_epochs[epoch.Number].Epoch} has that number";
    }
}
