using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>A read-only view of this replica's epoch (membership configuration), and of its own part in it.</summary>
internal interface IEpochState
{
    ReplicaId Self { get; }

    /// <summary>The newest epoch that this replica has adopted. Before the first, it is the configured one.</summary>
    Epoch Current { get; }

    /// <summary>The newest adopted epoch that is on disk; null before the first.</summary>
    Epoch? Durable { get; }

    /// <summary>The quorums of <see cref="Current"/> that decide the next epoch.</summary>
    QuorumSystem Majority { get; }

    /// <summary>Whether a new replica may bootstrap or request a vote; null once it is in an epoch.</summary>
    FirstStart? FirstStart { get; }

    /// <summary>An epoch of an existing cluster that a new replica knows of but cannot adopt.</summary>
    Epoch? Past { get; }

    /// <summary>
    /// An epoch of the cluster whose log this journal holds; null for an empty journal. A journal that was replaced has
    /// no vote, but it still holds that log.
    /// </summary>
    Epoch? Held { get; }

    /// <summary>Whether this replica has adopted no epoch yet, or another journal has taken its vote.</summary>
    bool IsNew { get; }

    /// <summary>The number of the newest epoch in which this replica takes part; 0 while it is new.</summary>
    long Number { get; }

    /// <summary>Whether <see cref="Current"/> lists this replica as a voter.</summary>
    bool IsVoter { get; }

    /// <summary>Whether the journal holds everything that was decided before <see cref="Current"/>.</summary>
    bool IsSynced { get; }

    /// <summary>Whether the journal is being repaired.</summary>
    bool IsRepairing { get; }
}
