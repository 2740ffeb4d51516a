using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part in transactions (TransactionMessages.cs). It executes dry runs for the router, tells it which
/// receipts and ties the objects have, and has those removed that are no longer needed.
/// </summary>
internal sealed class LearnerTransactions(LearnerContext learner, ExecutedObjects objects)
{
    private readonly LearnerTable _table = objects.Table;
    private readonly GroupRunner _groups = new(learner.Replica, objects.States);
    private readonly IReceiptRemoval _removal = learner.Options.NeedsCleanupSlots
        ? new ReceiptCleanup(learner.Replica, learner.Options, objects.Table, objects.Receipts)
        : new ReceiptForgetting(learner.Replica, learner.Options, objects.Receipts);

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case GroupQuery query:
                OnGroupQuery(query, sender);
                break;
            case Executed results:
                // A group's results follow its execution, so that backups and reads in the mode "any" find it.
                learner.Tell(KernelRoles.Gateway, results);
                break;
            case ReceiptQuery query:
                OnReceiptQuery(query, sender);
                break;
            case CoverageKnown known:
                if (_removal is not ReceiptForgetting forgetting || !forgetting.TryTake(known))
                {
                    learner.Tell(WPaxosRoles.Owners, known);
                }

                break;
            case TieQuery query:
                objects.Ties.OnQuery(query, sender);
                break;
            case Ties.CheckDue:
                objects.Ties.CheckDeadlines();
                break;
            default:
                learner.Unhandled(message);
                break;
        }
    }

    public void OnHeartbeat() => _removal.Step(learner.Now);

    public (string Name, object Value)[] Status() =>
        [("tied", objects.Ties.Count), ("receipts", objects.Receipts.Objects.Count)];

    /// <summary>Dry-runs a group of transactions only once, although the router repeats the query.</summary>
    private void OnGroupQuery(GroupQuery query, IActorRef router)
    {
        if (query.IsAnswered || !CheckExecutedSlots(query.Places, router))
        {
            return;
        }

        if (_removal.PlanDrops(query.Places) is { } drops)
        {
            query.IsAnswered = true;
            var tried = _groups.Try(query);
            tried.Drops = drops;
            router.Tell(tried, learner.Self);
        }
    }

    /// <summary>Whether each object is executed exactly to its slot. Reports those beyond it to the router.</summary>
    private bool CheckExecutedSlots(IReadOnlyList<Place> places, IActorRef router)
    {
        foreach (var place in places.Where(place => _table.Executed(place.Object) > place.Slot))
        {
            // Another replica decided that slot, and the local owner actor has not been told of its ballot.
            router.Tell(new BallotSeen(place.Object, _table.Find(place.Object).Ballot), learner.Self);
        }

        return places.All(place => _table.Executed(place.Object) == place.Slot);
    }

    private void OnReceiptQuery(ReceiptQuery query, IActorRef router)
    {
        var hasReceipt = query.Places.Any(place => objects.Receipts.Has(place.Object, query.Id));
        if (hasReceipt || query.Places.All(place => _table.Executed(place.Object) >= place.Slot))
        {
            router.Tell(new ReceiptKnown(query.Number, hasReceipt), learner.Self);
        }
    }
}
