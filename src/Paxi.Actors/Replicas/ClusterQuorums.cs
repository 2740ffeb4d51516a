using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides which keys a set of available voters can serve. A replica is healthy while it can commit some keys, and
/// <c>status --check</c> requires all keys.
/// </summary>
internal sealed class ClusterQuorums
{
    private readonly IProtocol _protocol;
    private readonly Config _settings;
    private readonly ImmutableArray<ReplicaId> _voters;
    private readonly bool _hasInSyncSet;
    private readonly bool _isJoint;

    /// <summary>The replicas on which the protocol runs: the in-sync replica set, or else all voters.</summary>
    private readonly ImmutableArray<ReplicaId> _participants;

    private QuorumSystem? _quorums;

    /// <summary>Creates the quorums of a replica's own epoch.</summary>
    public ClusterQuorums(IProtocol protocol, ReplicaContext context)
    {
        (_protocol, _settings, _voters) = (protocol, context.Settings, context.Epoch.Members);
        (_hasInSyncSet, _participants) = (context.Epoch.Lineup is not null, context.Quorums.Members);
        (_isJoint, _quorums) = (context.Epoch.IsJoint, context.Quorums);
        Rules = context.Epoch.Placement is null ? []
            : [.. context.KeyQuorums.Groups.Select(static group => (group.Prefix, group.Quorums))];
    }

    /// <summary>Creates the quorums of a reported epoch. A joint epoch reports only its new voters.</summary>
    /// <param name="settings">The section <c>paxi</c>.</param>
    /// <exception cref="ArgumentException">The placement is invalid for these voters.</exception>
    public ClusterQuorums(IProtocol protocol, Config settings, EpochStatus epoch, Placement? placement)
        : this(protocol, settings, epoch.Voters, epoch.InSync, placement)
    {
    }

    /// <param name="inSync">The in-sync replica set; empty if the protocol has none.</param>
    /// <exception cref="ArgumentException">The placement is invalid for these voters.</exception>
    public ClusterQuorums(
        IProtocol protocol, Config settings, ImmutableArray<ReplicaId> voters, ImmutableArray<ReplicaId> inSync,
        Placement? placement)
    {
        (_protocol, _settings, _voters) = (protocol, settings, voters);
        (_hasInSyncSet, _participants) = inSync.IsEmpty ? (false, voters) : (true, inSync);
        Rules = placement?.Rules.Add(placement.Default)
            .Select(rule => (rule.Prefix, placement.QuorumsOf(rule, voters))).ToImmutableArray() ?? [];
    }

    /// <summary>The quorums of each placement rule, including the default rule; empty without a placement.</summary>
    public ImmutableArray<(string Prefix, QuorumSystem Quorums)> Rules { get; }

    private QuorumSystem Quorums => _quorums ??= _protocol.CreateQuorums(_participants, _settings);

    /// <summary>Whether the voters can elect leaders and commit for every key.</summary>
    /// <remarks>A majority of all voters maintains the in-sync replica set.</remarks>
    public bool ServesAllKeys(HashSet<ReplicaId> available) => Rules.IsEmpty
        ? (!_hasInSyncSet || HasMajority(available, _voters)) && SatisfiesProtocol(available)
        : PrefixesWithoutQuorum([available]).Length == 0;

    /// <summary>Whether a replica in the zone can commit at least one key that already has a leader.</summary>
    public bool CommitsSomeKeys(HashSet<ReplicaId> available, ushort zone) => Rules.IsEmpty
        ? CanCommit(Quorums, available)
            || (_protocol.Promises.MovesObjects && HasMajority(available, [.. _voters.Where(id => id.Zone == zone)]))
            || SatisfiesProtocol(available)
        : Rules.Any(rule => CanCommit(rule.Quorums, available));

    /// <summary>Whether the voters can elect a leader or an owner for at least one key.</summary>
    public bool AcquiresSomeKeys(HashSet<ReplicaId> available) => Rules.IsEmpty
        ? SatisfiesProtocol(available)
        : Rules.Any(rule => rule.Quorums.HasBothQuorums(available));

    /// <summary>Whether these voters would serve all keys after the others have failed.</summary>
    /// <remarks>A majority removes a failed replica from the in-sync replica set, unless it is the last one.</remarks>
    public bool SurvivesWith(HashSet<ReplicaId> survivors) => _hasInSyncSet
        ? HasMajority(survivors, _voters) && _participants.Any(survivors.Contains)
        : ServesAllKeys(survivors);

    /// <summary>The prefixes of the rules that have a quorum on no side of a partition.</summary>
    public string[] PrefixesWithoutQuorum(HashSet<ReplicaId>[] sides) =>
        [.. Rules.Where(rule => !sides.Any(rule.Quorums.HasBothQuorums)).Select(static rule => rule.Prefix)];

    private static bool CanCommit(QuorumSystem quorums, HashSet<ReplicaId> available) =>
        quorums.IsPhase2Quorum(quorums.SetOf(available));

    private static bool HasMajority(HashSet<ReplicaId> available, ImmutableArray<ReplicaId> voters) =>
        2 * voters.Count(available.Contains) > voters.Length;

    /// <summary>A protocol's own rule takes one list of voters, so it does not apply to a joint epoch.</summary>
    private bool SatisfiesProtocol(HashSet<ReplicaId> available) =>
        _isJoint ? Quorums.HasBothQuorums(available) : _protocol.HasQuorum(_participants, available, _settings);
}
