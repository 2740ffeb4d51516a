using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part in catching up. It copies an object's whole state from a peer, like a snapshot in Raft, and never
/// single slots. It learns that an object is behind from a gap in its slots, from another role, or by comparing its
/// table with a peer's. It then chooses between the two kinds of fetch, and runs their retransmission timer. It also
/// answers the same requests of peers.
/// </summary>
internal sealed class LearnerCatchUp
{
    private readonly LearnerContext _learner;
    private readonly LearnerTable _table;
    private readonly StateFetch _fetch;
    private readonly BulkFetch _bulk;
    private readonly TableComparer _comparer;
    private readonly RecentObjects _recent;
    private readonly StateSender _sender;
    private readonly SplitStates _split = new();

    public LearnerCatchUp(LearnerContext learner, ExecutedObjects objects)
    {
        var replica = learner.Replica;
        var options = learner.Options;
        _learner = learner;
        _table = objects.Table;
        _fetch = new StateFetch(replica, options.RetransmitInterval);
        _bulk = new BulkFetch(replica, options, _table, _fetch);
        _comparer = new TableComparer(replica, options, _table, _bulk, learner.Clock);
        _recent = RetainedTables.Take<RecentObjects>(replica) is { } recent && RetainedTables.QuorumsRemain(replica)
            ? recent
            : new RecentObjects(replica, options, _table);
        _sender = new StateSender(replica, objects);
        Readiness = new LearnerReadiness(learner, objects, _fetch, _bulk, _comparer);
        Readiness.HasCaughtUp = Readiness.WasCaughtUp;
    }

    public LearnerReadiness Readiness { get; }

    /// <summary>The number of answers that came from replicas that are not members.</summary>
    public long RefusedCount { get; private set; }

    private bool IsFetching => _fetch.Count > 0 || _bulk.Count > 0 || _comparer.IsRunning;

    private TimeSpan Now => _learner.Now;

    /// <summary>Call this after the states have been loaded from the journal.</summary>
    public void OnLoaded()
    {
        if (_table.Objects > 0)
        {
            _recent.OnLoaded(Now);
        }
    }

    public void Start() => Readiness.Start();

    public void Receive(ICatchUpMessage message, IStateInstaller installer)
    {
        switch (message)
        {
            case Missing missing:
                OnMissing(missing);
                break;
            case CompareTables compare:
                _comparer.Start(compare.Peer);
                StartTimer();
                break;
            case AbandonComparison:
                _comparer.Abandon();
                break;
            case RetransmitDue:
                OnRetransmitDue();
                break;
            case StateRequest request:
                // The request may come from a replica that is not a member yet.
                NonVoterCopies.Report(_learner.Replica, request.From);
                _sender.OnStateRequest(request);
                break;
            case BulkStateRequest request:
                _sender.OnBulkRequest(request);
                break;
            case TableRequest request:
                _comparer.OnRequest(request);
                break;
            case RecentRequest request:
                _learner.Replica.Links.Send(request.From, _recent.Answer(request, Now));
                break;
            default:
                OnAnswer(message, installer);
                break;
        }
    }

    /// <summary>Schedules a fetch. Unless it is urgent, slots that are in transit first get time to arrive.</summary>
    public void Fetch(Place place, ReplicaId peer, bool isUrgent)
    {
        _fetch.Want(place.Object, place.Slot, peer, isUrgent ? Now : Now + _learner.Options.RetransmitInterval);
        _bulk.Missed.Add(place, peer, isListed: isUrgent, Now);
        StartTimer();
    }

    public void FetchInBulk(ReplicaId peer, IReadOnlyList<Place> places)
    {
        _bulk.Want(peer, [.. places.Where(place => _table.Executed(place.Object) < place.Slot)], Now);
        StartTimer();
        _bulk.Ask(Now);
    }

    /// <summary>Call this after each change of an object's state.</summary>
    public void OnChanged(Place place, TimeSpan now)
    {
        _recent.Add(place, now);
        _fetch.Reached(place.Object, place.Slot);
        _bulk.Missed.OnExecuted(place, now);
    }

    public void OnHeartbeat(TableQuery query)
    {
        Readiness.Update(query, Now);
        _recent.OnSilent(query.Silent, Now);
    }

    public TableKnown Summary() => Readiness.Summary();

    /// <summary>Tells the roles of the next epoch how far this learner has come.</summary>
    public void KeepForNextEpoch()
    {
        RetainedTables.Keep(_learner.Replica, _recent);
        _learner.Replica.KeepForNextEpoch(nameof(TableKnown), Summary() with { IsFetching = IsFetching });
    }

    public (string Name, object Value)[] Status() =>
        [("caught-up", Readiness.HasCaughtUp ? "yes" : "no"), (StatusKeys.Wanted, _fetch.Count + _bulk.Count)];

    private void OnMissing(Missing missing)
    {
        if (missing is { IsWaitedFor: true, Places.Count: > 8 * StateFetch.MaxPerRequest })
        {
            FetchInBulk(missing.Peer, missing.Places);
            return;
        }

        foreach (var place in missing.Places)
        {
            if (place.Slot > _table.Executed(place.Object))
            {
                Fetch(place, missing.Peer, isUrgent: missing.IsWaitedFor);
            }
        }

        // A new owner asks for one object, and its clients wait.
        if (missing is { IsWaitedFor: true, Places: [var only] })
        {
            _fetch.Prioritize(only.Object);
        }

        if (missing.IsWaitedFor)
        {
            _bulk.Ask(Now);
        }
    }

    /// <summary>Any replica may ask, but only the answers of members are used.</summary>
    private void OnAnswer(ICatchUpMessage message, IStateInstaller installer)
    {
        switch (message)
        {
            case ObjectState state when IsMember(state.From):
                OnState(state, installer);
                break;
            case StatePart part when IsMember(part.From):
                if (_split.Join(part) is { } joined)
                {
                    OnState(joined, installer);
                }

                break;
            case BulkStates answer when IsMember(answer.From):
                OnBulkStates(answer, installer);
                break;
            case TableDigests digests when IsMember(digests.From):
                _comparer.OnDigests(digests);
                break;
            case TableEntries entries when IsMember(entries.From):
                _comparer.OnEntries(entries);
                break;
            case ObjectState or StatePart or BulkStates or TableDigests or TableEntries:
                RefusedCount++;
                break;
            default:
                _learner.Unhandled(message);
                break;
        }
    }

    private void OnState(ObjectState state, IStateInstaller installer)
    {
        _fetch.Measure(state, Now);
        if (!installer.TryRestore(state))
        {
            return;
        }

        installer.Flush();
        _fetch.Answered(state.Place.Object, state.From, Now, _table);
        _comparer.Continue();
        if (_fetch.ShouldRequestMore)
        {
            _bulk.Ask(Now);
        }
    }

    private void OnBulkStates(BulkStates answer, IStateInstaller installer)
    {
        foreach (var state in answer.States)
        {
            installer.TryRestore(state);
        }

        installer.Flush();
        _bulk.OnAnswer(answer, Now);
        _bulk.Ask(Now);
        _comparer.Continue();
    }

    private void OnRetransmitDue()
    {
        _bulk.Ask(Now);
        _comparer.CheckTimeout();
        _comparer.Continue();
        if (!IsFetching)
        {
            _learner.Role.Timers.Cancel(RetransmitDue.Instance);
        }
    }

    private void StartTimer()
    {
        var timers = _learner.Role.Timers;
        if (IsFetching && !timers.IsTimerActive(RetransmitDue.Instance))
        {
            var interval = _learner.Options.RetransmitInterval / 2;
            timers.StartPeriodicTimer(RetransmitDue.Instance, RetransmitDue.Instance, interval);
        }
    }

    private bool IsMember(ReplicaId id) => _learner.Replica.Quorums.IndexOf(id) >= 0;

    private sealed record RetransmitDue : INoSerializationVerificationNeeded, ICatchUpMessage, ILearnerTimer
    {
        public static readonly RetransmitDue Instance = new();
    }
}
