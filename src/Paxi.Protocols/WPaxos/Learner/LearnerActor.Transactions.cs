using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Transactions. An object whose last slot is a hold or a commit is tied to a transaction; that belongs to its state, in checkpoints and on the way to other replicas.
internal sealed partial class LearnerActor
{
    /// <summary>Objects that the owners are told to settle at a time.</summary>
    private const int MaxUnsettled = 64;

    /// <summary>The objects that are tied, each with its share and the time when somebody should have brought that to an end.</summary>
    private readonly SortedDictionary<ObjectKey, Tie> _ties = [];
    private readonly Dictionary<ObjectKey, (long Slot, IActorRef Asker)> _tieAskers = [];
    private readonly Queue<ObjectKey> _tiesToTell = new();
    private readonly Random _random;

    private SlotExecutor Executor => field ??= new SlotExecutor(_states, Complete);

    private void ExecuteShare(Proposal proposal, ResultBlocks? results)
    {
        var key = proposal.Place.Object;
        if (Executor.Execute(proposal, TieOf(key), results) is { } tie)
        {
            BeTied(key, tie);
        }
        else
        {
            _ties.Remove(key);
        }
    }

    // Ties.

    private void BeTied(ObjectKey key, Share share)
    {
        _ties[key] = new Tie(share) { Until = Now + Patience };
        if (!Timers.IsTimerActive(TieLook.Instance))
        {
            Timers.StartPeriodicTimer(TieLook.Instance, TieLook.Instance, _options.ElectionTimeout);
        }
    }

    /// <summary>Not the same everywhere, so that one replica settles it before the others try.</summary>
    private TimeSpan Patience => 4 * _options.ElectionTimeout * (1 + _random.NextDouble());

    private void LookAfterTies()
    {
        var unsettled = new List<ObjectKey>();
        foreach (var (key, tie) in _ties)
        {
            if (tie.Until <= Now && unsettled.Count < MaxUnsettled)
            {
                tie.Until = Now + Patience;
                unsettled.Add(key);
            }
        }

        if (unsettled.Count > 0)
        {
            _context.Role(WPaxosRoles.Owners).Tell(new Unsettled(unsettled), Self);
        }

        if (_ties.Count == 0)
        {
            Timers.Cancel(TieLook.Instance);
        }
    }

    /// <summary>Takes the state of an object with its tie, as another replica or a checkpoint has it.</summary>
    /// <exception cref="WireFormatException">The bytes are no state of an object; nothing was changed.</exception>
    private void ReadTied(ObjectKey key, ReadOnlyMemory<byte> tied)
    {
        var (tie, state) = WPaxosWire.ReadTie(tied);
        _states.ReadObject(key, state);
        if (tie is null)
        {
            _ties.Remove(key);
        }
        else
        {
            BeTied(key, tie);
        }
    }

    private Share? TieOf(ObjectKey key) => _ties.GetValueOrDefault(key)?.Share;

    // What the owners ask.

    private void OnTieQuery(TieQuery query)
    {
        if (_table.Executed(query.Object) < query.Slot)
        {
            _tieAskers[query.Object] = (query.Slot, Sender);
        }
        else
        {
            TellTie(query.Object, Sender);
        }
    }

    private void TellTie(ObjectKey key, IActorRef asker) => asker.Tell(new TieKnown(key, _table.Executed(key), TieOf(key)), Self);

    /// <summary>At the end of a message: in the middle a slot may count as executed whose tie is not noted yet.</summary>
    private void TellTies()
    {
        while (_tiesToTell.TryDequeue(out var key))
        {
            if (_tieAskers.Remove(key, out var waiting))
            {
                TellTie(key, waiting.Asker);
            }
        }
    }

    /// <summary>The command is tried: it is executed, and the objects have their states back afterwards.</summary>
    private void OnStatesQuery(StatesQuery query)
    {
        foreach (var place in query.Places.Where(place => _table.Executed(place.Object) > place.Slot))
        {
            // Another replica has got that decided, and its state came without a word to the owner here, which would never find out.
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

    private sealed class Tie(Share share)
    {
        public Share Share => share;

        public TimeSpan Until { get; set; }
    }

    private sealed record TieLook : INoSerializationVerificationNeeded
    {
        public static readonly TieLook Instance = new();
    }
}
