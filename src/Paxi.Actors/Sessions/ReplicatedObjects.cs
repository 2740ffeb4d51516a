using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.Sessions;
using Paxi.Actors.Versioning;
using Paxi.Actors.Wire;
using Paxi.Core.Commands;
using Paxi.KeyValue.Mvcc;
using Paxi.Shared;

namespace Paxi.Actors.StateMachines;

/// <inheritdoc/>
/// <remarks>
/// The results of one object are limited to <see cref="ObjectSessions.MaxResultBytes"/>. Beyond that, they become
/// <see cref="CommandStatus.ResultDropped"/>, starting with those of sessions other than the executing one.
/// <code>
/// object := sessions, state of the state machine, CRC-32C u32 over all before
///         | sessions, state of the state machine, version u32, the complement of that CRC
/// </code>
/// The second form is written once a command of version 2 or later was executed (<see cref="IVersionedStateMachine"/>).
/// Sessions as in <see cref="ObjectSessions"/>.
/// </remarks>
public sealed class ReplicatedObjects : ObjectStates
{
    private const int ChecksumBytes = sizeof(uint);

    /// <summary>How far one sweep (erasure of deleted keys) can raise a fence floor ahead of the clock.</summary>
    private const long MaxFenceStep = 1 << 16;

    private readonly IObjectStateMachine _machine;
    private readonly KeyValueStore? _store;
    private readonly CommandRunner _runner;
    private readonly MachineGuard? _guard;
    private readonly ObjectHasher? _hasher;
    private readonly int _maxSessions;

    /// <summary>Each object's sessions, as <see cref="PackedSessions"/> or <see cref="ObjectSessions"/>.</summary>
    private readonly Dictionary<ObjectKey, object> _objects = [];
    private readonly WireWriter _writer = new();

    // The session whose commands are being executed belongs to _large, or was unpacked into _spare.
    private readonly Session _spare = new(0, 0);
    private ObjectSessions? _large;
    private byte[] _packed = PackedSessions.None;
    private PackedSessions.Place _place;
    private Session? _session;
    private int _bytesAtOpen;
    private bool _isTrying;

    private (long Floor, ITimeProvider Clock)? _fenceLimit;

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
        _maxSessions = Math.Min(limits.MaxSessions, MaxSessionsPerObject);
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
                        Open(objects[0], reader.Session, reader.Lowest);
                        isOpen = true;
                    }

                    Write(objects, in reader, results);
                }
            }

            if (isOpen)
            {
                Close(objects[0]);
            }
        }
    }

    public override void Try(ReadOnlySpan<ObjectKey> objects, Batch batch)
    {
        _isTrying = true;
        Execute(objects, batch, results: null);
        _isTrying = false;
    }

    public override void Refuse(ObjectKey key, Batch batch, ReadOnlySpan<byte> reason, ResultBlocks? results)
    {
        ArgumentOutOfRangeException.ThrowIfZero(reason.Length);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results?.Begin(reader.Session);
            Open(key, reader.Session, reader.Lowest);
            while (reader.NextCommand())
            {
                Write([key], in reader, results, reason);
            }

            Close(key);
        }
    }

    public override IReadOnlyList<ResultBlock> Read(Batch batch) => _runner.ReadAll(batch);

    public override void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        _writer.Clear();
        if (_objects.GetValueOrDefault(key) is ObjectSessions large)
        {
            large.Write(_writer.Buffer);
        }
        else
        {
            _writer.Raw(PackedOf(key));
        }

        var sessionBytes = _writer.Length;
        _machine.WriteObject(key, _writer.Buffer);
        var isVersioned = _guard is { Version: > 1 } && _writer.Length > sessionBytes;
        if (isVersioned)
        {
            _writer.UInt32((uint)_guard!.Version);
        }

        var checksum = JournalRecord.Checksum(_writer.WrittenSpan, default);
        _writer.UInt32(isVersioned ? ~checksum : checksum);
        state.Write(_writer.WrittenSpan);
    }

    public override void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        if (state.Length < ChecksumBytes)
        {
            throw new WireFormatException("the bytes are not the state of an object");
        }

        var content = state[..^ChecksumBytes];
        var difference = BinaryPrimitives.ReadUInt32LittleEndian(state.Span[^ChecksumBytes..])
            ^ JournalRecord.Checksum(content.Span, default);
        if (difference == uint.MaxValue && content.Length > sizeof(int))
        {
            var version = BinaryPrimitives.ReadInt32LittleEndian(content.Span[^sizeof(int)..]);
            _guard?.Restore("the state of an object", Math.Max(version, _guard.Version));
            content = content[..^sizeof(int)];
        }
        else if (difference != 0)
        {
            throw new WireFormatException("the state of an object is damaged: its checksum does not match");
        }

        var reader = new WireReader(content);
        var sessions = ObjectSessions.Read(ref reader, _maxSessions);
        _machine.ReadObject(key, reader.Raw(reader.Remaining));
        _guard?.AfterChange();
        _writer.Clear();
        sessions.Write(_writer.Buffer);
        Replace(key, _writer.WrittenSpan.SequenceEqual(PackedSessions.None) ? null
            : _writer.Length <= PackedSessions.MaxBytes ? _writer.ToArray() : sessions);
    }

    public override void RaiseAbove(ZoneLoss loss, ObjectKey key)
    {
        ArgumentNullException.ThrowIfNull(loss);
        _store?.RaiseToFloors(key, loss);
    }

    public override int ResultBytes(ObjectKey key) => _objects.GetValueOrDefault(key) switch
    {
        ObjectSessions large => large.ResultBytes,
        byte[] packed => ObjectResults.Measure(packed),
        _ => 0,
    };

    public override int ResultBytes(byte[] state)
    {
        try
        {
            return state.Length > ChecksumBytes ? ObjectResults.Measure(state.AsMemory(..^ChecksumBytes)) : 0;
        }
        catch (WireFormatException)
        {
            // ReadObject reports the damage when the state is used.
            return 0;
        }
    }

    public override bool HasExpiredResults(ObjectKey key, ResultMark mark)
    {
        var trial = new ResultMark { CoversAll = mark.CoversAll, Covered = mark.Covered };
        WriteUnexpired(key, trial);
        return trial.DroppedBytes > 0;
    }

    public override void ExpireResults(ObjectKey key, ResultMark mark)
    {
        WriteUnexpired(key, mark);

        // The buffers of large sessions may still have results that were acknowledged, so they are always replaced.
        if (mark.DroppedBytes > 0 || _objects.GetValueOrDefault(key) is ObjectSessions)
        {
            var reader = new WireReader(_writer.WrittenMemory);
            Replace(key, _writer.Length <= PackedSessions.MaxBytes
                ? _writer.ToArray()
                : ObjectSessions.Read(ref reader, _maxSessions));
        }
    }

    public override byte[] ExpireResults(byte[] state, ResultMark mark)
    {
        (mark.DroppedBytes, mark.KeptBytes) = (0, 0);
        if (ResultBytes(state) == 0)
        {
            return state;
        }

        var content = state.AsMemory(..^ChecksumBytes);
        var reader = new WireReader(content);
        _writer.Clear();
        ObjectResults.Expire(ref reader, mark, _writer);
        if (mark.DroppedBytes == 0)
        {
            return state;
        }

        // The difference is kept: it marks the form with a version, and a damaged state must stay damaged.
        var difference = BinaryPrimitives.ReadUInt32LittleEndian(state.AsSpan(^ChecksumBytes..))
            ^ JournalRecord.Checksum(content.Span, default);
        _writer.Raw(content.Span[reader.Position..]);
        _writer.UInt32(JournalRecord.Checksum(_writer.WrittenSpan, default) ^ difference);
        return _writer.ToArray();
    }

    public override void CountBytes(long change) => _store?.ObjectBytes += change;

    /// <inheritdoc/>
    public override bool LoadsEagerly(ObjectKey key) => _store is not null && LockWrites.IsLockKey(key.Span, lease: 0);

    public override int? ErasableBytes(ObjectKey key)
    {
        var versions = _store is null ? default : _store.VersionsOf(key);
        if (_store is null
            || !(versions.IsAbsent || (LockOf(key, null) is { IsHeld: false } released && MayErase(released.Fence))))
        {
            return null;
        }

        // An object that has evicted sessions cannot tell which of their commands it has executed.
        var sessions = _objects.GetValueOrDefault(key);
        return ((sessions as ObjectSessions)?.Floor ?? PackedSessions.Find(PackedOf(key), 0).Floor) > 0 ? null
            : BytesOf(key, sessions) - ResultBytes(key) + (versions.IsAbsent ? 0 : key.Length + versions.Size)
                + (_store.RecordOf(key).Metadata.Mod > 0 ? KeyRevisions.RecordBytes + key.Length : 0);
    }

    public override void LimitErasedFences(KeyGeneration generation, ITimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(generation);
        _fenceLimit = (generation.FenceFloor, clock);
    }

    public override ObjectRemains RemainsOf(ObjectKey key)
    {
        if (_objects.GetValueOrDefault(key) is not ObjectSessions sessions)
        {
            var reader = new WireReader(PackedOf(key));
            sessions = ObjectSessions.Read(ref reader, _maxSessions);
        }

        // To a watch, the erasure of a released lock is a delete with the next revision.
        var metadata = RecordOf(key, state: null).Metadata;
        return new ObjectRemains(
            metadata.Mod + (metadata.Version > 0 ? 1 : 0), LockOf(key, state: null)?.Fence ?? 0,
            sessions.HighestNumbers());
    }

    public override void Erase(ObjectKey key)
    {
        _machine.ReadObject(key, default);
        Replace(key, sessions: null);
        Erased?.Invoke(key);
    }

    internal override KeyRecord RecordOf(ObjectKey key, byte[]? state) =>
        state is null ? _store?.RecordOf(key) ?? default : RecordIn(state, out _);

    internal override LockRecord? LockOf(ObjectKey key, byte[]? state)
    {
        if (_store is null || !LockWrites.IsStateKey(key.Span))
        {
            return null;
        }

        if (state is null)
        {
            var versions = _store.VersionsOf(key);
            return versions.IsAbsent ? null : LockRecord.ParseHeader(versions.Newest, out _);
        }

        RecordIn(state, out var newest);
        return LockRecord.ParseHeader(newest.Span, out _);
    }

    /// <param name="newest">The key's value; empty if it has none.</param>
    private KeyRecord RecordIn(byte[] state, out ReadOnlyMemory<byte> newest)
    {
        newest = default;
        if (_store is null || state.Length <= ChecksumBytes)
        {
            return default;
        }

        try
        {
            var reader = new WireReader(state.AsMemory(..^ChecksumBytes));
            ObjectSessions.Read(ref reader, _maxSessions);
            var record = KeyRevisions.ReadHeader(
                IWrappedMachine.StateWithin(_machine, reader.Raw(reader.Remaining)), out var versions);
            reader = new WireReader(versions);
            newest = versions.IsEmpty || reader.VarUInt() == 0 ? default : reader.Bytes();
            return record;
        }
        catch (WireFormatException)
        {
            // ReadObject reports the damage when the state is used.
            return default;
        }
    }

    private static int BytesOf(ObjectKey key, object? sessions) => sessions switch
    {
        byte[] packed when !ReferenceEquals(packed, PackedSessions.None) => key.Length + packed.Length,
        ObjectSessions large => key.Length + large.Bytes,
        _ => 0,
    };

    /// <summary>Fills the writer with the object's sessions, without the results that the mark covers.</summary>
    private void WriteUnexpired(ObjectKey key, ResultMark mark)
    {
        var large = _objects.GetValueOrDefault(key) as ObjectSessions;
        _writer.Clear();
        large?.Write(_writer.Buffer);
        var reader = new WireReader(large is null ? PackedOf(key) : _writer.ToArray());
        _writer.Clear();
        ObjectResults.Expire(ref reader, mark, _writer);
    }

    private void Replace(ObjectKey key, object? sessions)
    {
        CountBytes(BytesOf(key, sessions) - BytesOf(key, _objects.GetValueOrDefault(key)));
        if (sessions is null)
        {
            _objects.Remove(key);
        }
        else
        {
            _objects[key] = sessions;
        }
    }

    private byte[] PackedOf(ObjectKey key) =>
        _objects.TryGetValue(key, out var packed) ? Unsafe.As<byte[]>(packed) : PackedSessions.None;

    private void Open(ObjectKey key, ulong id, long lowest)
    {
        var held = _objects.GetValueOrDefault(key);
        _bytesAtOpen = BytesOf(key, held);
        _large = held as ObjectSessions;
        if (_large is null)
        {
            _packed = held is null ? PackedSessions.None : Unsafe.As<byte[]>(held);
            _place = PackedSessions.Find(_packed, id);
            if (_place.IsFound)
            {
                PackedSessions.Load(_packed, _place, lowest, _spare);
                _session = _spare;
                return;
            }

            if (_place.Count < _maxSessions)
            {
                _spare.Reset(id, lowest);
                _session = id < _place.Floor || id == ulong.MaxValue ? null : _spare;
                return;
            }

            Enlarge(key);
        }

        _session = _large!.Use(id, lowest);
    }

    private bool MayErase(long fence) => _fenceLimit is not var (floor, clock)
        || (ClockFloor.IsAhead(floor, clock.Now) ? fence - floor <= MaxFenceStep : fence <= ClockFloor.At(clock.Now));

    private void Write(ReadOnlySpan<ObjectKey> objects, in BatchReader command, ResultBlocks? results,
        ReadOnlySpan<byte> refusal = default)
    {
        if (_session is null)
        {
            CommandRunner.Expired(command.Sequence, _large?.Floor ?? _place.Floor, results);
        }
        else if (!_runner.TryAnswerFromSession(_session, in command, results))
        {
            var status = refusal.IsEmpty ? _runner.Write(command.Body.Span) : _runner.Refuse(refusal);
            Record(objects[0], command.Sequence, status);
            if (_hasher is not null && !_isTrying)
            {
                _hasher.AfterWrite(objects, command.Session, command.Sequence);
            }

            results?.Add(command.Sequence, status, _runner.Result);
        }
    }

    private void Record(ObjectKey key, long sequence, CommandStatus status)
    {
        var result = _runner.Result;
        if (_large is null
            && _packed.Length - _place.Length + SessionCodec.MaxBytes(_spare, result.Length) > PackedSessions.MaxBytes)
        {
            var (id, lowest) = (_spare.Id, _spare.Lowest);
            _packed = PackedSessions.Replace(_packed, _place, _spare, _writer);
            Enlarge(key);
            _session = _large!.Use(id, lowest);
        }

        if (_large is null)
        {
            _spare.Add(sequence, status, result);
        }
        else if (!_large.Record(_session!, sequence, status, result))
        {
            _session = null;
        }
    }

    private void Enlarge(ObjectKey key)
    {
        var reader = new WireReader(_packed);
        _large = ObjectSessions.Read(ref reader, _maxSessions);
        _objects[key] = _large;
    }

    private void Close(ObjectKey key)
    {
        if (_large is null && _session is not null)
        {
            var before = _packed;
            _packed = PackedSessions.Replace(_packed, _place, _spare, _writer);
            if (_packed.Length > PackedSessions.MaxBytes)
            {
                Enlarge(key);
            }
            else if (!ReferenceEquals(before, _packed))
            {
                _objects[key] = _packed;
            }
        }

        CountBytes(BytesOf(key, (object?)_large ?? _packed) - _bytesAtOpen);
        (_large, _session) = (null, null);
    }
}
