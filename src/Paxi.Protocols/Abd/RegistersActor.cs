using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Abd;

/// <summary>
/// The storage side of ABD: it answers queries from its registers, and stores the versions that are propagated to it.
/// The paper's readers and writers (<see cref="OperationCoordinator"/>) and the <see cref="TombstoneCollector"/> run in
/// the same mailbox. The replica's state is the durable generation of its <see cref="RegisterTable"/>, a counter that
/// the replicas advance together in order to remove tombstones (see AbdMessages.cs):
/// <code>
/// New (generation 0)       --first epoch, or Admit--------------------------> Voting
/// Voting (generation g)    --a message or a version of a later generation---> Voting in that generation
/// Voting                   --starts in an epoch in which it has no vote-----> New, without its registers
/// </code>
/// A new replica takes part in no quorum. Every change is durable before the message that caused it is answered.
/// </summary>
internal sealed class RegistersActor : RoleActor
{
    /// <summary>The most keys in one message to a new voter.</summary>
    private const int MaxKeys = 1_000;

    /// <summary>The most bytes of those keys, not counting the last one.</summary>
    private const int MaxKeyBytes = 256 << 10;

    /// <summary>The most bytes that are read from the disk for that message. Nobody is answered meanwhile.</summary>
    private const int MaxReadBytes = 8 << 20;

    private readonly ReplicaContext _context;
    private readonly AbdOptions _options;
    private readonly RegisterTable _table;
    private readonly RoundTable _rounds;
    private readonly OperationCoordinator _operations;
    private readonly TombstoneCollector _collector;

    public RegistersActor(ReplicaContext context, AbdOptions options)
    {
        var clock = Context.System.Clock();
        (_context, _options, _table) = (context, options, new RegisterTable(context.Store));
        _rounds = new RoundTable(context, this, AbdProtocol.Registers, options.RetransmitInterval, options.WaitTimeout);
        _operations = new OperationCoordinator(context, options, _table, _rounds, this, clock);
        _collector = new TombstoneCollector(context, options, _table, _rounds, this, clock);
        context.CountTowardsQuota(() => _table.Bytes);
    }

    private bool IsNew => _table.Generation == 0;

    public static Props Props(ReplicaContext context, AbdOptions options) =>
        Akka.Actor.Props.Create(() => new RegistersActor(context, options));

    protected override void PreStart()
    {
        if (!_context.Epoch.Members.Contains(_context.Self))
        {
            // The voters may have removed tombstones of its registers, so it must erase them before it gets a vote.
            Persist(_table.Begin(0), new Synced(_context.Epoch.Number));
        }
        else if (_context.Epoch.Number == 1 && IsNew)
        {
            Persist(_table.Begin(1), new Entering(1));
        }

        foreach (var register in _context.Observer.Watches ? _table.All : [])
        {
            _context.Observer.Holds(_context.Self, NameOf(register), register.Version);
        }

        _collector.Postpone();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case AbdMessage fromPeer:
                OnPeerMessage(fromPeer);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case Propose propose:
                _operations.OnRequests(propose.Batch);
                break;
            case ReadRequests reads:
                _operations.ReadLocally(reads.Batch);
                break;
            case RoundsDue:
                RetransmitOrTimeOut();
                break;
            case TombstoneCollector.ForgetDue:
                _collector.Step();
                break;
            case Admit admit when IsNew:
                Persist(_table.Begin(admit.Generation), new Entering(admit.Generation));
                break;
            case Refresh refresh:
                _operations.OnRefresh(refresh.Objects);
                break;
            case KeysQuery keys when IsNew:
                keys.Refuse("it is new, and has not caught up");
                keys.PassOn(Sender);
                break;
            case KeysQuery keys:
                keys.Add(_table.Keys);
                keys.Needs(_context.Quorums);
                keys.PassOn(Sender);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(null, Ballot.Zero));
                break;
            case Admit or OperationCoordinator.QueueDue:
                break;
            default:
                Unhandled(message);
                break;
        }

        _operations.Flush();
    }

    private void OnPeerMessage(AbdMessage message)
    {
        switch (message)
        {
            case Answer or Stored:
                OnAnswer(message);
                break;
            case List list:
                OnList(list);
                break;
            case var _ when IsNew:
                break;
            case Ask ask:
                OnAsk(ask);
                break;
            case Store store:
                OnStore(store);
                break;
            case Forget forget:
                OnForget(forget);
                break;
        }
    }

    // The query phase.

    private void OnAsk(Ask ask)
    {
        if (ask.Generation <= _table.Generation)
        {
            Reply(ask);
            return;
        }

        var writes = new List<JournalWrite>();
        _table.AdvanceGeneration(ask.Generation, writes);
        Persist(writes, ask);
        if (ask.Registers.Count == 0 && ask.From != _context.Self)
        {
            // Only a collector asks about no registers, and one collector is enough.
            _collector.Postpone();
        }
    }

    /// <summary>Includes the values that the asker lacks, as many as fit. It asks again for the others.</summary>
    private void Reply(Ask ask)
    {
        if (IsNew || _table.Generation < ask.Generation)
        {
            throw new InvariantException(
                "a replica answers only as a voter in the query's generation or a later one",
                $"it is in generation {_table.Generation} and the query in {ask.Generation}");
        }

        var held = new Register[ask.Registers.Count];
        var bytes = 0L;
        for (var index = 0; index < held.Length; index++)
        {
            held[index] = _table.Find(ask.Registers[index].Object);
            var size = held[index].Command.GetValueOrDefault().Length;
            if (held[index].Version <= ask.Registers[index].Version
                || (bytes > 0 && bytes + size > _options.MaxBatchBytes))
            {
                held[index] = held[index] with { Command = null };
            }
            else
            {
                bytes += size;
            }
        }

        _context.Links.Send(ask.From, new Answer(_context.Self, ask.Round, _table.Generation, held));
    }

    // The propagation phase.

    private void OnStore(Store store)
    {
        if (Generations.IsRefused(store.Generation, _table.Generation))
        {
            // The generation in the answer tells the sender that nothing was stored.
            Acknowledge(store);
            return;
        }

        var count = store.Registers.Count;
        var (writes, kept, generation) = (new List<JournalWrite>(count), new List<Register>(count), 0L);
        for (var index = 0; index < count; index++)
        {
            if (_table.Store(store.Registers[index], writes) is { } register)
            {
                kept.Add(register);
                generation = Math.Max(generation, Generations.Of(register.Version));
            }
        }

        // Even without writes the answer waits for the journal, because a later version may not be durable yet.
        _table.AdvanceGeneration(generation, writes);
        Persist(writes, new Storing(store, kept, generation));
    }

    private void OnDurable(Storing storing)
    {
        foreach (var register in storing.Kept)
        {
            _table.Set(register);
            _context.Observer.Holds(_context.Self, NameOf(register), register.Version);
        }

        _table.Reach(storing.Generation);
        Acknowledge(storing.Store);
    }

    private void Acknowledge(Store store) =>
        _context.Links.Send(store.From, new Stored(_context.Self, store.Round, _table.Generation));

    // Answers to the rounds of this replica.

    private void OnAnswer(AbdMessage answer)
    {
        if (answer.Generation > _table.Generation)
        {
            var writes = new List<JournalWrite>();
            _table.AdvanceGeneration(answer.Generation, writes);
            if (writes.Count > 0)
            {
                Persist(writes, new Entering(answer.Generation));
            }
        }

        if (!_rounds.TryTake<Round>(answer.Round, answer.From, out var round))
        {
            return;
        }

        if (round is TombstoneCollector.StepRound step)
        {
            _collector.OnAnswer(step, answer.Generation);
        }
        else
        {
            _operations.OnAnswer(round, answer);
        }
    }

    private void RetransmitOrTimeOut()
    {
        foreach (var round in _rounds.Repeat())
        {
            if (round is TombstoneCollector.StepRound step)
            {
                _collector.OnTimeout(step);
            }
            else
            {
                _operations.OnTimeout(round);
            }
        }
    }

    // Beyond the paper: deletions and new voters.

    private void OnForget(Forget forget)
    {
        var writes = new List<JournalWrite>();
        Register[] forgotten = [.. forget.Registers.Where(tombstone => _table.Forget(tombstone, writes))];
        Persist(writes, forget with { Registers = forgotten });
    }

    private void OnList(List list)
    {
        ObjectKey? after = list.Registers.Count == 0 ? null : list.Registers[0].Object;
        var (names, nameBytes, readBytes) = (new List<Register>(), 0, 0);
        foreach (var (name, read) in IsNew ? [] : _table.NamesAfter(after))
        {
            names.Add(name);
            (nameBytes, readBytes) = (nameBytes + name.Size, readBytes + read);
            if (names.Count == MaxKeys || nameBytes > MaxKeyBytes || readBytes > MaxReadBytes)
            {
                break;
            }
        }

        _context.Links.Send(list.From, new Listed(_context.Self, list.Round, _table.Generation, names));
    }

    /// <param name="token"><see cref="OnPersisted"/> gets it when these and all earlier writes are durable.</param>
    private void Persist(IReadOnlyList<JournalWrite> writes, object token) =>
        _context.Journal.Tell(new Persist(writes, token));

    private void OnPersisted(object token)
    {
        switch (token)
        {
            case Storing storing:
                OnDurable(storing);
                break;
            case Ask ask:
                _table.Reach(ask.Generation);
                Reply(ask);
                break;
            case Entering entering:
                _table.Reach(entering.Generation);
                break;
            case Forget forget:
                foreach (var tombstone in forget.Registers)
                {
                    _table.Remove(tombstone);
                    _context.Observer.Forgets(_context.Self, NameOf(tombstone), tombstone.Version);
                }

                break;
            case Synced synced:
                _context.Role(KernelRoles.Epochs).Tell(synced, Self);
                break;
        }
    }

    private string NameOf(in Register register) => _context.Observer.LogOf(register.Object);

    protected override RoleStatus Status() => StatusOf(AbdProtocol.Registers,
        (StatusKeys.Objects, _table.Count - _table.DeletedCount),
        ("deleted", _table.DeletedCount),
        ("generation", _table.Generation),
        ("requests", _operations.OpenRequests));

    /// <summary>A journal token: the versions of a <see cref="Store"/> that were new, and their generation.</summary>
    internal sealed record Storing(Store Store, IReadOnlyList<Register> Kept, long Generation);

    /// <summary>A journal token: the generation that this replica enters.</summary>
    private sealed record Entering(long Generation);
}
