using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Builds the log records (shares) of one transaction below feature level 6: a commit for the first object, and a
/// prepare record (hold) for each other one. At every level, it builds the record that refuses a transaction.
/// </summary>
/// <param name="places">The next slot of each object, the primary first.</param>
/// <param name="known">The states of the objects, as the learner reported them.</param>
internal sealed class TransactionShares(TransactionId id, Batch command, Place[] places, StatesKnown known)
{
    /// <summary>The limit for the current values of a transaction's objects, which may be sent to acceptors.</summary>
    public const int MaxStateBytes = 2 << 20;

    /// <summary>The limit for one proposal, with two more names for the enclosing message.</summary>
    private const int MaxShareBytes = WPaxosWire.MaxPartBytes - 1024;

    private readonly Share _template =
        new(ShareKind.Commit, id, places, Batch.NoOp, [.. known.States.Select(static state => state.Input)]);

    private readonly int _nameBytes = NameBytes(places);

    /// <summary>The holds of the objects after the primary.</summary>
    public Share[] Holds => field ??= [.. Enumerable.Range(1, places.Length - 1).Select(Hold)];

    /// <summary>The share that refuses the transaction; null if there is no reason and it is not too large.</summary>
    public Share? Refusal(string? reason)
    {
        reason ??= known.Refusal ?? ExplainOversize(
            places, Math.Max(Commit().Size + command.Payload.Length, Holds.Max(static hold => hold.Size)));
        return reason is null
            ? null
            : new Share(ShareKind.Refusal, id, [_template.Primary], Batch.NoOp, [Encoding.UTF8.GetBytes(reason)]);
    }

    public Share Commit() => WithoutOwnState(0, ShareKind.Commit, Batch.NoOp);

    /// <summary>Null if the largest proposal of a transaction in these places fits into a message.</summary>
    public static string? ExplainOversize(Place[] places, int proposalBytes)
    {
        var size = NameBytes(places) + proposalBytes;
        return size <= MaxShareBytes ? null : string.Create(CultureInfo.InvariantCulture,
            $"the transaction is too large with the names and states of its objects: "
                + $"{size} bytes, at most {MaxShareBytes}");
    }

    private static int NameBytes(Place[] places) => 2 * places.Max(static place => place.Object.Length);

    /// <summary>
    /// The hold of an object. A brief hold carries only the object's state after the transaction, and is used if the
    /// learner has computed that state and it fits.
    /// </summary>
    private Share Hold(int index)
    {
        if (known.States[index] is { After: { } after, Before: var before })
        {
            var brief = new Share(ShareKind.Hold, id, [_template.Primary, places[index]], Batch.NoOp,
                after.Span.SequenceEqual(before.Span) ? [] : [after]);
            if (_nameBytes + brief.Size <= MaxShareBytes)
            {
                return brief;
            }
        }

        return WithoutOwnState(index, ShareKind.Hold, command);
    }

    private Share WithoutOwnState(int own, ShareKind kind, Batch carried) =>
        _template with
        {
            Kind = kind,
            Command = carried,
            States = [.. _template.States.Select((state, index) => index == own ? default : state)],
        };
}
