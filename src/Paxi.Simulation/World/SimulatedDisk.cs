using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.World;

/// <summary>
/// The disk of one replica, which outlives the replica's restarts. Commits become durable in order, when their sync
/// ends. When the system is killed, the fate of unsynced commits is random: the first few may be complete, the next may
/// be torn, and the rest are lost. Recovery detects a torn record by its checksum and drops it. A commit is never
/// partly visible, and never survives without all earlier ones.
/// </summary>
public sealed class SimulatedDisk
{
    private readonly SeededRandom _random;
    private readonly SortedDictionary<byte, DiskTable> _tables = [];
    private readonly Queue<PendingCommit> _pending = new();

    /// <summary>The values of damaged records. A write stores a new array, so it ends the damage.</summary>
    private readonly HashSet<byte[]> _corrupted = new(ReferenceEqualityComparer.Instance);
    private DiskOptions _options;
    private SimulatedStore? _open;
    private string? _damage;
    private bool _hasTornTail;
    private long _busyUntil;

    /// <param name="world">The world that provides time and randomness.</param>
    /// <param name="name">The replica's name, which also names its random stream.</param>
    /// <param name="options">Defaults when null.</param>
    public SimulatedDisk(SimulatedWorld world, string name, DiskOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(world);
        World = world;
        Name = name;
        _options = (options ?? new DiskOptions()).Validated();
        _random = world.Random.Fork($"disk {name}");
    }

    public SimulatedWorld World { get; }

    public string Name { get; }

    public DiskOptions Options
    {
        get => _options;
        set => _options = value.Validated();
    }

    internal DiskCounters Counters { get; } = new();

    /// <summary>
    /// Makes every commit fail, like a dead or full disk, until this is reset and the store is opened again.
    /// </summary>
    public bool IsFailing { get; set; }

    /// <summary>
    /// Whether a write failed since the store was opened: the replica that uses it must have stopped answering.
    /// </summary>
    public bool HasFault => _open?.Fault is not null;

    /// <summary>Whether the disk still holds a record that was corrupted individually.</summary>
    public bool HasCorruptedRecords => _corrupted.Count > 0
        && _tables.Keys.Any(table => Records(table).Any(record => _corrupted.Contains(record.Value)));

    /// <summary>The next read of this table fails with an I/O error, although its records are intact.</summary>
    public byte? FailsNextRead { get; set; }

    /// <summary>Whether any record has been corrupted individually since the last wipe.</summary>
    internal bool WasCorrupted => _corrupted.Count > 0;

    /// <summary>The space that the disk reports, whatever is written to it; null for unknown.</summary>
    internal DiskSpace? Space { get; set; }

    /// <summary>The total length of the values that reads have returned.</summary>
    internal long BytesRead { get; private set; }

    /// <summary>
    /// Opens the store for a system, which is recovery. A torn tail is cut off here. The store is closed by its Dispose
    /// or by the death of the system.
    /// </summary>
    /// <exception cref="JournalException">The store is open in a living system already.</exception>
    public IJournalStore Open(SimulatedSystem host)
    {
        ArgumentNullException.ThrowIfNull(host);
        if (_open is not null)
        {
            throw new JournalException($"the journal on disk {Name} is in use by the system {_open.Host.Name}");
        }

        Counters.Opened++;
        if (_hasTornTail)
        {
            _hasTornTail = false;
            Counters.TornTails++;
            World.Record("cut-torn-tail", Name);
        }

        var store = new SimulatedStore(this, host);
        _open = store;
        host.Killed += () => Close(store);
        return store;
    }

    /// <summary>Delays all syncs until <paramref name="span"/> has passed.</summary>
    public void Stall(TimeSpan span)
    {
        World.Record("stall-disk", Name, span.Ticks);
        _busyUntil = Math.Max(_busyUntil, World.NowTicks) + span.Ticks;
    }

    /// <summary>Corrupts the stored data, like a decaying medium. Every later read reports the damage.</summary>
    public void Corrupt(byte table)
    {
        World.Record("corrupt-disk", Name, table);
        _damage = $"the journal on disk {Name} is damaged: a record of table {table} does not match its checksum";
    }

    /// <summary>Damages one record: a read that reaches it fails, until the record is overwritten or deleted.</summary>
    /// <exception cref="ArgumentException">The table has no such key, or its value is empty.</exception>
    public void Corrupt(byte table, ReadOnlySpan<byte> key)
    {
        if (Records(table, key) is not [{ Value.Length: > 0 } record, ..] || !key.SequenceEqual(record.Key))
        {
            throw new ArgumentException(
                $"table {table} on disk {Name} has no value under the key {Convert.ToHexString(key)}", nameof(key));
        }

        World.Record("corrupt-record", Name, table);
        _corrupted.Add(record.Value);
    }

    /// <summary>Erases all stored data, as if the disk were replaced by an empty one.</summary>
    public void Wipe()
    {
        World.Record("wipe-disk", Name);
        _tables.Clear();
        _pending.Clear();
        _corrupted.Clear();
        _damage = null;
        _hasTornTail = false;
    }

    /// <summary>Copies what is durable now. Commits that are under way are not in the copy.</summary>
    internal DiskImage TakeImage() => new(
        [.. _tables.Keys.SelectMany(
            table => Records(table).Select(row => JournalWrite.Put(table, row.Key, row.Value)))]);

    /// <summary>Replaces everything by a copy of this disk or another one.</summary>
    /// <exception cref="InvalidOperationException">The disk is in use; crash its replica first.</exception>
    internal void Restore(DiskImage image)
    {
        ArgumentNullException.ThrowIfNull(image);
        if (_open is not null)
        {
            throw new InvalidOperationException($"the disk {Name} is in use; crash its replica first");
        }

        Wipe();
        Store(image.Records);
    }

    /// <summary>Stores records as existing state, as if the machine had run before.</summary>
    public void Store(params IReadOnlyList<JournalWrite> writes)
    {
        ArgumentNullException.ThrowIfNull(writes);
        World.Record("fill-disk", Name, writes.Count);
        Apply(Copy(writes));
    }

    /// <summary>How many pairs a table holds durably.</summary>
    public int Count(byte table) => _tables.TryGetValue(table, out var found) ? found.Count : 0;

    /// <summary>The records as they were written, damaged or not.</summary>
    internal KeyValuePair<byte[], byte[]>[] Records(byte table, ReadOnlySpan<byte> from = default) =>
        _tables.TryGetValue(table, out var found) ? found.ReadFrom(from) : [];

    /// <param name="until">The first key that is not read; null for the end of the table.</param>
    internal IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlySpan<byte> from, byte[]? until = null)
    {
        if (_damage is not null)
        {
            throw new JournalException(_damage) { IsDamage = true };
        }

        if (FailsNextRead == table)
        {
            FailsNextRead = null;
            throw new JournalException($"the journal on disk {Name} cannot be read: too many open files");
        }

        var all = Records(table, from);
        var records = until is null ? all : all.TakeWhile(record => record.Key.AsSpan().SequenceCompareTo(until) < 0);
        return Checked(records, table);
    }

    private IEnumerable<KeyValuePair<byte[], byte[]>> Checked(
        IEnumerable<KeyValuePair<byte[], byte[]>> records, byte table)
    {
        foreach (var record in records)
        {
            BytesRead += record.Value.Length;
            yield return !_corrupted.Contains(record.Value) ? record
                : throw new JournalException($"a record of table {table} on disk {Name} does not match its checksum")
                {
                    IsDamage = true,
                };
        }
    }

    internal void Commit(SimulatedStore store, IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        if (_pending.Count >= _options.LargestQueue)
        {
            throw new InvalidOperationException(
                $"{_pending.Count} commits wait for the disk {Name}, which is the limit");
        }

        var commit = new PendingCommit(store, Copy(writes), done);
        _pending.Enqueue(commit);
        var delay = writes.Count == 0 && _options.SkipsEmptySyncs ? 0 : _options.WriteDelay.Sample(_random);
        _busyUntil = Math.Max(_busyUntil, World.NowTicks) + delay;
        World.ScheduleOnce(TimeSpan.FromTicks(_busyUntil - World.NowTicks), () => Sync(commit));
    }

    /// <summary>Closes the store as a crash does: each unsynced commit survives, is torn or is lost.</summary>
    internal void Close(SimulatedStore store)
    {
        if (_open != store)
        {
            return;
        }

        _open = null;
        _busyUntil = World.NowTicks;
        var survives = true;
        while (_pending.TryDequeue(out var commit))
        {
            if (survives && store.Fault is null && _random.NextDouble() < _options.UnsyncedSurvival)
            {
                Apply(commit);
                Counters.Survived++;
                continue;
            }

            if (survives)
            {
                survives = false;
                _hasTornTail = _random.NextDouble() < _options.TornTail;
            }

            Counters.Lost++;
            store.Answer(commit.Done, new JournalException($"the journal on disk {Name} was closed before the sync"));
        }

        World.Record("close-disk", Name, Counters.Lost);
    }

    private void Sync(PendingCommit commit)
    {
        if (_pending.Count == 0 || _pending.Peek() != commit)
        {
            return; // The store was closed meanwhile.
        }

        _pending.Dequeue();
        var store = commit.Store;
        if (store.Fault is null && (IsFailing || Fails()))
        {
            store.Fault = new JournalException($"the disk {Name} failed a write");
            World.Record("fail-write", Name);

            // A write that failed may still have reached the medium.
            if (_random.NextDouble() < _options.UnsyncedSurvival)
            {
                Apply(commit);
            }
        }
        else if (store.Fault is null)
        {
            Apply(commit);
            Counters.Commits++;
            World.Record("sync", Name, commit.Writes.Length);
        }

        if (store.Fault is not null)
        {
            Counters.Failed++;
        }

        store.Answer(commit.Done, store.Fault);
    }

    private bool Fails() => _options.WriteFailure > 0.0 && _random.NextDouble() < _options.WriteFailure;

    private void Apply(PendingCommit commit) => Apply(commit.Writes);

    private void Apply(JournalWrite[] writes)
    {
        foreach (var write in writes)
        {
            if (!_tables.TryGetValue(write.Table, out var table))
            {
                _tables.Add(write.Table, table = new DiskTable());
            }

            table.Apply(in write);
        }
    }

    /// <summary>The caller may use its buffers again once the call returns.</summary>
    private static JournalWrite[] Copy(IReadOnlyList<JournalWrite> writes)
    {
        var copies = new JournalWrite[writes.Count];
        for (var i = 0; i < copies.Length; i++)
        {
            copies[i] = writes[i] with { Key = writes[i].Key.ToArray(), Value = writes[i].Value.ToArray() };
        }

        return copies;
    }

    private sealed record PendingCommit(SimulatedStore Store, JournalWrite[] Writes, Action<JournalException?> Done)
    {
        public bool Equals(PendingCommit? other) => ReferenceEquals(this, other);

        public override int GetHashCode() => 0;
    }
}

/// <summary>The journal store on a simulated disk, from one start of a replica until it stops.</summary>
internal sealed class SimulatedStore(SimulatedDisk disk, SimulatedSystem host) : IJournalStore, IMeasuredStore
{
    private bool _isClosed;

    public SimulatedSystem Host { get; } = host;

    public JournalException? Fault { get; set; }

    public bool IsVolatile => false;

    public DiskSpace? Space => disk.Space;

    public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default)
    {
        ThrowIfClosed();
        return disk.Read(table, from.Span);
    }

    public IEnumerable<KeyValuePair<byte[], byte[]>> ReadRange(
        byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, bool waits)
    {
        ThrowIfClosed();
        return disk.Read(table, from.Span, until.ToArray());
    }

    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        ArgumentNullException.ThrowIfNull(writes);
        ArgumentNullException.ThrowIfNull(done);
        ThrowIfClosed();
        if (!Host.IsDead)
        {
            disk.Commit(this, writes, done);
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        disk.Close(this);
    }

    /// <summary>
    /// Reports the result to the replica if it is alive. A paused replica receives it when it resumes.
    /// </summary>
    public void Answer(Action<JournalException?> done, JournalException? fault)
    {
        if (Host.IsPaused || _isClosed)
        {
            disk.World.ScheduleOnce(TimeSpan.Zero, () => done(fault), Host);
        }
        else if (!Host.IsDead)
        {
            done(fault);
        }
    }

    private void ThrowIfClosed()
    {
        if (_isClosed)
        {
            throw new JournalException($"the journal on disk {disk.Name} is closed");
        }
    }
}
