using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Abd;

/// <summary>
/// Runs the reads and writes of this replica's clients on quorums, as the reader and writer of the ABD paper. An
/// operation is in one of two phases. In each it waits in a queue, and then shares a round with other operations.
/// <code>
/// Write   Query --phase-1 quorum--> the client gets a higher version, and sends the write again with it
///         Propagation --phase-2 quorum--> done
/// Read    Query --phase-1 quorum--> done, if a phase-2 quorum has the highest version; otherwise
///         Propagation (the write-back) --phase-2 quorum--> done
/// </code>
/// A read returns to the query phase if its value did not fit an answer, or its write-back is refused. When a round
/// times out, its operations are dropped and their clients retry.
/// </summary>
internal sealed class OperationCoordinator(
    ReplicaContext context, AbdOptions options, RegisterTable table, RoundTable rounds, IWithTimers role,
    ITimeProvider clock)
{
    /// <summary>The most bytes of commands in open operations.</summary>
    private const long MaxRequestBytes = 64 << 20;

    /// <summary>
    /// A write that is more generations (see AbdMessages.cs) ahead than this is left to another replica, so that a
    /// client cannot advance the generation with a number that it made up.
    /// </summary>
    private const long MaxGenerationsAhead = 1_024;

    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);
    private readonly OverwrittenObjects _objects = new((IObjectStateMachine)context.StateMachine());
    private readonly RequestDesk _clients = new(context, options.MaxWaiting, MaxRequestBytes);
    private readonly RoundQueue<Operation> _toQuery = options.CreateAskingQueue<Operation>();
    private readonly RoundQueue<Operation> _toPropagate = options.CreateStoringQueue<Operation>();

    /// <summary>The number of refreshes in either phase.</summary>
    private int _openRefreshes;

    private enum Kind
    {
        Read,
        Write,

        /// <summary>A new voter's read. It has no client, and ends when this replica has the value too.</summary>
        Refresh,
    }

    public int OpenRequests => _clients.Open;

    public void OnRequests(Batch batch)
    {
        var overdue = clock.MonotonicClock - options.MaxWait;
        foreach (var request in _clients.Take(batch, isLate: _toQuery.Since < overdue || _toPropagate.Since < overdue))
        {
            if (!_objects.TryFind(request.Body, out var key, out var isRead))
            {
                _clients.Answer(request, CommandStatus.Invalid, _objects.Result);
            }
            else if (isRead || request.Given.IsEmpty)
            {
                Query(new Operation(isRead ? Kind.Read : Kind.Write, request, table.Find(key), default, 0));
            }
            else
            {
                OnVersionedWrite(request, key);
            }
        }
    }

    public void OnRefresh(IReadOnlyList<Register> objects)
    {
        _openRefreshes += objects.Count;
        foreach (var register in objects)
        {
            Query(new Operation(Kind.Refresh, default, register, default, 0));
        }
    }

    /// <summary>Answers reads from this replica's registers, which may be stale.</summary>
    public void ReadLocally(Batch batch)
    {
        foreach (var request in _clients.Take(batch))
        {
            if (_objects.TryFind(request.Body, out var key, out var isRead) && isRead)
            {
                AnswerRead(request, table.Find(key));
            }
            else
            {
                _clients.Answer(request, CommandStatus.Invalid, "only a read can be answered by one replica alone");
            }
        }
    }

    /// <summary>After each message: begins the rounds that are due, and sends the answers to clients.</summary>
    public void Flush()
    {
        var now = clock.MonotonicClock;
        while (_toQuery.Wait(now) == TimeSpan.Zero)
        {
            BeginQuery(_toQuery.Take(now));
        }

        while (_toPropagate.Wait(now) == TimeSpan.Zero)
        {
            BeginPropagation(_toPropagate.Take(now));
        }

        if ((_toQuery.Wait(now) ?? _toPropagate.Wait(now)) is { } wait && !role.Timers.IsTimerActive(QueueDue.Instance))
        {
            role.Timers.StartSingleTimer(QueueDue.Instance, QueueDue.Instance, wait);
        }

        _clients.Send();
    }

    /// <summary>Handles a member's first answer in an open round.</summary>
    public void OnAnswer(Round round, AbdMessage answer)
    {
        switch (round)
        {
            case QueryRound query:
                query.Merge(context.Quorums.IndexOf(answer.From), answer);
                EndQueryOnQuorum(query);
                break;
            case PropagationRound propagation:
                OnAcknowledged(propagation, answer.Generation);
                break;
        }
    }

    public void OnTimeout(Round round)
    {
        switch (round)
        {
            case QueryRound query:
                _toQuery.Open--;
                query.Operations.ForEach(Abandon);
                break;
            case PropagationRound propagation:
                _toPropagate.Open--;
                propagation.Operations.ForEach(Abandon);
                break;
        }
    }

    // The query phase.

    private void Query(Operation operation) =>
        _toQuery.Add(operation, operation.Register.Object.Length, clock.MonotonicClock);

    /// <summary>This replica's registers are the first answer, unless it is new.</summary>
    private void BeginQuery(List<Operation> operations)
    {
        var generation = table.Generation;
        var self = generation > 0 ? VoteSet.Empty.With(_selfIndex) : VoteSet.Empty;
        var known = new Register[operations.Count];
        for (var index = 0; index < known.Length; index++)
        {
            var register = table.Find(operations[index].Register.Object);
            operations[index] = operations[index] with { Register = register, Holders = self, Generation = generation };
            known[index] = register with { Command = null };
        }

        var ask = new Ask(context.Self, rounds.Next(), generation, known);
        var round = new QueryRound(ask, operations) { Answered = self };
        rounds.Begin(round);
        EndQueryOnQuorum(round);
    }

    private void EndQueryOnQuorum(QueryRound round)
    {
        if (!context.Quorums.IsPhase1Quorum(round.Answered))
        {
            return;
        }

        End(round, _toQuery);
        Span<byte> version = stackalloc byte[sizeof(long)];
        foreach (var operation in round.Operations)
        {
            var found = operation.Register;
            if (operation.Kind == Kind.Write)
            {
                // The client keeps the version, so a retry at another replica is the same write.
                BinaryPrimitives.WriteInt64LittleEndian(version, Generations.Next(found.Version, round.Generation));
                _clients.Answer(operation.Request, CommandStatus.Continue, version);
            }
            else if (found.Command is null)
            {
                // The value did not fit the answer.
                Query(operation);
            }
            else if (found.Version.Number == 0 || IsPropagated(operation, operation.Holders))
            {
                Complete(operation);
            }
            else
            {
                Propagate(operation);
            }
        }
    }

    // The propagation phase.

    private void OnVersionedWrite(in ClientRequest request, ObjectKey key)
    {
        if (!BinaryPrimitives.TryReadInt64LittleEndian(request.Given.Span, out var number) || number <= 0)
        {
            _clients.Answer(request, CommandStatus.Invalid, "no replica has chosen this version");
            return;
        }

        var version = new RegisterVersion(number, new UInt128(request.Session, (ulong)request.Sequence));
        var generation = Generations.Of(version);
        if (generation > table.Generation + MaxGenerationsAhead)
        {
            // This replica may be new or far behind. Others may have stored the write, so it must not be refused.
            _clients.Drop(request);
            return;
        }

        var register = new Register(key, version, _objects.Kept(request.Body));
        Propagate(new Operation(Kind.Write, request, register, default, generation));
    }

    private void Propagate(Operation operation)
    {
        if (operation.Register.Command is null)
        {
            throw new InvariantException(
                "a version is propagated with its value", $"version {operation.Register.Version} has none");
        }

        _toPropagate.Add(operation, operation.Register.Size, clock.MonotonicClock);
    }

    /// <summary>Members that are known to hold all of the versions are not asked.</summary>
    private void BeginPropagation(List<Operation> operations)
    {
        var (holders, generation) = (operations[0].Holders, operations[0].Generation);
        foreach (var operation in operations)
        {
            (holders, generation) = (holders.Intersect(operation.Holders), Math.Min(generation, operation.Generation));
        }

        Register[] registers = [.. operations.Select(static operation => operation.Register)];
        var store = new Store(context.Self, rounds.Next(), generation, registers);
        rounds.Begin(new PropagationRound(store, operations) { Answered = holders });
    }

    /// <param name="generation">The generation of the member that answers.</param>
    private void OnAcknowledged(PropagationRound round, long generation)
    {
        if (Generations.IsRefused(round.Generation, generation))
        {
            End(round, _toPropagate);
            round.Operations.ForEach(operation => OnRefused(operation, generation));
        }
        else if (round.Operations.TrueForAll(operation => IsPropagated(operation, round.Answered)))
        {
            End(round, _toPropagate);
            round.Operations.ForEach(Complete);
        }
    }

    private bool IsPropagated(Operation operation, VoteSet holders) =>
        context.Quorums.IsPhase2Quorum(holders) && (operation.Kind != Kind.Refresh || holders.Contains(_selfIndex));

    /// <summary>A member in that generation has refused the round, because one of its versions is too old.</summary>
    private void OnRefused(Operation operation, long generation)
    {
        if (operation.Kind != Kind.Write)
        {
            Query(operation);
        }
        else if (Generations.IsRefused(operation.Generation, generation))
        {
            // The outcome is unknown: some members may have stored it in time.
            _clients.Answer(operation.Request, CommandStatus.AlreadyAnswered, "");
        }
        else
        {
            Propagate(operation);
        }
    }

    // The end of an operation.

    private void Complete(Operation operation)
    {
        if (operation.Kind == Kind.Refresh)
        {
            if (--_openRefreshes == 0)
            {
                context.Role(AbdProtocol.Sync).Tell(Refreshed.Instance);
            }

            return;
        }

        var register = operation.Register;
        context.Observer.Serves(context.Self, context.Observer.LogOf(register.Object), register.Version);
        if (operation.Kind == Kind.Read)
        {
            AnswerRead(operation.Request, register);
        }
        else
        {
            _objects.TryFind(operation.Request.Body, out _, out _);
            _clients.Answer(operation.Request, CommandStatus.Done, _objects.Result);
        }
    }

    private void AnswerRead(in ClientRequest request, in Register register)
    {
        var status = _objects.Read(register.Object, register.Command.GetValueOrDefault(), request.Body);
        _clients.Answer(request, status, _objects.Result);
    }

    /// <summary>Drops a client's operation, because the client retries. A refresh is retried here.</summary>
    private void Abandon(Operation operation)
    {
        if (operation.Kind == Kind.Refresh)
        {
            Query(operation);
        }
        else
        {
            _clients.Drop(operation.Request);
        }
    }

    private void End(Round round, RoundQueue<Operation> queue)
    {
        rounds.End(round);
        queue.Open--;
    }

    /// <summary>The queued operations have waited long enough for others to join them.</summary>
    public sealed record QueueDue : INoSerializationVerificationNeeded
    {
        public static readonly QueueDue Instance = new();
    }

    /// <param name="Register">The highest version found so far, or the version to propagate.</param>
    /// <param name="Holders">The members that are known to hold that version.</param>
    /// <param name="Generation">The one in which it was chosen, or the latest in which a holder reported it.</param>
    private readonly record struct Operation(
        Kind Kind, ClientRequest Request, Register Register, VoteSet Holders, long Generation)
    {
        /// <summary>The operation after a member's answer to its query.</summary>
        public Operation With(in Register held, int member, long generation)
        {
            if (held.Version > Register.Version)
            {
                var higher = held with { Object = Register.Object };
                return this with { Register = higher, Holders = VoteSet.Empty.With(member), Generation = generation };
            }

            return held.Version < Register.Version ? this : this with
            {
                Register = Register with { Command = Register.Command ?? held.Command },
                Holders = Holders.With(member),
                Generation = Math.Max(Generation, generation),
            };
        }
    }

    private sealed class QueryRound(Ask ask, List<Operation> operations) : Round(ask.Round, ask)
    {
        public List<Operation> Operations => operations;

        /// <summary>The latest generation of this replica and the members that have answered.</summary>
        public long Generation { get; private set; } = ask.Generation;

        public void Merge(int member, AbdMessage answer)
        {
            if (answer.Registers.Count != operations.Count)
            {
                // A malformed answer does not count.
                Answered = Answered.Without(member);
                return;
            }

            Generation = Math.Max(Generation, answer.Generation);
            for (var index = 0; index < operations.Count; index++)
            {
                operations[index] = operations[index].With(answer.Registers[index], member, answer.Generation);
            }
        }
    }

    private sealed class PropagationRound(Store store, List<Operation> operations) : Round(store.Round, store)
    {
        public List<Operation> Operations => operations;

        /// <summary>The earliest generation of the operations.</summary>
        public long Generation { get; } = store.Generation;
    }
}
