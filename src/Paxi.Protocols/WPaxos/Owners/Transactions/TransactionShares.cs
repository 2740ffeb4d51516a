using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;
using Paxi.Protocols.WPaxos.Messages;

namespace Paxi.Protocols.WPaxos.Owners.Transactions;

/// <summary>Builds the shares (log records) that a transaction proposes in the logs of its objects.</summary>
/// <param name="places">The next slot of each object, the home first.</param>
/// <param name="known">The states of the objects, as the learner reported them.</param>
internal sealed class TransactionShares(TransactionId id, Batch command, Place[] places, StatesKnown known)
{
    /// <summary>The limit for the total state of a transaction's objects, which is sent to the acceptors.</summary>
    public const int MaxStateBytes = 2 << 20;

    /// <summary>
    /// The limit for the command, the names and states of all its objects, and two more names for the enclosing
    /// message. A held object has that size when it is copied to another replica, and no proposal is larger.
    /// </summary>
    private const int MaxShareBytes = WPaxosWire.MaxPartBytes - 1024;

    private readonly Share _template = new(ShareKind.Commit, id, places, Batch.NoOp, known.Before ?? []);
    private readonly int _nameBytes = 2 * places.Max(static place => place.Object.Length);

    /// <summary>The share that refuses the transaction; null if there is no reason and it is not too large.</summary>
    public Share? Refusal(string? reason)
    {
        var size = _template.Size + command.Payload.Length + _nameBytes;
        if (reason is null && known.Before is not null && size <= MaxShareBytes)
        {
            return null;
        }

        reason ??= known.Before is null
            ? "the objects of the transaction are too large together; at most 2 MiB with their sessions"
            : string.Create(CultureInfo.InvariantCulture,
                $"the transaction is too large with the names and states of its objects: "
                    + $"{size} bytes, at most {MaxShareBytes}");
        return new Share(ShareKind.Refusal, id, [_template.Home], Batch.NoOp, [Encoding.UTF8.GetBytes(reason)]);
    }

    /// <summary>
    /// The hold of an object. A brief hold carries only the object's state after the transaction, and is used if the
    /// learner has computed that state and it fits.
    /// </summary>
    public Share Hold(int index)
    {
        if (known.After?[index] is { } after)
        {
            var before = _template.States[index];
            var brief = new Share(ShareKind.Hold, id, [_template.Home, places[index]], Batch.NoOp,
                after.Span.SequenceEqual(before.Span) ? [] : [after]);
            if (brief.Size + before.Length + _nameBytes <= MaxShareBytes)
            {
                return brief;
            }
        }

        return WithoutOwnState(index, ShareKind.Hold, command);
    }

    public Share Commit() => WithoutOwnState(0, ShareKind.Commit, Batch.NoOp);

    private Share WithoutOwnState(int own, ShareKind kind, Batch carried) =>
        _template with
        {
            Kind = kind,
            Command = carried,
            States = [.. _template.States.Select((state, index) => index == own ? default : state)],
        };
}
