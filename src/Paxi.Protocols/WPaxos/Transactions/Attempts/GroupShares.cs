using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>Builds the log entries (shares) of a group of transactions that commit together.</summary>
internal static class GroupShares
{
    /// <summary>The limit for the current values of a transaction's objects.</summary>
    public const int MaxStateBytes = 2 << 20;

    /// <summary>The limit for one proposal, with two more names for the enclosing message.</summary>
    private const int MaxShareBytes = WPaxosWire.MaxPartBytes - 1024;

    /// <summary>A part for each object, with only that object's changes.</summary>
    /// <param name="places">The next slot of each object, the primary first.</param>
    public static Share[] Parts(TransactionId id, Place[] places, GroupTried tried) =>
    [
        .. places.Select((_, index) =>
            new Share(ShareKind.Part, id, NamedBy(index, places), Batch.NoOp, tried.Changes[index])
            {
                HasChanges = true,
                Drops = tried.Drops[index],
            }),
    ];

    /// <summary>The places that the part at this index names.</summary>
    public static Place[] NamedBy(int index, Place[] places) => index == 0 ? places : [places[0], places[index]];

    public static Share Refusal(TransactionId id, Place place, string reason) =>
        new(ShareKind.Refusal, id, [place], Batch.NoOp, [Encoding.UTF8.GetBytes(reason)]);

    /// <summary>Null if each part fits into a message. Several transactions together are far below the limit.</summary>
    public static string? ExplainOversize(Share[] parts)
    {
        var size = (2 * parts[0].Places.Max(static place => place.Object.Length)) + parts.Max(static part => part.Size);
        return size <= MaxShareBytes ? null : string.Create(CultureInfo.InvariantCulture,
            $"the transaction is too large with the names and states of its objects: "
                + $"{size} bytes, at most {MaxShareBytes}");
    }

    /// <summary>
    /// The batch of the primary's slot, which has the group's commands without their bodies. Replicas count them, and
    /// sweeps learn from them which results the clients have received.
    /// </summary>
    public static Batch Name(TransactionRequest[] group) => BatchWriter.Join(Array.ConvertAll(group, static one =>
    {
        var reader = new BatchReader(one.Request.Batch);
        _ = reader.NextBlock() && reader.NextCommand();
        return BatchWriter.Block(reader.Session, reader.Lowest, [(reader.Sequence, default)]);
    }));
}
