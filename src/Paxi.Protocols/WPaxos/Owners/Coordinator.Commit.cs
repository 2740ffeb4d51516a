using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <content>Transactions whose objects are all reserved: done, or brought to their end.</content>
internal sealed partial class Coordinator
{
    /// <summary>The states of a transaction's objects, together; they go to the acceptors with it.</summary>
    private const int MaxTransactionBytes = 2 << 20;

    /// <summary>
    /// The command with the names and states of all its objects, and once more the name of the object that it is sent for and that of its place: so much has a held object on its way to another replica, its
    /// own state with what ties it, and no proposal has more.
    /// </summary>
    private const int LargestShare = WPaxosWire.LargestPart - 1024;

    private readonly List<Transaction> _toAsk = [];

    /// <summary>Version 0.1.0 knows neither brief holds nor refusals; where the deployment has an id, none of its replicas takes part.</summary>
    private bool AreAllUpgraded => router.Replica.Epoch.Identity is not null;

    private static Place[] PlacesOf(Transaction transaction, int after) =>
        [.. transaction.Reserved.Select(reserved => new Place(reserved.Object, reserved.Ballot, reserved.Decided + after))];

    private void AskStates(Transaction transaction)
    {
        _toAsk.Add(transaction);
        router.Flusher.Queue();
    }

    /// <summary>Behind what the learner is told of what is decided.</summary>
    public void AskLearner()
    {
        foreach (var transaction in _toAsk)
        {
            AskLearner(transaction);
        }

        _toAsk.Clear();
    }

    /// <summary>Of two objects only one is held, and a brief hold would save nothing.</summary>
    private void AskLearner(Transaction transaction) => router.Tell(WPaxosRoles.Learner, transaction.Step == TransactionStep.Reading
        ? new StatesQuery(transaction.Number, PlacesOf(transaction, 0), MaxTransactionBytes,
            Tried: transaction.Objects.Length > 2 && AreAllUpgraded ? transaction.Request!.Value.Batch : null)
        : new TieQuery(transaction.Objects[0], 0));

    private void OnStates(StatesKnown known)
    {
        if (!_transactions.TryGetValue(known.Number, out var transaction) || transaction.Step != TransactionStep.Reading)
        {
            return;
        }

        Touch(transaction);
        var (command, places) = (transaction.Request!.Value.Batch, PlacesOf(transaction, 1));
        var share = new Share(ShareKind.Commit, new TransactionId(router.Start, transaction.Number), places, Batch.NoOp, known.Before ?? []);
        var names = 2 * places.Max(static place => place.Object.Length);
        var size = share.Size + command.Payload.Length + names;
        if (known.Before is not { } before || size > LargestShare)
        {
            Refuse(transaction, share, known.Before is null ? "the objects of the transaction are too large together; at most 2 MiB with their sessions"
                : string.Create(CultureInfo.InvariantCulture,
                    $"the transaction is too large with the names and states of its objects: {size} bytes, at most {LargestShare}"));
            return;
        }

        (transaction.Share, transaction.Step) = (share, TransactionStep.Holding);
        for (var index = 1; index < places.Length; index++)
        {
            var brief = known.After?[index] is not { } after ? null
                : new Share(ShareKind.Hold, share.Id, [share.Home, places[index]], Batch.NoOp, after.Span.SequenceEqual(before[index].Span) ? [] : [after]);
            var hold = brief?.Size + before[index].Length + names <= LargestShare ? brief! : Without(share, index, ShareKind.Hold, command);
            transaction.Reserved[index] = transaction.Reserved[index] with { Tie = hold };
            Put(transaction, index, Batch.NoOp, hold);
        }
    }

    /// <summary>The own state need not come along.</summary>
    private static Share Without(Share share, int own, ShareKind kind, Batch command) =>
        share with { Kind = kind, Command = command, States = [.. share.States.Select((state, index) => index == own ? default : state)] };

    /// <summary>In a slot of the home, or not at all: another copy may have taken effect, or would do so when the objects have become smaller.</summary>
    private void Refuse(Transaction transaction, Share share, string reason)
    {
        var command = transaction.Request!.Value.Batch;
        if (AreAllUpgraded)
        {
            transaction.Step = TransactionStep.Closing;
            Put(transaction, 0, command, new Share(ShareKind.Refusal, share.Id, [share.Home], Batch.NoOp, [Encoding.UTF8.GetBytes(reason)]));
        }
        else
        {
            End(transaction);
            router.Counts.Dropped.Add(command.Count);
        }
    }

    private void Put(Transaction transaction, int index, Batch batch, Share? share)
    {
        var key = transaction.Objects[index];
        transaction.Open.Add(key);
        owners.Tell(key, new Put(transaction.Number, batch, share));
    }

    private void OnPutDone(PutDone done)
    {
        if (!_transactions.TryGetValue(done.Number, out var transaction) || !transaction.Open.Remove(done.Object))
        {
            return;
        }

        Touch(transaction);
        var isReleased = transaction.Step is TransactionStep.Releasing;
        if (transaction.Open.Count == 0)
        {
            Advance(transaction, done.Slot);
        }

        if (isReleased)
        {
            GiveBack(transaction, done.Object);
        }
    }

    /// <summary>All that was put is decided.</summary>
    private void Advance(Transaction transaction, long slot)
    {
        switch (transaction.Step)
        {
            case TransactionStep.Holding:
                transaction.Step = TransactionStep.Committing;
                Put(transaction, 0, transaction.Request!.Value.Batch, Without(transaction.Share!, 0, ShareKind.Commit, Batch.NoOp));
                break;
            case TransactionStep.Committing:
                Committed++;
                (transaction.Step, transaction.IsCommitted) = (TransactionStep.Executing, true);
                AskStates(transaction);
                break;
            case TransactionStep.Fencing:
                Fence(transaction, slot);
                break;
            case TransactionStep.Releasing:
                Close(transaction);
                break;
            case TransactionStep.Closing:
                End(transaction);
                break;
            default:
                break;
        }
    }

    /// <summary>The commit is executed here, so the home comes first in every order in which it is seen; now the others.</summary>
    private void OnTieKnown(TieKnown known)
    {
        SettleIfTied(known);
        if (_holders.TryGetValue(known.Object, out var transaction) && transaction.Step == TransactionStep.Executing && known.Executed >= transaction.Share!.Home.Slot)
        {
            Release(transaction);
        }
    }

    private void Release(Transaction transaction)
    {
        Touch(transaction);
        transaction.Step = TransactionStep.Releasing;
        for (var index = 1; index < transaction.Objects.Length; index++)
        {
            if (transaction.Reserved[index].Tie is { Kind: ShareKind.Hold } hold && hold.Id == transaction.Share!.Id)
            {
                var (batch, kind) = transaction.IsCommitted ? (hold.Command, ShareKind.Release) : (Batch.NoOp, ShareKind.Abandon);
                Put(transaction, index, batch, hold.Of(kind));
            }
        }

        if (!transaction.IsCommitted)
        {
            // Each brief hold is abandoned by itself, and all look at the home first.
            GiveBack(transaction, transaction.Objects[0]);
        }

        if (transaction.Open.Count == 0)
        {
            Close(transaction);
        }
    }

    private void Close(Transaction transaction)
    {
        if (!transaction.IsCommitted)
        {
            End(transaction);
            return;
        }

        transaction.Step = TransactionStep.Closing;
        Put(transaction, 0, Batch.NoOp, null);
    }

    // Transactions that somebody has left.

    /// <summary>What is in its slot at home says how it ended. When there is nothing yet, something else is put there.</summary>
    private void BringToEnd(Transaction transaction)
    {
        var share = transaction.Share!;
        for (var index = 1; transaction.IsCommitted && index < share.Places.Count; index++)
        {
            if (transaction.Reserved[index].Decided < share.Places[index].Slot)
            {
                // There is a hold that this replica does not know of: whoever owns the object now is another.
                GiveBack(transaction, transaction.Objects[index], isStale: true);
                Fail(transaction);
                return;
            }
        }

        Settled++;
        Fence(transaction, transaction.Reserved[0].Decided);
    }

    /// <param name="last">The last slot of the home.</param>
    private void Fence(Transaction transaction, long last)
    {
        if (!transaction.IsCommitted && last < transaction.Share!.Home.Slot)
        {
            transaction.Step = TransactionStep.Fencing;
            Put(transaction, 0, Batch.NoOp, null);
        }
        else
        {
            Release(transaction);
        }
    }
}
