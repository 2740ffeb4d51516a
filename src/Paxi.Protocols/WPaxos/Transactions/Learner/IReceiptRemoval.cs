namespace Paxi.Protocols.WPaxos;

/// <summary>Removes the receipts that no recovery needs. The feature level determines how.</summary>
internal interface IReceiptRemoval
{
    /// <summary>Chooses the receipts that each part of a new record drops.</summary>
    /// <param name="places">The record's objects, in ascending order.</param>
    /// <returns>Null if an object has no room for another receipt. The removal of its receipts then begins.</returns>
    long[][]? PlanDrops(IReadOnlyList<Place> places);

    /// <summary>Call this with each heartbeat.</summary>
    void Step(TimeSpan now);
}
