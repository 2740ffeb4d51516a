using System.Buffers;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Versioning;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Executes decided commands on a state machine whose objects are ordered separately. Each object records the outcomes
/// of its writes in its own client sessions, so that a retry takes effect once. See <see cref="ObjectStates"/>.
/// </summary>
/// <remarks>
/// The results of one object are limited to <see cref="ObjectSessions.MaxResultBytes"/>. Beyond that, they become
/// <see cref="CommandStatus.ResultDropped"/>, starting with those of sessions other than the executing one.
/// <see cref="SessionsByObject"/> stores the sessions, <see cref="ObjectStateCodec"/> defines an object's encoding, and
/// <see cref="KeyInspector"/> decides which deleted keys may be erased.
/// </remarks>
internal sealed class ReplicatedObjects : ObjectStates
{
    private readonly IObjectStateMachine _machine;
    private readonly KeyValueStore? _store;
    private readonly CommandRunner _runner;
    private readonly MachineGuard? _guard;
    private readonly ObjectHasher? _hasher;
    private readonly SessionsByObject _sessions;
    private readonly SessionCursor _cursor;
    private readonly KeyInspector _keys;
    private readonly WireWriter _writer = new();
    private bool _isDryRun;

    /// <summary>The last write that a dry run has executed.</summary>
    private WriteOutcome? _dryRunOutcome;

    /// <param name="machine">An empty state machine, which will hold the objects.</param>
    /// <param name="limits">The same on every replica.</param>
    /// <exception cref="ArgumentOutOfRangeException">A limit below 1.</exception>
    public ReplicatedObjects(IObjectStateMachine machine, SessionLimits limits)
        : this(machine, limits, null)
    {
    }

    internal ReplicatedObjects(IObjectStateMachine machine, SessionLimits limits, MachineMonitor? monitor)
    {
        _machine = machine;
        _store = IWrappedMachine.StoreWithin(machine);
        machine.OrderEachObject();
        _guard = monitor is null ? null : MachineGuard.Of(machine, monitor, hasTotalOrder: false);
        _hasher = monitor?.CompareInterval > TimeSpan.Zero ? new ObjectHasher(machine, monitor) : null;
        _runner = new CommandRunner(machine, limits.Checked().MaxOutstanding, _guard);
        _sessions = new SessionsByObject(_store, Math.Min(limits.MaxSessions, MaxSessionsPerObject), _writer);
        _cursor = new SessionCursor(_sessions, _writer);
        _keys = new KeyInspector(machine, _store, _sessions);
    }

    public override bool AlwaysFits => _store is not null;

    public override void Execute(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results?.Begin(reader.Session);
            var isOpen = false;
            while (reader.NextCommand())
            {
                var body = reader.Body.Span;
                if (body.IsEmpty)
                {
                    results?.Add(reader.Sequence, CommandStatus.Done, default);
                }
                else if (_runner.IsRead(body))
                {
                    _runner.Read(reader.Sequence, body, results);
                }
                else
                {
                    if (!isOpen)
                    {
                        // A transaction has several objects, and the first one's sessions record its outcome.
                        _cursor.Open(objects[0], reader.Session, reader.Lowest);
                        isOpen = true;
                    }

                    Write(objects, in reader, results);
                }
            }

            if (isOpen)
            {
                _cursor.Close(objects[0]);
            }
        }
    }

    internal override ReadOnlyMemory<byte>[] TryForChanges(ObjectKey[] objects, Batch command, ResultBlocks results)
    {
        var before = Array.ConvertAll(objects, MachineStateOf);
        var outcome = Try(objects, command, results);
        var changes = new ReadOnlyMemory<byte>[objects.Length];
        for (var index = 0; outcome is not null && index < objects.Length; index++)
        {
            var after = MachineStateOf(objects[index]);
            var state = after.Span.SequenceEqual(before[index].Span) ? null
                : StateChange.Of(after, VersionsIn(after), VersionsIn(before[index])) with
                {
                    MachineVersion = _guard is { Version: > 1 } && !after.IsEmpty ? _guard.Version : 0,
                };
            changes[index] = new ObjectChange(index == 0 ? outcome : null, state).ToBytes();
        }

        return changes;
    }

    internal override void ApplyChange(ObjectKey key, ReadOnlyMemory<byte> change)
    {
        var (outcome, state) = ObjectChange.Read(change);
        if (state is not null)
        {
            // Watchers get the value of each transaction, even if the next one in this slot drops it.
            _store?.DroppingVersions?.Invoke();
            RestoreMachine(key, state.Apply(() => VersionsIn(MachineStateOf(key))), state.MachineVersion);
        }

        if (outcome is var (id, lowest, sequence, status, result))
        {
            _cursor.Open(key, id, lowest);

            // A recovery without a quorum may have executed another copy of the command.
            if (_cursor.Current is { } open && sequence >= open.Lowest && !open.TryFind(sequence, out _, out _))
            {
                _cursor.Record(key, sequence, status, result.Span);
            }

            _cursor.Close(key);
        }
    }

    public override void Refuse(ObjectKey key, Batch batch, ReadOnlySpan<byte> reason, ResultBlocks? results)
    {
        ArgumentOutOfRangeException.ThrowIfZero(reason.Length);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results?.Begin(reader.Session);
            _cursor.Open(key, reader.Session, reader.Lowest);
            while (reader.NextCommand())
            {
                Write([key], in reader, results, reason);
            }

            _cursor.Close(key);
        }
    }

    public override IReadOnlyList<ResultBlock> Read(Batch batch) => _runner.ReadAll(batch);

    public override void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        _writer.Clear();
        _sessions.WriteTo(key, _writer);
        var sessionBytes = _writer.Length;
        _machine.WriteObject(key, _writer.Buffer);
        var isVersioned = _guard is { Version: > 1 } && _writer.Length > sessionBytes;
        ObjectStateCodec.WriteTrailer(_writer, isVersioned ? _guard!.Version : null);
        state.Write(_writer.WrittenSpan);
    }

    internal override int CountValueBytes(ReadOnlyMemory<byte> state)
    {
        var (content, _) = ObjectStateCodec.Verify(state);
        var reader = new WireReader(content);
        _ = ObjectSessions.Read(ref reader, _sessions.MaxSessions);
        var machineBytes = reader.Raw(reader.Remaining);
        var versions = VersionsIn(machineBytes);
        if (versions.IsEmpty)
        {
            return machineBytes.Length;
        }

        // The count is followed by the values, the newest first. What remains after that one is the old versions.
        reader = new WireReader(versions);
        _ = reader.VarUInt();
        _ = reader.Bytes();
        return machineBytes.Length - reader.Remaining;
    }

    public override void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        var (content, version) = ObjectStateCodec.Verify(state);
        var reader = new WireReader(content);
        var sessions = ObjectSessions.Read(ref reader, _sessions.MaxSessions);
        RestoreMachine(key, reader.Raw(reader.Remaining), version ?? 0);
        _sessions.Restore(key, sessions);
    }

    // Maintenance, which ObjectStates describes: the loss of a zone, result expiry, and the erasure of dead keys.

    internal override void RaiseAbove(ZoneLoss loss, ObjectKey key)
    {
        ArgumentNullException.ThrowIfNull(loss);
        _store?.RaiseToFloors(key, loss);
    }

    public override int ResultBytes(ObjectKey key) => _sessions.ResultBytes(key);

    public override int ResultBytes(byte[] state) => ObjectStateCodec.ResultBytes(state);

    internal override bool HasExpiredResults(ObjectKey key, ResultMark mark) => _sessions.HasExpiredResults(key, mark);

    internal override void ExpireResults(ObjectKey key, ResultMark mark) => _sessions.ExpireResults(key, mark);

    internal override byte[] ExpireResults(byte[] state, ResultMark mark) =>
        ObjectStateCodec.ExpireResults(state, mark, _writer);

    public override void CountBytes(long change) => _sessions.CountBytes(change);

    /// <inheritdoc/>
    public override bool LoadsEagerly(ObjectKey key) => _store is not null && LockWrites.IsLockKey(key.Span, lease: 0);

    internal override int? ErasableBytes(ObjectKey key) => _keys.ErasableBytes(key);

    internal override void LimitErasedFences(KeyGeneration generation, ITimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(generation);
        _keys.FenceLimit = (generation.FenceFloor, clock);
    }

    internal override bool HasErasableValue(ObjectKey key) => _keys.HasErasableValue(key);

    internal override IReadOnlyList<SessionNumbers> SessionNumbersOf(ObjectKey key) =>
        _sessions.Find(key) is null ? [] : _sessions.Unpacked(key).Numbers();

    internal override ObjectRemains RemainsOf(ObjectKey key) => _keys.RemainsOf(key);

    internal override int SessionCount(ObjectKey key) => _sessions.CountOf(key);

    internal override long TrimmedIn(ObjectKey key) => _sessions.TrimmedIn(key);

    internal override void TrimSessions(ObjectKey key, IReadOnlyList<KeyValuePair<ulong, long>> retired, long epoch)
    {
        ArgumentNullException.ThrowIfNull(retired);
        _sessions.Trim(key, retired, epoch);
    }

    internal override void Erase(ObjectKey key)
    {
        _machine.ReadObject(key, default);
        _sessions.Remove(key);
        Erased?.Invoke(key);
    }

    internal override KeyRecord RecordOf(ObjectKey key, byte[]? state) => _keys.RecordOf(key, state);

    internal override LockRecord? LockOf(ObjectKey key, byte[]? state) => _keys.LockOf(key, state);

    /// <returns>Null unless a write was executed.</returns>
    private WriteOutcome? Try(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results)
    {
        _isDryRun = true;
        Execute(objects, batch, results);
        _isDryRun = false;
        return Interlocked.Exchange(ref _dryRunOutcome, null);
    }

    private ReadOnlyMemory<byte> MachineStateOf(ObjectKey key)
    {
        var state = new ArrayBufferWriter<byte>();
        _machine.WriteObject(key, state);
        return state.WrittenMemory;
    }

    /// <summary>The end of a key's state, with the count and the values; empty for any other object.</summary>
    private ReadOnlyMemory<byte> VersionsIn(ReadOnlyMemory<byte> machineState)
    {
        ReadOnlyMemory<byte> versions = default;
        if (_store is not null)
        {
            KeyRevisions.ReadHeader(IWrappedMachine.StateWithin(_machine, machineState), out versions);
        }

        return versions;
    }

    /// <param name="version">The version of the state machine that the state needs; 0 for any.</param>
    private void RestoreMachine(ObjectKey key, ReadOnlyMemory<byte> state, int version)
    {
        if (version != 0)
        {
            _guard?.Restore("the state of an object", Math.Max(version, _guard.Version));
        }

        _machine.ReadObject(key, state);
        _guard?.AfterChange();
    }

    /// <summary>Executes a write, or refuses it if a reason is given. A duplicate gets its earlier outcome.</summary>
    private void Write(ReadOnlySpan<ObjectKey> objects, in BatchReader command, ResultBlocks? results,
        ReadOnlySpan<byte> refusal = default)
    {
        if (_cursor.Current is not { } session)
        {
            CommandRunner.Expired(command.Sequence, _cursor.MinSessionId, results);
            if (results is { IsOnlyCopy: true })
            {
                results.Add(command.Sequence, CommandStatus.NotRepeated, default);
            }
        }
        else if (!_runner.TryAnswerFromSession(session, in command, results))
        {
            var status = refusal.IsEmpty ? _runner.Write(command.Body.Span) : _runner.Refuse(refusal);
            _cursor.Record(objects[0], command.Sequence, status, _runner.Result);
            if (_isDryRun)
            {
                _dryRunOutcome = WriteOutcome.Of(in command, status, _runner.Result);
            }
            else
            {
                _hasher?.AfterWrite(objects, command.Session, command.Sequence);
            }

            results?.Add(command.Sequence, status, _runner.Result);
        }
    }
}
