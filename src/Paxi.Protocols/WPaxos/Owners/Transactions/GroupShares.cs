using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Builds the log records (shares) of a group of transactions that commit together: a commit for the first object, and
/// a prepare record (hold) for each other one. Each has only the changes of its own object.
/// </summary>
/// <param name="places">The next slot of each object, the primary first.</param>
internal sealed class GroupShares(TransactionId id, Place[] places, GroupTried tried)
{
    public Share Commit { get; } =
        new(ShareKind.Commit, id, places, Batch.NoOp, tried.Changes[0]) { HasChanges = true };

    /// <summary>The holds of the objects after the primary.</summary>
    public Share[] Holds { get; } =
    [
        .. Enumerable.Range(1, places.Length - 1).Select(index =>
            new Share(ShareKind.Hold, id, [places[0], places[index]], Batch.NoOp, tried.Changes[index])
            {
                HasChanges = true,
            }),
    ];

    /// <summary>Why the first transaction must be refused, or null. Several together are far below the limit.</summary>
    public string? Refusal => tried.Refusal
        ?? TransactionShares.ExplainOversize(places, Holds.Append(Commit).Max(static share => share.Size));

    /// <summary>
    /// The batch of the commit, which has the group's commands without their bodies. Replicas count them, and sweeps
    /// learn from them which results the clients have received.
    /// </summary>
    public static Batch Name(TransactionRequest[] group) => BatchWriter.Join(Array.ConvertAll(group, static one =>
    {
        var reader = new BatchReader(one.Request.Batch);
        _ = reader.NextBlock() && reader.NextCommand();
        return BatchWriter.Block(reader.Session, reader.Lowest, [(reader.Sequence, default)]);
    }));
}
