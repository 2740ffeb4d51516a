using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos.Owners;

/// <summary>Builds the shares that a transaction proposes in the logs of its objects.</summary>
/// <param name="places">The next slot of each object, the home first.</param>
/// <param name="known">The states of the objects, as the learner reported them.</param>
internal sealed class TransactionShares(TransactionId id, Batch command, Place[] places, StatesKnown known)
{
    /// <summary>
    /// The limit for the total state of a transaction's objects, which is sent to the acceptors with it.
    /// </summary>
    public const int MaxStateBytes = 2 << 20;

    /// <summary>
    /// The limit for the command with the names and states of all its objects, plus the names of the object that it is
    /// sent for and of its place. That is the size of a held object with its tie when it is sent to another replica,
    /// and no proposal is larger.
    /// </summary>
    private const int LargestShare = WPaxosWire.LargestPart - 1024;

    private readonly Share _whole = new(ShareKind.Commit, id, places, Batch.NoOp, known.Before ?? []);
    private readonly int _names = 2 * places.Max(static place => place.Object.Length);

    /// <summary>The share that refuses the transaction; null if there is no reason and it is not too large.</summary>
    public Share? Refusal(string? reason)
    {
        var size = _whole.Size + command.Payload.Length + _names;
        if (reason is null && known.Before is not null && size <= LargestShare)
        {
            return null;
        }

        reason ??= known.Before is null
            ? "the objects of the transaction are too large together; at most 2 MiB with their sessions"
            : string.Create(CultureInfo.InvariantCulture,
                $"the transaction is too large with the names and states of its objects: "
                    + $"{size} bytes, at most {LargestShare}");
        return new Share(ShareKind.Refusal, id, [_whole.Home], Batch.NoOp, [Encoding.UTF8.GetBytes(reason)]);
    }

    /// <summary>
    /// The hold of an object. A brief hold carries only the object's state after the transaction, and is used if the
    /// learner has computed that state and it fits.
    /// </summary>
    public Share Hold(int index)
    {
        if (known.After?[index] is { } after)
        {
            var before = _whole.States[index];
            var brief = new Share(ShareKind.Hold, id, [_whole.Home, places[index]], Batch.NoOp,
                after.Span.SequenceEqual(before.Span) ? [] : [after]);
            if (brief.Size + before.Length + _names <= LargestShare)
            {
                return brief;
            }
        }

        return WithoutOwnState(index, ShareKind.Hold, command);
    }

    public Share Commit() => WithoutOwnState(0, ShareKind.Commit, Batch.NoOp);

    private Share WithoutOwnState(int own, ShareKind kind, Batch carried) =>
        _whole with
        {
            Kind = kind,
            Command = carried,
            States = [.. _whole.States.Select((state, index) => index == own ? default : state)],
        };
}
