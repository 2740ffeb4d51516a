using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>The information that a replica needs from its peers before its roles may start.</summary>
internal enum StartupWait
{
    /// <summary>The journal holds an epoch in which the replica may act.</summary>
    None,

    /// <summary>
    /// The replica may act, but its configuration or its epoch lists replicas that have never joined its cluster. They
    /// may have bootstrapped another one, so it first asks them for their cluster ID.
    /// </summary>
    ClusterIds,

    /// <summary>
    /// The journal holds no epoch, or one in which the replica votes with another journal. The replica may have made
    /// promises that it cannot remember, so it must not vote until an epoch admits this journal.
    /// </summary>
    Admission,
}

/// <summary>The inputs of <see cref="Startup.Decide"/>, from the configuration and the journal.</summary>
/// <param name="FirstEpoch">See <see cref="ReplicaStart.FirstEpoch"/>.</param>
/// <param name="Configured">The voters in the configuration.</param>
internal sealed record StartupInputs(ReplicaId Self, Epoch FirstEpoch, ImmutableArray<ReplicaId> Configured)
{
    /// <summary>See <see cref="ReplicaStart.Joins"/>.</summary>
    public bool Joins { get; init; }

    /// <summary>See <see cref="ReplicaStart.HasFoundCluster"/>.</summary>
    public bool HasFoundCluster { get; init; }

    /// <summary>Whether the journal is in memory, so that every restart of the process loses it.</summary>
    public bool IsVolatile { get; init; }

    /// <summary>See <see cref="ReplicaStart.ReplacesLostJournal"/>.</summary>
    public bool ReplacesLostJournal { get; init; }

    /// <summary>The newest epoch in the journal; null if there is none.</summary>
    public Epoch? Stored { get; init; }

    /// <summary>0 if the journal has no ID yet.</summary>
    public ulong JournalId { get; init; }

    public static StartupInputs Read(ReplicaStart start) => new(start.Self, start.FirstEpoch, start.Quorums.Members)
    {
        Joins = start.Joins,
        HasFoundCluster = start.HasFoundCluster,
        IsVolatile = start.Store.IsVolatile,
        ReplacesLostJournal = start.ReplacesLostJournal,
        Stored = EpochJournal.Find(start.Store),
        JournalId = EpochJournal.FindId(start.Store),
    };
}

/// <summary>The plan for a start. EpochMessages.cs explains why an empty journal must not vote.</summary>
/// <param name="Epoch">The stored epoch, or else that of the configuration.</param>
/// <param name="FirstStart">Null unless the replica waits for <see cref="StartupWait.Admission"/>.</param>
/// <param name="AsksForVote">Whether it asks for the vote that it had with another journal.</param>
internal sealed record Startup(Epoch Epoch, StartupWait Wait, FirstStart? FirstStart, bool AsksForVote)
{
    public static Startup Decide(StartupInputs inputs)
    {
        var (self, epoch) = (inputs.Self, inputs.Stored ?? inputs.FirstEpoch);
        var isConfiguredVoter = inputs.FirstEpoch.Voters.Contains(self);
        var isMember = epoch.Members.Contains(self);
        if (inputs.Stored is null || (isMember && !epoch.ListsJournal(self, inputs.JournalId)))
        {
            var first = new FirstStart(
                RoleInBootstrap(inputs), Asks: inputs.Joins || inputs.IsVolatile || inputs.ReplacesLostJournal);
            return new Startup(epoch, StartupWait.Admission, first, first.Asks && epoch.Voters.Contains(self));
        }

        var hasUnknownPeers = epoch.Identity is not null
            && inputs.Configured.Except(epoch.Members).Concat(ForeignPeers.NeverJoined(epoch))
                .Any(peer => peer != self);

        // A replacement removes the old vote and then adds the new one. A crash between the two must not end it.
        var resumesReplacement = inputs.Joins && !isMember && isConfiguredVoter;
        return new Startup(
            epoch, hasUnknownPeers ? StartupWait.ClusterIds : StartupWait.None, FirstStart: null, resumesReplacement);
    }

    private static BootstrapRole RoleInBootstrap(StartupInputs inputs)
    {
        if (inputs.Stored is not null || inputs.HasFoundCluster || !inputs.FirstEpoch.Voters.Contains(inputs.Self))
        {
            return BootstrapRole.None;
        }

        return inputs.Joins ? BootstrapRole.Voter : BootstrapRole.Proposer;
    }
}
