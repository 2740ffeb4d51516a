using System.Buffers.Binary;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Deduplicates writes for a protocol that cannot tell a retry from a new write
/// (<see cref="ProtocolPromises.TakesCopies"/>). Only the first attempt passes.
/// <para>
/// A session belongs to one start of one replica, which its ID encodes. A client that opens a session with any other ID
/// is told the range to choose from. So a client that got no reply and retries elsewhere, or here after a restart,
/// finds its session expired, and the outcome of its earlier write is unknown. No replica needs to know what another
/// has admitted.
/// </para>
/// </summary>
/// <param name="self">This replica.</param>
/// <param name="machine">Identifies reads, which always pass.</param>
/// <param name="random">Chooses the range of session IDs for this start.</param>
internal sealed class WriteDeduplicator(ReplicaId self, IStateMachine machine, Random random)
{
    /// <summary>
    /// A client that is given a floor (the lowest session ID that it may use) chooses the ID bits below this position
    /// (<see cref="SessionIds"/>).
    /// </summary>
    private const int ClientBits = 40;

    /// <summary>
    /// The next bits identify the start of a replica. The bits above them, except the highest, identify the replica.
    /// </summary>
    private const int StartBits = 14;

    /// <summary>When this is exceeded, all sessions are dropped.</summary>
    private const int MaxSessions = 65_536;

    /// <summary>
    /// The most writes that a session tracks above its client's lowest outstanding number. Further writes do not pass.
    /// </summary>
    private const int MaxAdmitted = BatchReader.MaxCommandsPerBlock;

    private readonly Dictionary<ulong, Session> _sessions = [];

    /// <summary>Sessions of other replicas, which have admitted their writes and forwarded them.</summary>
    private readonly Dictionary<ulong, Session> _passedOn = [];
    private ulong _floor = ChooseFloor(self, random);

    /// <summary>
    /// Returns the part of a client's block that passes, and the results for the rest. A retried write gets no result,
    /// because its first attempt will be answered.
    /// </summary>
    public (Batch Batch, IReadOnlyList<ResultBlock> Answers) FilterFromClient(Batch block)
    {
        var answers = new ResultBlocks(block.Count);
        var passed = Filter(block, (in BatchReader command) =>
        {
            answers.Begin(command.Session);
            if (command.Body.IsEmpty)
            {
                OpenSession(command, answers);
                return false;
            }

            if (!IsOwn(command.Session) || !_sessions.TryGetValue(command.Session, out var session))
            {
                AnswerExpired(command, answers);
                if (!MayHaveBeenOwn(command.Session))
                {
                    answers.Add(command.Sequence, CommandStatus.NotRepeated, default);
                }

                return false;
            }

            return session.TryAdd(command.Lowest, command.Sequence);
        });
        return (passed, answers.ToBlocks());
    }

    /// <summary>Filters blocks that another replica has admitted, which the network may duplicate.</summary>
    public Batch FilterPassedOn(Batch batch) => Filter(batch, (in BatchReader command) =>
    {
        if (!_passedOn.TryGetValue(command.Session, out var session))
        {
            if (_passedOn.Count >= MaxSessions)
            {
                _passedOn.Clear();
            }

            _passedOn.Add(command.Session, session = new Session());
        }

        return session.TryAdd(command.Lowest, command.Sequence);
    });

    /// <summary>Allows retries of commands that the protocol has refused.</summary>
    public void Release(Batch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (_sessions.TryGetValue(reader.Session, out var session) && reader.NextCommand())
            {
                session.Release(reader.Sequence);
            }
        }
    }

    private delegate bool Passes(in BatchReader command);

    private Batch Filter(Batch batch, Passes passes)
    {
        var (blocks, count) = (new List<Batch>(), 0);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            var kept = new List<(long, ReadOnlyMemory<byte>)>();
            while (reader.NextCommand())
            {
                var body = reader.Body.Span;
                if ((!body.IsEmpty && (SiblingsCodec.IsRead(body) || machine.IsReadOnly(body))) || passes(in reader))
                {
                    kept.Add((reader.Sequence, reader.Body));
                }
            }

            if (kept.Count > 0)
            {
                blocks.Add(BatchWriter.Block(reader.Session, reader.Lowest, kept));
                count += kept.Count;
            }
        }

        if (count == 0)
        {
            return Batch.NoOp;
        }

        return count == batch.Count ? batch : batch.Part(BatchWriter.Join(blocks));
    }

    private void OpenSession(in BatchReader command, ResultBlocks answers)
    {
        if (_sessions.Count >= MaxSessions)
        {
            // A late duplicate of an open command must not reopen its session, so the range of IDs changes too.
            _sessions.Clear();
            _floor = ChooseFloor(self, random);
        }

        if (IsOwn(command.Session))
        {
            _sessions.TryAdd(command.Session, new Session());
            answers.Add(command.Sequence, CommandStatus.Done, default);
        }
        else
        {
            AnswerExpired(command, answers);
        }
    }

    private void AnswerExpired(in BatchReader command, ResultBlocks answers)
    {
        Span<byte> floor = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(floor, _floor);
        answers.Add(command.Sequence, CommandStatus.SessionExpired, floor);
    }

    private bool IsOwn(ulong session) => session >> ClientBits == _floor >> ClientBits;

    /// <summary>
    /// Whether the session may belong to an earlier start. If so, the network may have duplicated a write whose first
    /// delivery took effect.
    /// </summary>
    private bool MayHaveBeenOwn(ulong session) =>
        session >> (ClientBits + StartBits) == _floor >> (ClientBits + StartBits);

    /// <summary>Never chooses the highest range, because clients need room above the floor.</summary>
    private static ulong ChooseFloor(ReplicaId self, Random random)
    {
        var replica = ((ulong)self.Zone * 31) + self.Node;
        return SessionIds.AssignedIdBit | (replica << (ClientBits + StartBits))
            | ((ulong)random.Next((1 << StartBits) - 1) << ClientBits);
    }

    /// <summary>The admitted sequence numbers, from the client's lowest outstanding one.</summary>
    private sealed class Session
    {
        private readonly SortedSet<long> _admitted = [];
        private long _lowest;

        public bool TryAdd(long lowest, long sequence)
        {
            for (_lowest = Math.Max(_lowest, lowest); _admitted.Count > 0 && _admitted.Min < _lowest;)
            {
                _admitted.Remove(_admitted.Min);
            }

            return sequence >= _lowest && _admitted.Count < MaxAdmitted && _admitted.Add(sequence);
        }

        public void Release(long sequence) => _admitted.Remove(sequence);
    }
}
