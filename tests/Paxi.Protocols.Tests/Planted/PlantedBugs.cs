using System.Collections.Immutable;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Every planted bug; the rows of the table, in their order.</summary>
internal static class PlantedBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        .. AcceptorBugs.All, .. LeaderBugs.All, .. LearnerBugs.All, .. StateBugs.All, .. ReaderBugs.All, .. WPaxosBugs.All,
        .. WPaxosEdgeBugs.All, .. EpochBugs.All,
        .. AbdBugs.All, .. ChainBugs.All, .. EPaxosBugs.All, .. HPaxosBugs.All, .. SDPaxosBugs.All,
        .. ZoneBugs.All, .. DynamoBugs.All, .. BlockchainBugs.All, .. TransactionBugs.All, .. GroupBugs.All,
        .. PartBugs.All,
        .. DivergenceBugs.All,
        .. ScanBugs.All,
        .. OwnerLeaseBugs.All,
        .. SweepBugs.All,
        .. JournalLogBugs.All,
        .. RetirementBugs.All,
        .. WatchBugs.All,
        .. LockBugs.All,
        .. RaftBugs.All,
        .. DegradationBugs.All,
        .. PlacementBugs.All,
        .. QuorumReadBugs.All,
    ];

    public static PlantedBug Find(string name) => All.Single(bug => bug.Name == name);
}
