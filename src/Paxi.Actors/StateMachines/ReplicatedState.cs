using System.Buffers;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.Versioning;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The state machine together with the client sessions, so that a retried command takes effect once. The state depends
/// only on the executed batches.
/// <para>
/// A command with an empty body opens its session and does nothing else; it ends as <see cref="CommandStatus.Done"/>
/// with an empty result, however often it is executed. A read-only command needs no session, is executed every time,
/// and leaves no trace: batches with and without their reads (<see cref="ReadFilter"/>) come to the same state. Every
/// other command needs an open session, and its outcome is kept until the session's lowest outstanding number passes
/// it. A block (the commands of one session in a batch) with such a command counts as a use of its session.
/// </para>
/// <para>
/// A sequence number is checked against the lowest outstanding number (<c>lowest</c>) of its own block, not that of the
/// table, so that all duplicates of a block get the same outcome. A command that was refused as too far ahead cannot
/// take effect later, as long as the client never resends it with a higher <c>lowest</c>.
/// </para>
/// <para>
/// The sessions need a total order of all batches. A protocol that orders only conflicting commands, or each object
/// separately, must totally order the commands that open sessions, or keep one state for each order.
/// </para>
/// <code>
/// snapshot := "PXS1", sessions, state machine, CRC-32C u32 over all before
///           | "PXS2", version u32, and so on
/// </code>
/// The second form is that of a state which has executed a command of version 2 or later
/// (<see cref="IVersionedStateMachine"/>).
/// </summary>
public class ReplicatedState
{
    /// <summary>
    /// The size limit in bytes for a snapshot of a state machine that is not an <see cref="IPartedStateMachine"/>. Such
    /// a snapshot is written and read as a whole, in memory, while execution is paused. An existing snapshot can be
    /// read up to 2 GiB.
    /// </summary>
    public const int MaxWholeSnapshotBytes = 1 << 30;

    private readonly SessionLimits _limits;
    private readonly MachineGuard? _guard;
    private readonly CommandRunner _runner;
    private SessionTable _sessions;
    private int _openSnapshots;

    /// <param name="machine">An empty state machine.</param>
    /// <param name="limits">The same on every replica.</param>
    /// <exception cref="ArgumentOutOfRangeException">A limit below 1.</exception>
    public ReplicatedState(IStateMachine machine, SessionLimits limits)
        : this(machine, limits, null)
    {
    }

    internal ReplicatedState(IStateMachine machine, SessionLimits limits, MachineMonitor? monitor)
    {
        (Machine, _limits, _sessions) = (machine, limits.Checked(), new SessionTable(limits));

        // Only protocols without a total order of commands evict sessions in the order of their opening.
        _guard = MachineGuard.Of(machine, monitor, hasTotalOrder: !limits.ForgetsFirstOpened);
        _runner = new CommandRunner(machine, limits.MaxOutstanding, _guard);
    }

    internal IStateMachine Machine { get; }

    /// <summary>Adds the keys that the state holds.</summary>
    internal virtual void ListKeys(KeysQuery query) => query.Add(Machine);

    internal MachineMonitor? MachineMonitor => _guard?.MachineMonitor;

    /// <summary>Whether a snapshot is being read in parts.</summary>
    internal bool IsCaptured => _openSnapshots > 0;

    /// <summary>Bytes of the state machine's snapshot when it was last hashed, or written or read as a whole.</summary>
    internal long KnownBytes { get; set; }

    /// <summary>
    /// A reader that may have captured the state machine. It is disposed of before this class captures or replaces the
    /// state.
    /// </summary>
    internal IDisposable? PreemptibleReader { get; set; }

    /// <summary>Collects the writes that the state machine refuses, in order; null if they are not needed.</summary>
    internal List<(ulong Session, long Sequence)>? Refused { get; set; }

    private string Name => VersionedMachine.NameOf(Machine);

    private byte[] Header => SnapshotPrefix.Of(_guard?.Version ?? 1);

    /// <summary>
    /// Drops the stored results that may contain a value of the key-value store, which may have been deleted since. A
    /// retry of such a command then ends as <see cref="CommandStatus.ResultDropped"/>.
    /// </summary>
    /// <returns>Whether there was one.</returns>
    internal bool DropValuesInResults() => IWrappedMachine.StoreWithin(Machine) is not null && _sessions.DropValues();

    /// <summary>Executes the commands of all blocks, each at most once.</summary>
    /// <param name="batch">The decided batch. A no-op has no results.</param>
    /// <param name="wantsResults">False if no client waits. The returned list is then empty.</param>
    /// <returns>
    /// The results, in the order of the commands. Consecutive blocks of one session are merged, and long results are
    /// split. Results beyond <see cref="ResultBlocks.MaxBytes"/> in one batch are omitted; their clients retry and get
    /// them from the session.
    /// </returns>
    public virtual IReadOnlyList<ResultBlock> Execute(Batch batch, bool wantsResults)
    {
        var results = wantsResults ? new ResultBlocks(batch.Count) : null;
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results?.Begin(reader.Session);
            Session? session = null;
            var isUsed = false;
            while (reader.NextCommand())
            {
                var body = reader.Body.Span;
                if (!body.IsEmpty && _runner.IsRead(body))
                {
                    _runner.Read(reader.Sequence, body, results);
                    continue;
                }

                if (!isUsed)
                {
                    session = _sessions.Use(reader.Session, reader.Lowest);
                    isUsed = true;
                }

                if (body.IsEmpty)
                {
                    OpenSession(ref session, in reader, results);
                }
                else
                {
                    session ??= _limits.OpensByUse ? _sessions.Open(reader.Session, reader.Lowest) : null;
                    ExecuteWrite(session, in reader, results);
                }
            }
        }

        return results?.ToBlocks() ?? [];
    }

    /// <summary>
    /// Answers a batch that was already executed, without changing the state. Writes get the results that their
    /// sessions still hold, or none if those are gone. Other commands are answered from the current state.
    /// </summary>
    public virtual IReadOnlyList<ResultBlock> Recall(Batch batch)
    {
        var results = new ResultBlocks(batch.Count);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results.Begin(reader.Session);
            var session = _sessions.Find(reader.Session);
            while (reader.NextCommand())
            {
                var body = reader.Body.Span;
                if (!body.IsEmpty && _runner.IsRead(body))
                {
                    _runner.Read(reader.Sequence, body, results);
                }
                else if (session is not null && body.IsEmpty)
                {
                    results.Add(reader.Sequence, CommandStatus.Done, default);
                }
                else if (session is not null)
                {
                    _runner.TryAnswerFromSession(session, in reader, results);
                }
            }
        }

        return results.ToBlocks();
    }

    /// <summary>
    /// Answers read-only commands from the present state; a command that is not read-only ends as
    /// <see cref="CommandStatus.Invalid"/>.
    /// </summary>
    public virtual IReadOnlyList<ResultBlock> Read(Batch batch) => _runner.ReadAll(batch);

    /// <summary>
    /// Writes the sessions and the state machine into one buffer of at most 2 GiB. Equal states give equal bytes.
    /// <see cref="BeginSnapshot"/> returns the same bytes in parts.
    /// </summary>
    /// <exception cref="SnapshotTooLargeException">The snapshot exceeds 2 GiB.</exception>
    public virtual ReadOnlyMemory<byte> Snapshot()
    {
        var writer = new SegmentWriter(Name, Array.MaxLength);
        PreemptibleReader?.Dispose();
        writer.Write(Header);
        _sessions.Write(writer);
        Machine.WriteSnapshot(writer);
        var segments = writer.ToSegments();
        var checksum = new RunningChecksum();
        var snapshot = new ArrayBufferWriter<byte>(
            (int)Math.Min(Array.MaxLength, segments.Sum(segment => (long)segment.Length) + RunningChecksum.Length));
        while (segments.TryDequeue(out var segment))
        {
            checksum.Add(segment.Span);
            snapshot.Write(segment.Span);
        }

        checksum.Write(snapshot);
        return snapshot.WrittenMemory;
    }

    /// <summary>Replaces the entire state with a result of <see cref="Snapshot"/>.</summary>
    /// <exception cref="WireFormatException">The snapshot is invalid. The state is unchanged.</exception>
    public virtual void Restore(ReadOnlyMemory<byte> snapshot)
    {
        using var target = NewTarget();
        target.Add(snapshot);
        target.Complete();
    }

    /// <summary>
    /// Captures the current state for reading. The concatenated parts equal what <see cref="Snapshot"/> would return
    /// now, whatever is executed meanwhile. Each part except the last has the requested size, unless the state machine
    /// writes less. Only one snapshot may be open at a time. If a subclass overrides <see cref="Snapshot"/>, that
    /// method provides the whole snapshot.
    /// </summary>
    /// <exception cref="SnapshotTooLargeException">
    /// The state machine is not an <see cref="IPartedStateMachine"/> and has more than
    /// <see cref="MaxWholeSnapshotBytes"/>.
    /// </exception>
    public virtual ISnapshotParts BeginSnapshot()
    {
        if (IsOverridden(new Func<ReadOnlyMemory<byte>>(Snapshot)))
        {
            return new BufferedSnapshotParts(Snapshot());
        }

        PreemptibleReader?.Dispose();
        var sessions = _sessions.Capture();
        try
        {
            var parts = Machine is IPartedStateMachine parted ? parted.BeginSnapshot() : BufferWholeSnapshot();
            _openSnapshots++;
            return new StateParts(Header, sessions, parts, () => _openSnapshots--);
        }
        catch
        {
            sessions.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Reads a snapshot in parts, which may be split anywhere. The current state remains usable until
    /// <see cref="ISnapshotTarget.Complete"/>. If a subclass overrides <see cref="Restore"/>, that method receives the
    /// whole snapshot.
    /// </summary>
    public virtual ISnapshotTarget BeginRestore() =>
        IsOverridden(new Action<ReadOnlyMemory<byte>>(Restore))
            ? new BufferedSnapshotTarget(Name, Restore)
            : NewTarget();

    private static bool IsOverridden(Delegate method) => method.Method.DeclaringType != typeof(ReplicatedState);

    private StateTarget NewTarget()
    {
        var target = Machine is IPartedStateMachine parted
            ? parted.BeginRestore()
            : new BufferedSnapshotTarget(Name, ReadSnapshot);
        return new StateTarget(
            _limits, target, version => MachineMonitor?.Require("a snapshot", version),
            () => PreemptibleReader?.Dispose(), OnRestored);
    }

    private void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        Machine.ReadSnapshot(snapshot);
        KnownBytes = snapshot.Length;
    }

    private void OnRestored(SessionTable sessions, int version)
    {
        _sessions = sessions;
        _guard?.Restore("a snapshot", version);
        _guard?.AfterChange();
    }

    private BufferedSnapshotParts BufferWholeSnapshot()
    {
        var writer = new SegmentWriter(Name, MaxWholeSnapshotBytes);
        Machine.WriteSnapshot(writer);
        KnownBytes = writer.Length;
        return new BufferedSnapshotParts(writer.ToSegments());
    }

    private void OpenSession(ref Session? session, in BatchReader command, ResultBlocks? results)
    {
        session ??= _sessions.Open(command.Session, command.Lowest);
        if (session is null)
        {
            CommandRunner.Expired(command.Sequence, _sessions.Floor, results);
        }
        else
        {
            results?.Add(command.Sequence, CommandStatus.Done, default);
        }
    }

    private void ExecuteWrite(Session? session, in BatchReader command, ResultBlocks? results)
    {
        if (session is null)
        {
            CommandRunner.Expired(command.Sequence, _sessions.Floor, results);
            if (_limits.IsProposedOnce)
            {
                // This second result tells the client that the replicas made no other copy that could have executed.
                results?.Add(command.Sequence, CommandStatus.NotRepeated, default);
            }
        }
        else if (!_runner.TryAnswerFromSession(session, in command, results))
        {
            var status = _runner.Write(command.Body.Span);
            if (status == CommandStatus.Invalid)
            {
                Refused?.Add((command.Session, command.Sequence));
            }

            _sessions.Record(session, command.Sequence, status, _runner.Result);
            results?.Add(command.Sequence, status, _runner.Result);
        }
    }
}
