using System.Buffers.Binary;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// For a protocol that cannot tell a write that comes again from a new one (<see cref="ProtocolPromises.TakesCopies"/>): lets the first copy through, and no other.
/// <para>
/// A session belongs to one start of one replica, and its id shows to which: whoever opens another is told from where on to choose. So a client that got no
/// answer and asks elsewhere, or here after a restart, finds its session expired, and by that the outcome of a write that it had sent before unknown. No
/// replica need know what another has taken.
/// </para>
/// </summary>
/// <param name="self">This replica.</param>
/// <param name="machine">Tells reads, which pass.</param>
/// <param name="random">Where the ids of this start are.</param>
internal sealed class FirstCopies(ReplicaId self, IStateMachine machine, Random random)
{
    /// <summary>Ids from here on are chosen only by who was told to.</summary>
    private const ulong Told = 1UL << 63;

    /// <summary>A client that is told a floor chooses among so many ids above it (<see cref="SessionIds"/>).</summary>
    private const int SpreadBits = 40;

    /// <summary>Above those they tell one start of a replica from another, and above these, below the highest one, the replicas.</summary>
    private const int StartBits = 14;

    /// <summary>When there are more, all begin anew.</summary>
    private const int MaxSessions = 65_536;

    /// <summary>In a session, above the lowest number that its client waits for; further writes are not let through.</summary>
    private const int MaxTaken = BatchReader.MaxCommandsPerBlock;

    private readonly Dictionary<ulong, Session> _sessions = [];

    /// <summary>Of other replicas, which have let their writes through and passed them on.</summary>
    private readonly Dictionary<ulong, Session> _passedOn = [];
    private ulong _floor = ChooseFloor(self, random);

    /// <summary>What is to go on of a client's block, and the answers to the rest: none for a copy of a write, which its first copy is to answer.</summary>
    public (Batch Batch, IReadOnlyList<ResultBlock> Answers) Take(Batch block)
    {
        var answers = new ResultBlocks(block.Count);
        var passed = Filter(block, (in BatchReader command) =>
        {
            answers.Begin(command.Session);
            if (command.Body.IsEmpty)
            {
                Open(command, answers);
                return false;
            }

            if (!IsOwn(command.Session) || !_sessions.TryGetValue(command.Session, out var session))
            {
                Expire(command, answers);
                if (!MayHaveBeenOwn(command.Session))
                {
                    answers.Add(command.Sequence, CommandStatus.NotRepeated, default);
                }

                return false;
            }

            return session.Take(command.Lowest, command.Sequence);
        });
        return (passed, answers.ToBlocks());
    }

    /// <summary>The same for blocks that another replica has let through, and that the network may bring twice.</summary>
    public Batch TakePassedOn(Batch batch) => Filter(batch, (in BatchReader command) =>
    {
        if (!_passedOn.TryGetValue(command.Session, out var session))
        {
            if (_passedOn.Count >= MaxSessions)
            {
                _passedOn.Clear();
            }

            _passedOn.Add(command.Session, session = new Session());
        }

        return session.Take(command.Lowest, command.Sequence);
    });

    /// <summary>The protocol has refused them: they may come again.</summary>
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

        return count == 0 ? Batch.NoOp : count == batch.Count ? batch : batch.Part(BatchWriter.Join(blocks));
    }

    private void Open(in BatchReader command, ResultBlocks answers)
    {
        if (_sessions.Count >= MaxSessions)
        {
            // A late copy of what opened a session must not open it again, so the ids change, too.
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
            Expire(command, answers);
        }
    }

    private void Expire(in BatchReader command, ResultBlocks answers)
    {
        Span<byte> floor = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(floor, _floor);
        answers.Add(command.Sequence, CommandStatus.SessionExpired, floor);
    }

    private bool IsOwn(ulong session) => session >> SpreadBits == _floor >> SpreadBits;

    /// <summary>In an earlier start: then the network may have brought a write twice, and the first copy of it has taken effect.</summary>
    private bool MayHaveBeenOwn(ulong session) => session >> (SpreadBits + StartBits) == _floor >> (SpreadBits + StartBits);

    /// <summary>Never the highest one there is: clients want room above it.</summary>
    private static ulong ChooseFloor(ReplicaId self, Random random)
    {
        var replica = ((ulong)self.Zone * 31) + self.Node;
        return Told | (replica << (SpreadBits + StartBits)) | ((ulong)random.Next((1 << StartBits) - 1) << SpreadBits);
    }

    /// <summary>What has been let through, from the lowest number on that the client waits for.</summary>
    private sealed class Session
    {
        private readonly SortedSet<long> _taken = [];
        private long _lowest;

        public bool Take(long lowest, long sequence)
        {
            for (_lowest = Math.Max(_lowest, lowest); _taken.Count > 0 && _taken.Min < _lowest;)
            {
                _taken.Remove(_taken.Min);
            }

            return sequence >= _lowest && _taken.Count < MaxTaken && _taken.Add(sequence);
        }

        public void Release(long sequence) => _taken.Remove(sequence);
    }
}
