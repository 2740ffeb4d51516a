using System.Buffers;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A point-in-time snapshot of a store with revisions, which is read while the store keeps changing. It starts like a
/// plain snapshot with an empty key, which every reader of the plain format rejects. Numbers are varints.
/// <code>
/// snapshot := 1 0, form (2), head, leases, keys, changes
/// head     := revision, oldest revision, history bytes, last tick, clock, id counter, count of changes
/// leases   := count, (8 id, 1, 16 time-to-live deadline){count}, as in <see cref="LeaseTable.ById"/>
/// keys     := count, (key, create revision, mod revision, version, lease, versions){count}
/// changes  := (length, <see cref="Change"/>)*
/// </code>
/// With <see cref="History.HidesVersions"/>, the varint of the form is padded to two bytes.
/// <para>
/// A compacted value that the store still holds, as an old version or in a change of the oldest revision, is written as
/// zeros, so that it leaves the files. It keeps its length, because the store's size decides which writes fit.
/// </para>
/// </summary>
internal sealed class MvccSnapshot : ISnapshotParts
{
    public const int Form = 2;

    private readonly ArrayBufferWriter<byte> _head = new();
    private readonly CapturedKeys _keys;
    private readonly CapturedKeys _leases;
    private IEnumerator<ReadOnlyMemory<byte>>? _changes;
    private ChangeLog? _log;
    private ReadOnlyMemory<byte> _piece;
    private bool _hasLeases = true;
    private bool _hasKeys = true;

    /// <exception cref="InvalidOperationException">The previous snapshot has not been disposed of.</exception>
    public MvccSnapshot(MvccStore store)
    {
        var history = store.History.View();
        _keys = store.Keys.Capture(store.Slots, history.Visible);
        _leases = store.Leases.ById.Capture();
        WriteHead(store, _head);
        _log = store.History.Changes;
        _log.IsCaptured = true;
        _changes = history.ReadChanges().GetEnumerator();
    }

    public static ReadOnlySpan<byte> Mark => [1, 0];

    public static ReadOnlySpan<byte> PaddedForm => [0x80 | Form, 0];

    /// <summary>Writes the complete snapshot at once.</summary>
    public static void Write(MvccStore store, IBufferWriter<byte> writer)
    {
        WriteHead(store, writer);
        store.Leases.ById.Write(writer);
        store.Keys.Write(writer, store.Slots, store.History.Visible);
        foreach (var piece in store.History.View().ReadChanges())
        {
            writer.Write(piece.Span);
        }
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
        var counted = new CountingWriter(part);
        counted.Write(_head.WrittenSpan);
        _head.ResetWrittenCount();
        if (_hasLeases && counted.Count < bytes)
        {
            _hasLeases = _leases.Write(counted, (int)(bytes - counted.Count));
        }

        if (!_hasLeases && _hasKeys && counted.Count < bytes)
        {
            _hasKeys = _keys.Write(counted, (int)(bytes - counted.Count));
        }

        while (!_hasKeys && counted.Count < bytes && HasPiece())
        {
            var length = (int)Math.Min(_piece.Length, bytes - counted.Count);
            counted.Write(_piece.Span[..length]);
            _piece = _piece[length..];
        }

        return _hasKeys || HasPiece();
    }

    public void Dispose()
    {
        _keys.Dispose();
        _leases.Dispose();
        _changes?.Dispose();
        _log?.IsCaptured = false;
        (_log, _changes, _piece) = (null, null, default);
    }

    /// <summary>Advances to the next piece that is not empty, unless the current one has bytes left.</summary>
    private bool HasPiece()
    {
        while (_piece.IsEmpty && _changes?.MoveNext() == true)
        {
            _piece = _changes.Current;
        }

        return !_piece.IsEmpty;
    }

    private static void WriteHead(MvccStore store, IBufferWriter<byte> writer)
    {
        var (history, leases) = (store.History, store.Leases);
        writer.Write(Mark);
        writer.Write(history.HidesVersions ? PaddedForm : [Form]);
        ReadOnlySpan<long> numbers =
        [
            store.Revision, history.Oldest, history.MaxBytes, leases.LastTick, leases.Clock, leases.IdCounter,
            history.Changes.End - history.Changes.First,
        ];
        foreach (var number in numbers)
        {
            writer.WriteVarUInt((ulong)number);
        }
    }

    private sealed class CountingWriter(IBufferWriter<byte> inner) : IBufferWriter<byte>
    {
        public long Count { get; private set; }

        public void Advance(int count)
        {
            inner.Advance(count);
            Count += count;
        }

        public Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);
    }
}
