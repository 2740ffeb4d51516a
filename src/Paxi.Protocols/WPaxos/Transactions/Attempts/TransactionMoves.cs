using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Moves objects towards the clients of their transactions, by counting a transaction as a request for each of its
/// objects. It runs at the owner of its first object, so the others move only together with that one. The next such
/// transaction would otherwise take them back.
/// </summary>
internal sealed class TransactionMoves(
    ContendedObjects contended, OwnerTable table, Reservations reservations, ObjectMoves moves, HomeReturns returns)
{
    /// <inheritdoc cref="ObjectMoves.TargetFor"/>
    public ReplicaId? TargetFor(ObjectKey key, OwnedRequest request) => moves.TargetFor(key, request);

    /// <inheritdoc cref="ObjectMoves.WasHandedOver"/>
    public bool WasHandedOver(ObjectKey key) => moves.WasHandedOver(key);

    /// <summary>A return costs a phase 1 at every replica, which the waiting transactions need more.</summary>
    public void PauseReturns(bool hasBacklog) => returns.IsPaused = hasBacklog;

    /// <summary>A failed attempt or a settlement may also have taken objects from their home zones.</summary>
    public void OnEnded(Transaction transaction)
    {
        if (transaction is not ClientTransaction { IsComplete: true })
        {
            Array.ForEach(transaction.Objects, returns.Postpone);
        }
    }

    /// <summary>Call this when the primary is free, and before the next transaction reserves it.</summary>
    public void OnCompleted(ClientTransaction group)
    {
        HashSet<ObjectKey> handedOver = [];
        foreach (var transaction in group.Requests)
        {
            OnCompleted(transaction, handedOver);
        }
    }

    private void OnCompleted(TransactionRequest transaction, HashSet<ObjectKey> handedOver)
    {
        var (first, asked) = (transaction.Objects[0], transaction.Request.Asked);
        if (contended.ClaimantOf(transaction.Objects, asked) is not null)
        {
            // The next such transaction runs here too, wherever its first object is.
            Array.ForEach(transaction.Objects, returns.Postpone);
            return;
        }

        if (transaction.Request.IsResend)
        {
            // It is no demand, but it may have taken objects from their home zones.
            Array.ForEach(transaction.Objects, returns.Postpone);
            return;
        }

        if (table[first] is { IsOwned: true } row)
        {
            if (!handedOver.Contains(first) && moves.Record(first, row.Ballot, asked, isTransaction: true))
            {
                HandOver(first, asked);
            }

            returns.OnUsed(first);
        }

        var target = moves.TargetOf(first);
        foreach (var key in transaction.Objects.Skip(1).Where(key => table[key].IsOwned))
        {
            _ = moves.Record(key, table[key].Ballot, asked, isTransaction: true);
            returns.Postpone(key);
            if (target is { } to)
            {
                HandOver(key, to);
            }
        }

        void HandOver(ObjectKey key, ReplicaId to)
        {
            // The objects after the primary are free earlier, so the next transaction may have them.
            if (reservations.HolderOf(key) is null && handedOver.Add(key))
            {
                moves.HandOver(key, to);
            }
        }
    }
}
