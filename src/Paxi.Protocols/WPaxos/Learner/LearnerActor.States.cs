using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// The states of objects: their expiring results, their transfer between replicas, and trial runs of transactions.
internal sealed partial class LearnerActor
{
    /// <summary>An answer to a request for states ends with the one that takes it past this.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    private void OnExpiryTick()
    {
        RunExpiry();
        _checkpointer.RewriteIfDue(Now);
        var pause = _expiry.IsDue ? TimeSpan.FromMilliseconds(1) : ResultExpiry.IntervalOf(_options.ResultRetention);
        Timers.StartSingleTimer(ExpiryTick.Instance, ExpiryTick.Instance, pause);
    }

    /// <summary>Not while a slot is executed: in a transaction, objects have borrowed states.</summary>
    private void LimitResults()
    {
        if (_expiry.IsFull)
        {
            RunExpiry();
        }
    }

    private void RunExpiry()
    {
        if (_expiry.Run() is > 0 and var bytes)
        {
            _context.Observer.ResultsExpired(_self, bytes);
        }
    }

    private int ExpireResults(ObjectKey key, ResultMark mark)
    {
        _states.ExpireResults(key, mark);
        if (mark.DroppedBytes > 0)
        {
            _checkpointer.OnResultsExpired(key, Now);
        }

        return 0;
    }

    // Fetching missing state.

    private void OnTableQuery(TableQuery query)
    {
        if (query.HasCompared && !_hasCaughtUp && _recovered.TrySettle(Now))
        {
            _changes.HasCaughtUp = _hasCaughtUp = true;
        }

        Sender.Tell(new TableKnown(_table.Objects, _table.Digest, _hasCaughtUp, _fetch.Dropped), Self);
    }

    private void OnMissing(Missing missing)
    {
        foreach (var place in missing.Places)
        {
            if (place.Slot > _table.Executed(place.Object))
            {
                var delay = missing.IsWaitedFor ? TimeSpan.Zero : _options.RetransmitInterval;
                Want(place.Object, place.Slot, missing.Peer, delay);
            }
        }

        if (missing.IsWaitedFor)
        {
            AskNow();
        }
    }

    private void OnCover(Cover cover)
    {
        foreach (var place in cover.Places.Where(place => _table.Executed(place.Object) < place.Slot))
        {
            Want(place.Object, place.Slot, cover.Peer, TimeSpan.Zero);
        }

        AskNow();
        _checkpointer.OnCover(cover);
    }

    private void Want(ObjectKey key, long slot, ReplicaId peer, TimeSpan after)
    {
        _fetch.Want(key, slot, peer, Now + after);
        TickIfBusy();
    }

    private void TickIfBusy()
    {
        if ((_fetch.Count > 0 || _comparer.IsRunning) && !Timers.IsTimerActive(Tick.Instance))
        {
            Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval / 2);
        }
    }

    private void AskNow() => _fetch.Ask(Now, _table);

    private void OnTick()
    {
        AskNow();
        _comparer.CheckTimeout();
        _comparer.Continue();
        if (_fetch.Count == 0 && !_comparer.IsRunning)
        {
            Timers.Cancel(Tick.Instance);
        }
    }

    /// <summary>An object's state replaces whatever slots of it are missing here.</summary>
    private void OnState(ObjectState state)
    {
        var place = state.Place;
        if (place.Slot is < 1 or > Validation.LargestSlot
            || (place.Slot > _table.Executed(place.Object) && !TryRestore(state)))
        {
            return;
        }

        _fetch.Answered(place.Object, state.From, Now, _table);
        _comparer.Continue();
        if (_fetch.ShouldRequestMore)
        {
            AskNow();
        }
    }

    /// <summary>Returns false if the bytes are not a valid state.</summary>
    private bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        _changes.Before(place.Object);
        try
        {
            ReadTied(place.Object, state.State);
        }
        catch (WireFormatException damage)
        {
            _refused++;
            _log.Error("Refused the state of object {0} from {1}: {2}", place.Object, state.From, damage.Message);
            return false;
        }

        _restored++;
        Advance(place, place.Object.Length + state.State.Length);
        ObserveRestored(place);
        _passed.Add(place);
        Drain();
        Finish();
        return true;
    }

    private void ObserveRestored(Place place)
    {
        if (_isObserved)
        {
            _context.Observer.Restored(_self, _context.Observer.LogOf(place.Object), place.Slot);
        }
    }

    /// <summary>Sends states that a peer lacks. If they do not fit into one answer, the peer asks again.</summary>
    private void OnStateRequest(StateRequest request)
    {
        var bytes = 0;
        var count = Math.Min(request.Places.Count, StateFetch.MaxPerRequest);
        for (var index = 0; index < count && bytes < MaxAnswerBytes; index++)
        {
            var place = _table.Find(request.Places[index].Object);
            if (place.Slot > request.Places[index].Slot)
            {
                var state = StateToSend(place.Object);
                bytes += state.Length;
                _context.Links.Send(request.From, new ObjectState(_self, place, state));
            }
        }
    }

    private ReadOnlyMemory<byte> StateToSend(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteTied(key, _states, _ties.Of(key), writer);
        if (writer.Length > WPaxosWire.LargestPart)
        {
            // The proposer of the transaction checked the size with its own state, in which results may have expired.
            ExpireResults(key, new ResultMark { CoversAll = true });
            writer.Clear();
            WPaxosWire.WriteTied(key, _states, _ties.Of(key), writer);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Restores an object's state and its tie from another replica or a checkpoint.</summary>
    /// <exception cref="WireFormatException">The bytes are not the state of an object. Nothing was changed.</exception>
    private void ReadTied(ObjectKey key, ReadOnlyMemory<byte> tied)
    {
        var (tie, state) = WPaxosWire.ReadTie(tied);
        _states.ReadObject(key, state);
        _ties.Set(key, tie);
    }

    /// <summary>A trial run executes the command, and then restores the objects' states.</summary>
    private void OnStatesQuery(StatesQuery query)
    {
        foreach (var place in query.Places.Where(place => _table.Executed(place.Object) > place.Slot))
        {
            // Another replica decided that slot. Its state arrived without the owner here being told.
            Sender.Tell(new BallotSeen(place.Object, _table.Find(place.Object).Ballot), Self);
        }

        if (query.Places.Any(place => _table.Executed(place.Object) != place.Slot))
        {
            return;
        }

        ObjectKey[] objects = [.. query.Places.Select(static place => place.Object)];
        var room = query.MostBytes;
        ReadOnlyMemory<byte>[] before =
            [.. objects.Select(Executor.StateOf).TakeWhile(state => (room -= state.Length) >= 0)];
        ReadOnlyMemory<byte>[]? after = null;
        if (room >= 0 && query.Tried is { } command)
        {
            _states.Try(objects, command);
            after = Array.ConvertAll(objects, Executor.StateOf);
            Executor.Replace(objects, before);
        }

        Sender.Tell(new StatesKnown(query.Number, room >= 0 ? before : null, after), Self);
    }

    private sealed record ExpiryTick : INoSerializationVerificationNeeded
    {
        public static readonly ExpiryTick Instance = new();
    }
}
