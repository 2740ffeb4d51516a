using Akka.Actor;
using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Fetches the objects in which this replica is behind. It copies an object's whole state from a peer, like a snapshot
/// in Raft, and never single slots. It chooses between the two kinds of fetch, and runs their retransmission timer.
/// </summary>
/// <param name="tick">The timer's key and message, for which the learner calls <see cref="OnTick"/>.</param>
internal sealed class LearnerCatchUp(
    WPaxosOptions options, LearnerTable table, StateFetch fetch, BulkFetch bulk, TableComparer comparer,
    IWithTimers role, object tick, ITimeProvider clock)
{
    public int WantedCount => fetch.Count + bulk.Count;

    public bool IsFetching => fetch.Count > 0 || bulk.Count > 0 || comparer.IsRunning;

    private TimeSpan Now => clock.MonotonicClock;

    public void OnMissing(Missing missing)
    {
        if (missing is { IsWaitedFor: true, Places.Count: > 8 * StateFetch.MaxPerRequest })
        {
            FetchInBulk(missing.Peer, missing.Places);
            return;
        }

        foreach (var place in missing.Places)
        {
            if (place.Slot > table.Executed(place.Object))
            {
                Fetch(place, missing.Peer, isUrgent: missing.IsWaitedFor);
            }
        }

        // A new owner asks for one object, and its clients wait.
        if (missing is { IsWaitedFor: true, Places: [var only] })
        {
            fetch.Prioritize(only.Object);
        }

        if (missing.IsWaitedFor)
        {
            bulk.Ask(Now);
        }
    }

    /// <summary>Schedules a fetch. Unless it is urgent, slots that are in transit first get time to arrive.</summary>
    public void Fetch(Place place, ReplicaId peer, bool isUrgent)
    {
        fetch.Want(place.Object, place.Slot, peer, isUrgent ? Now : Now + options.RetransmitInterval);
        bulk.Missed.Add(place, peer, isListed: isUrgent, Now);
        StartTimer();
    }

    public void FetchInBulk(ReplicaId peer, IReadOnlyList<Place> places)
    {
        bulk.Want(peer, [.. places.Where(place => table.Executed(place.Object) < place.Slot)], Now);
        StartTimer();
        bulk.Ask(Now);
    }

    public void Compare(ReplicaId peer)
    {
        comparer.Start(peer);
        StartTimer();
    }

    public void OnExecuted(Place place, TimeSpan now)
    {
        fetch.Reached(place.Object, place.Slot);
        bulk.Missed.OnExecuted(place, now);
    }

    public void OnArrived(ObjectState state) => fetch.Measure(state, Now);

    public void OnRestored(ObjectState state)
    {
        fetch.Answered(state.Place.Object, state.From, Now, table);
        comparer.Continue();
        if (fetch.ShouldRequestMore)
        {
            bulk.Ask(Now);
        }
    }

    public void OnRestored(BulkStates answer)
    {
        bulk.OnAnswer(answer, Now);
        bulk.Ask(Now);
        comparer.Continue();
    }

    public void OnTick()
    {
        bulk.Ask(Now);
        comparer.CheckTimeout();
        comparer.Continue();
        if (!IsFetching)
        {
            role.Timers.Cancel(tick);
        }
    }

    private void StartTimer()
    {
        if (IsFetching && !role.Timers.IsTimerActive(tick))
        {
            role.Timers.StartPeriodicTimer(tick, tick, options.RetransmitInterval / 2);
        }
    }
}
