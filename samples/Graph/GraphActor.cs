using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace GraphSample;

/// <summary>
/// The role of <see cref="GraphProtocol"/>: it proposes for its clients, keeps what all propose, and executes what is
/// committed.
/// </summary>
internal sealed class GraphActor : UntypedActor, IWithTimers
{
    private const byte Table = 4;

    /// <summary>Own batches that are not executed; a client that sends more is told to come back.</summary>
    private const int MaxOpen = 64;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Nothing is given up: others may depend on it.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromDays(1);

    private readonly ReplicaContext _context;
    private readonly GraphBug _bug;
    private readonly IObjectStateMachine _machine;
    private readonly RoundTable _rounds;
    private readonly Dictionary<Instance, Vertex> _vertices = [];

    /// <summary>Own batches for which a client waits.</summary>
    private readonly HashSet<Instance> _asked = [];
    private ObjectStates _states;

    // For each member, in their order: its last instance that is known here, and the last one that was executed, with
    // all before it.
    private readonly long[] _known;
    private long[] _executed;

    public GraphActor(ReplicaContext context, GraphBug bug)
    {
        (_context, _bug) = (context, bug);
        _machine = (IObjectStateMachine)context.StateMachine();
        _states = context.ObjectStates(_machine, new SessionLimits());
        _rounds = new RoundTable(context, this, GraphProtocol.Role, Interval, WaitTimeout);
        (_known, _executed) = (new long[context.Members.Length], new long[context.Members.Length]);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, GraphBug bug) =>
        Akka.Actor.Props.Create(() => new GraphActor(context, bug));

    protected override void PreStart()
    {
        foreach (var (_, value) in _context.Store.Read(Table))
        {
            var reader = new WireReader(value);
            Add(Vertex.Read(ref reader));
        }

        foreach (var vertex in _vertices.Values.OrderBy(static vertex => vertex.Instance).ToList())
        {
            if (vertex.Instance.Owner == _context.Self)
            {
                OnWritten(vertex);
            }
            else if (vertex.IsCommitted)
            {
                _context.Observer.Committed(_context.Self, vertex.Instance, vertex.Batch, Ranges(vertex.After));
            }
        }

        Execute();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose:
                OnPropose(propose.Batch);
                break;
            case Persisted { Token: Vertex own }:
                OnWritten(own);
                Execute();
                break;
            case Keep keep:
                OnKeep(keep);
                break;
            case Persisted { Token: Keep keep }:
                OnKept(keep);
                break;
            case Kept kept when _rounds.TryTake<Keeping>(kept.Round, kept.From, out var round):
                round.After = Indexes.Join(round.After, kept.After);
                Advance(round);
                break;
            case RoundsDue:
                _rounds.Repeat();
                break;
            case StatusQuery:
                Sender.Tell(new RoleStatus(GraphProtocol.Role,
                    [new("executed", _executed.Sum().ToString(CultureInfo.InvariantCulture))]));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // What this replica proposes.

    private void OnPropose(Batch batch)
    {
        if (_asked.Count >= MaxOpen)
        {
            _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null));
            return;
        }

        var instance = new Instance(_context.Self, _known[_context.Quorums.IndexOf(_context.Self)] + 1);
        _asked.Add(instance);
        Write(Add(new Vertex(instance, batch, FindConflicts(instance, batch), IsCommitted: false)));
    }

    /// <summary>An own one is on the disk. Only now others may hear of it.</summary>
    private void OnWritten(Vertex vertex)
    {
        _vertices[vertex.Instance] = vertex;
        if (vertex.IsCommitted)
        {
            _context.Observer.Committed(_context.Self, vertex.Instance, vertex.Batch, Ranges(vertex.After));
        }
        else
        {
            _context.Observer.Accepted(_context.Self, vertex.Instance, Ballot.Zero, vertex.Batch, Ranges(vertex.After));
        }

        var number = _rounds.Next();
        var round = new Keeping(new Keep(_context.Self, number, vertex))
        {
            Answered = VoteSet.Empty.With(_context.Quorums.IndexOf(_context.Self)),
        };
        _rounds.Begin(round);
        Advance(round);
    }

    private void Advance(Keeping round)
    {
        var vertex = round.Vertex;
        if (vertex.IsCommitted)
        {
            // Until everybody has it.
            if (round.Answered == VoteSet.All(_context.Members.Length) || _bug == GraphBug.TellsOnce)
            {
                _rounds.End(round);
            }
        }
        else if (_context.Quorums.IsPhase2Quorum(round.Answered) || _bug == GraphBug.AsksNobody)
        {
            _rounds.End(round);
            var committed = vertex with { After = round.After, IsCommitted = true };
            Write(committed);
            if (_bug == GraphBug.CommitsBeforeTheDisk)
            {
                OnWritten(committed);
            }
        }
    }

    private void Write(Vertex vertex) => _context.Journal.Tell(new Persist([Put(vertex)], vertex));

    // What all propose.

    private void OnKeep(Keep keep)
    {
        var vertex = keep.Vertex;
        var isNew = !_vertices.ContainsKey(vertex.Instance);
        if (isNew)
        {
            // From now on it is seen by what conflicts with it.
            var after = Indexes.Join(vertex.After, FindConflicts(vertex.Instance, vertex.Batch));
            Add(vertex with { After = after, IsCommitted = false });
        }

        // Behind all that was written before, also when there is nothing to write.
        _context.Journal.Tell(
            new Persist(vertex.IsCommitted ? [Put(vertex)] : isNew ? [Put(_vertices[vertex.Instance])] : [], keep));
    }

    private void OnKept(Keep keep)
    {
        var vertex = keep.Vertex;
        if (vertex.IsCommitted)
        {
            _vertices[vertex.Instance] = vertex;
            _context.Observer.Committed(_context.Self, vertex.Instance, vertex.Batch, Ranges(vertex.After));
            Execute();
        }
        else
        {
            _context.Observer.Accepted(
                _context.Self, vertex.Instance, Ballot.Zero, vertex.Batch, Ranges(_vertices[vertex.Instance].After));
        }

        _context.Links.Send(keep.From, new Kept(_context.Self, keep.Round, _vertices[vertex.Instance].After));
    }

    private Vertex Add(Vertex vertex)
    {
        _vertices[vertex.Instance] = vertex;
        ref var known = ref _known[_context.Quorums.IndexOf(vertex.Instance.Owner)];
        known = Math.Max(known, vertex.Instance.Index);
        return vertex;
    }

    private static JournalWrite Put(Vertex vertex)
    {
        var (key, value) = (new WireWriter(), new WireWriter());
        key.Replica(vertex.Instance.Owner);
        key.Raw(JournalKey.Of(vertex.Instance.Index));
        vertex.WriteTo(value);
        return JournalWrite.Put(Table, key.WrittenMemory, value.WrittenMemory);
    }

    /// <summary>For each member its last instance that conflicts; of the own owner all that were before.</summary>
    private long[] FindConflicts(Instance instance, Batch batch)
    {
        var after = new long[_known.Length];
        after[_context.Quorums.IndexOf(instance.Owner)] = instance.Index - 1;
        for (var member = 0; member < after.Length; member++)
        {
            var index = _known[member];
            while (index > after[member]
                && !(_vertices.TryGetValue(new Instance(_context.Members[member], index), out var other)
                && Conflicts(other, batch)))
            {
                index--;
            }

            after[member] = index;
        }

        return after;
    }

    private bool Conflicts(Vertex other, Batch batch)
    {
        if (_bug == GraphBug.OverlooksTheUncommitted && !other.IsCommitted)
        {
            return false;
        }

        for (var left = new BatchReader(other.Batch); left.NextBlock();)
        {
            while (left.NextCommand())
            {
                for (var right = new BatchReader(batch); right.NextBlock();)
                {
                    while (right.NextCommand())
                    {
                        if (!left.Body.IsEmpty && !right.Body.IsEmpty
                            && _machine.Conflicts(left.Body.Span, right.Body.Span))
                        {
                            return true;
                        }
                    }
                }
            }
        }

        return false;
    }

    private InstanceRange[] Ranges(IReadOnlyList<long> after) =>
    [
        .. _context.Members.Select((owner, member) => new InstanceRange(owner, 1, after[member]))
            .Where(static range => range.Last > 0),
    ];

    // Execution.

    private void Execute()
    {
        for (var member = 0; member < _executed.Length; member++)
        {
            while (Reach(new Instance(_context.Members[member], _executed[member] + 1)) is { } reach)
            {
                Execute(reach);
            }
        }
    }

    /// <summary>
    /// All that the instance depends on, directly or not, with what was executed; null when some of it is not committed
    /// yet.
    /// </summary>
    private long[]? Reach(Instance instance)
    {
        var (seen, reach) = ((long[])_executed.Clone(), (long[])_executed.Clone());
        ref var own = ref reach[_context.Quorums.IndexOf(instance.Owner)];
        own = Math.Max(own, instance.Index);
        for (var member = 0; member < reach.Length;)
        {
            if (seen[member] == reach[member])
            {
                member++;
                continue;
            }

            if (!_vertices.TryGetValue(new Instance(_context.Members[member], ++seen[member]), out var vertex)
                || !vertex.IsCommitted)
            {
                return null;
            }

            reach = Indexes.Join(reach, vertex.After);
            member = 0;
        }

        return reach;
    }

    /// <summary>
    /// Whoever depends on another one reaches more than that; those that reach each other reach as much, and their
    /// names decide.
    /// </summary>
    private void Execute(long[] reach)
    {
        var open = new List<(long Size, Instance Instance)>();
        for (var member = 0; member < reach.Length; member++)
        {
            for (var index = _executed[member] + 1; index <= reach[member]; index++)
            {
                var instance = new Instance(_context.Members[member], index);
                open.Add((_bug == GraphBug.IgnoresTheGraph ? 0 : Reach(instance)!.Sum(), instance));
            }
        }

        open.Sort();
        _executed = reach;
        open.ForEach(next => Execute(_vertices[next.Instance]));
    }

    private void Execute(Vertex vertex)
    {
        var results = _asked.Remove(vertex.Instance) ? new ResultBlocks(vertex.Batch.Count) : null;
        for (var reader = new BatchReader(vertex.Batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                _states = _bug == GraphBug.ForgetsSessions
                    ? _context.ObjectStates(_machine, new SessionLimits())
                    : _states;
                _states.Execute(
                    ObjectsOf(reader.Body),
                    BatchWriter.Block(reader.Session, reader.Lowest, [(reader.Sequence, reader.Body)]),
                    results);
            }
        }

        _context.Observer.Executed(_context.Self, vertex.Instance, vertex.Batch);
        if (results is not null)
        {
            _context.Role(KernelRoles.Gateway).Tell(
                new Executed(vertex.Instance.Index, Ballot.Zero, vertex.Instance.Index, results.ToBlocks()));
        }
    }

    /// <summary>
    /// The sessions of the first one tell a command that comes again. One that cannot be read has no objects, and no
    /// effect.
    /// </summary>
    private ObjectKey[] ObjectsOf(ReadOnlyMemory<byte> command)
    {
        var objects = new List<ObjectKey>();
        try
        {
            if (!command.IsEmpty)
            {
                _machine.ListObjects(command.Span, objects);
            }
        }
        catch (InvalidCommandException)
        {
            objects.Clear();
        }

        return objects.Count == 0 ? [default] : [.. objects];
    }

    private sealed class Keeping(Keep keep) : Round(keep.Round, keep)
    {
        public Vertex Vertex => keep.Vertex;

        public IReadOnlyList<long> After { get; set; } = keep.Vertex.After;
    }
}
