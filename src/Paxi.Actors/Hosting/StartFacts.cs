using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Hosting;

/// <summary>What a replica's journal shows of its past.</summary>
internal enum JournalState
{
    /// <summary>It has no epoch.</summary>
    Empty,

    /// <summary>It has an epoch, but has never had a lasting vote.</summary>
    Joining,

    /// <summary>It votes, unless it was removed while it was down.</summary>
    Voter,

    /// <summary>It has learned of its removal afterwards.</summary>
    Removed,

    /// <summary>It has taken part in its removal, which was therefore not one for being unreachable.</summary>
    Left,

    /// <summary>It is the only voter of its cluster.</summary>
    OnlyVoter,
}

/// <summary>What the file <c>deployment.json</c> shows of the origin of a replica's shared settings.</summary>
internal enum SavedSettings
{
    /// <summary>There is no usable file.</summary>
    None,

    /// <summary>There is no usable file, and the journal was written with other settings than the node's own.</summary>
    Lost,

    /// <summary>The replica has always run with its own settings.</summary>
    Own,

    /// <summary>The replica has learned of its cluster from a peer.</summary>
    Joined,
}

/// <summary>The inputs of <see cref="StartDecision"/>. None of them depends on another node.</summary>
internal sealed record StartFacts
{
    /// <summary>Only a server inherits settings from its cluster.</summary>
    public bool IsServer { get; init; }

    /// <summary>Whether <c>paxi.address</c> describes the cluster, so that seed nodes do not apply.</summary>
    public bool ListsCluster { get; init; }

    /// <summary>Whether <c>paxi.address</c> lists this replica. Otherwise it is empty.</summary>
    public bool ListsItself { get; init; }

    public bool IsFirstSeed { get; init; }

    public bool HasOtherSeeds { get; init; }

    /// <summary><c>--join</c>, or <see cref="PaxiOptions.Joins"/>.</summary>
    public bool IsJoinRequested { get; init; }

    /// <summary>Whether the node's own settings name the protocol, as a file for a whole cluster does.</summary>
    public bool NamesProtocol { get; init; }

    /// <summary><c>epochs.remove-unreachable</c></summary>
    public bool RemovesUnreachable { get; init; }

    public JournalState Journal { get; init; }

    public SavedSettings Saved { get; init; }

    /// <param name="saved">Has the settings of the last run, including the inherited ones.</param>
    public static bool RemovesUnreachableIn(PaxiSettings settings, ClusterInfo? saved)
    {
        const string Key = "epochs.remove-unreachable";
        return settings.Section.GetBoolean(Key) || saved?.Settings.GetValueOrDefault(Key) is "on" or "true";
    }

    /// <returns>The state, and the epoch unless the journal is empty or damaged.</returns>
    public static (JournalState State, Epoch? Stored) Read(IJournalStore journal, ReplicaId self)
    {
        try
        {
            var stored = EpochJournal.Find(journal);
            var state = stored switch
            {
                null => JournalState.Empty,
                _ when stored.Members.All(member => member == self) => JournalState.OnlyVoter,
                _ when EpochJournal.HasLastingVote(stored, self) => JournalState.Voter,
                _ => EpochJournal.FindVoteLoss(journal) switch
                {
                    VoteLoss.None => JournalState.Joining,
                    VoteLoss.WhilePresent => JournalState.Left,
                    _ => JournalState.Removed,
                },
            };
            return (state, stored);
        }
        catch (JournalException)
        {
            // The replica reads the same record, and reports the damage.
            return (JournalState.Voter, null);
        }
    }
}
