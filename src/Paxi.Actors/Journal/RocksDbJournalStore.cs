using System.Buffers;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// The durable journal: one RocksDB database for each replica, with all tables in one key space. A dedicated thread
/// writes the queued commits as one batch with one sync. After a write error, no commit succeeds any more.
/// </summary>
/// <remarks>
/// Opening or reading the journal detects a changed record, a damaged block, a missing file, a truncated MANIFEST, and
/// a write-ahead log that has lost a commit which the <see cref="SyncedMark"/> records. The error names the damage and
/// its location.
/// <para>
/// After a process crash, the mark covers every acknowledged commit. After a power failure, it may lack those of about
/// the last second, so a disk that loses them despite the sync goes undetected. Only the peers can detect an old copy
/// of the whole directory. A partly written commit is discarded entirely, which is safe because it was never
/// acknowledged.
/// </para>
/// </remarks>
internal sealed class RocksDbJournalStore : IJournalStore, IMeasuredStore
{
    private readonly JournalDirectory _directory;
    private readonly SyncedMark _mark;
    private readonly RocksDb _database;
    private readonly WriteOptions _syncOnWrite;
    private readonly JournalWriter _writer;
    private readonly CompactionLimit _limit;
    private readonly DiskGauge _gauge;
    private readonly BlobCollection _blobs;
    private readonly ManualCompaction _compaction;
    private readonly List<Iterator> _readers = [];
    private readonly KeyValuePair<string, object?> _tag;
    private ulong _commits;
    private ulong _records;
    private bool _disposed;

    /// <param name="directory">The data directory. It must be missing, empty, or belong to this replica.</param>
    /// <param name="identity">The replica and protocol that own the journal.</param>
    /// <exception cref="JournalException">
    /// The directory has another owner, or is in use, damaged or not writable.
    /// </exception>
    public RocksDbJournalStore(string directory, JournalIdentity identity)
        : this(directory, identity, joins: false)
    {
    }

    /// <param name="joins">Whether the replica joins. Its settings may then change until it has data or a vote.</param>
    internal RocksDbJournalStore(string directory, JournalIdentity identity, bool joins)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        ArgumentNullException.ThrowIfNull(identity);
        RocksDbLibrary.Load();
        _syncOnWrite = new WriteOptions().SetSync(true);
        _tag = new KeyValuePair<string, object?>("replica", identity.Replica.ToString());
        _directory = JournalDirectory.Open(directory, identity, joins);

        // RocksDB begins to compact while it opens, before the gauge can tell what fits.
        var isShortOfSpace = DiskGauge.Query(_directory.Path)?.RoomForWrites < 2 * DiskBytes();
        var options = RocksDbTuning.Options(collectsBlobs: !isShortOfSpace)
            .SetLevel0FileNumCompactionTrigger(RocksDbTuning.CompactionTriggerOf(identity.Replica));
        _limit = new CompactionLimit();
        _limit.Set(isShortOfSpace ? 0 : null);
        _limit.ApplyTo(options);
        try
        {
            _mark = SyncedMark.Open(_directory.Synced);
            (_database, _commits, _records) = JournalRecovery.Open(_directory, _mark, options);
        }
        catch
        {
            _database?.Dispose();
            _limit.Dispose();
            _mark?.Dispose();
            _directory.Dispose();
            throw;
        }

        _gauge = new DiskGauge(_directory.Database, _database, _limit);
        _blobs = new BlobCollection(_database, isOn: !isShortOfSpace);
        _writer = new JournalWriter($"journal {identity.Replica}", WriteAndSync, SyncMark);
        _compaction = new ManualCompaction(_database, _gauge, _writer);
        try
        {
            // The settings must match the stored ones, except for grid quorums that placement rules have replaced.
            if (_directory.Mismatch is { } mismatch
                && !(mismatch.IsGrid && EpochJournal.Find(this) is { HasPlacement: true }))
            {
                if (!joins || HasVoteOrData(identity.Replica))
                {
                    throw new JournalException(mismatch.Error);
                }

                _directory.ReplaceIdentity(identity);
            }
        }
        catch (JournalException)
        {
            Dispose();
            throw;
        }
    }

    public bool IsVolatile => false;

    DiskSpace? IMeasuredStore.Space => _gauge.Space;

    /// <remarks>The enumeration sees all commits queued before it starts, and may wait for their sync.</remarks>
    public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return ReadPairs(table, JournalRecord.Key(table, from.Span), EndOf(table), waits: true);
    }

    public IEnumerable<KeyValuePair<byte[], byte[]>> ReadDurable(byte table, ReadOnlyMemory<byte> from = default)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return ReadPairs(table, JournalRecord.Key(table, from.Span), EndOf(table), waits: false);
    }

    public IEnumerable<KeyValuePair<byte[], byte[]>> ReadRange(
        byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, bool waits)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return ReadPairs(table, JournalRecord.Key(table, from.Span), JournalRecord.Key(table, until.Span), waits);
    }

    /// <remarks>Keys and values must not change until <paramref name="done"/> is called. A full queue blocks.</remarks>
    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        ArgumentNullException.ThrowIfNull(writes);
        ArgumentNullException.ThrowIfNull(done);
        JournalRecord.Validate(writes);
        _writer.Add(writes, done);
    }

    /// <summary>
    /// Writes the queued commits and closes the store. Open enumerations then throw
    /// <see cref="ObjectDisposedException"/>.
    /// </summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        _writer.Dispose();
        _compaction.Dispose();
        _gauge.Dispose();
        foreach (var reader in _readers)
        {
            reader.Dispose();
        }

        _database.Dispose();
        _limit.Dispose();
        _mark.Dispose();
        _directory.Dispose();
    }

    /// <inheritdoc cref="ManualCompaction.Start"/>
    internal void Compact(bool erases, Action<string?> done) => _compaction.Start(erases, done);

    /// <summary>The bytes of the files that hold records; 0 if they cannot be listed.</summary>
    internal long DiskBytes()
    {
        try
        {
            return new DirectoryInfo(_directory.Database).EnumerateFiles()
                .Where(static file => file is { Exists: true, Extension: ".log" or ".sst" or ".blob" })
                .Sum(static file => file.Length);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

    /// <summary>The first stored key after the table; null for the last table.</summary>
    private static byte[]? EndOf(byte table) => table == byte.MaxValue ? null : [(byte)(table + 1)];

    /// <summary>Table 0 has the kernel's records, such as the epoch, which do not depend on the settings.</summary>
    private bool HasVoteOrData(ReplicaId self) =>
        EpochJournal.Find(this)?.Members.Contains(self) == true
        || Enumerable.Range(1, byte.MaxValue).Any(table => ReadDurable((byte)table).Any());

    private IEnumerable<KeyValuePair<byte[], byte[]>> ReadPairs(byte table, byte[] from, byte[]? until, bool waits)
    {
        if (waits)
        {
            _writer.Flush();
        }

        ObjectDisposedException.ThrowIf(_disposed, this);
        using var options = new ReadOptionsScope(until);
        var reader = _database.NewIterator(readOptions: options.Value);
        _readers.Add(reader);
        try
        {
            reader.Seek(from);
            while (reader.Valid())
            {
                var stored = reader.Key();
                var isCommitCounter = table == 0 && stored.Length <= JournalRecord.CommitsKey.Length;
                if (!isCommitCounter)
                {
                    yield return DecodeRecord(stored, reader.GetValueSpan());
                    ObjectDisposedException.ThrowIf(_disposed, this);
                }

                reader.Next();
            }

            CheckReader(reader);
        }
        finally
        {
            if (_readers.Remove(reader) && !_disposed)
            {
                reader.Dispose();
            }
        }
    }

    private KeyValuePair<byte[], byte[]> DecodeRecord(byte[] stored, ReadOnlySpan<byte> storedValue)
    {
        if (!JournalRecord.TryValue(stored, storedValue, out var value))
        {
            var message = $"{_directory.Database}: the record of table {stored[0]} with the key "
                + $"{Convert.ToHexString(stored.AsSpan(1))} is damaged: its checksum does not match";
            throw new JournalException(message) { IsDamage = true };
        }

        return new KeyValuePair<byte[], byte[]>(stored[1..], value.ToArray());
    }

    /// <summary>A failed iterator looks like a finished one, so its status must be checked.</summary>
    private void CheckReader(Iterator reader)
    {
        try
        {
            Native.Instance.rocksdb_iter_get_error(reader.Handle);
        }
        catch (RocksDbSharpException cause)
        {
            // The C API of RocksDB gives the status only as text.
            var isDamage = cause.Message.StartsWith("Corruption", StringComparison.Ordinal);
            var message = $"{_directory.Database}: the journal {(isDamage ? "is damaged" : "cannot be read")}: "
                + JournalDirectory.OneLine(cause.Message);
            throw new JournalException(message, cause) { IsDamage = isDamage };
        }
    }

    /// <summary>
    /// Writes the commits as one batch with one sync. <see cref="JournalWriter"/> serializes the calls.
    /// </summary>
    private void WriteAndSync(IReadOnlyList<IReadOnlyList<JournalWrite>> commits)
    {
        using var batch = new WriteBatch();
        var records = 0;
        var bytes = 0L;
        foreach (var writes in commits)
        {
            foreach (var write in writes)
            {
                bytes += Add(batch, write);
            }

            records += writes.Count;
        }

        batch.Put(JournalRecord.CommitsKey, JournalRecovery.CommitsValue(_commits + 1, _records + (ulong)records));
        try
        {
            var start = JournalClock.Now;
            _database.Write(batch, _syncOnWrite);
            JournalMetrics.SyncDuration.Record(JournalClock.SecondsSince(start), _tag);
            _commits++;
            _records += (ulong)records;
            _mark.Write(_commits, _records);
            _gauge.Count(bytes);
            _blobs.Count(bytes, _gauge.Space?.RoomForWrites ?? long.MaxValue);
        }
        catch (Exception cause) when (cause is RocksDbSharpException or IOException)
        {
            throw new JournalException(
                $"{_directory.Path}: the journal cannot write any more: {JournalDirectory.OneLine(cause.Message)}",
                cause);
        }

        JournalMetrics.Commits.Add(1, _tag);
        JournalMetrics.Records.Add(records, _tag);
        JournalMetrics.Bytes.Add(bytes, _tag);
    }

    private void SyncMark()
    {
        try
        {
            _mark.Sync();
        }
        catch (IOException cause)
        {
            throw new JournalException(
                $"{_directory.Synced}: the journal cannot sync: {JournalDirectory.OneLine(cause.Message)}", cause);
        }
    }

    /// <summary>Uses a pooled buffer, because allocating large arrays for snapshots causes full collections.</summary>
    private static void Put(WriteBatch batch, byte[] key, ReadOnlySpan<byte> value)
    {
        var length = JournalRecord.ChecksumLength + value.Length;
        var stored = ArrayPool<byte>.Shared.Rent(length);
        JournalRecord.WriteValue(key, value, stored);
        batch.Put(key, stored.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(stored);
    }

    private static long Add(WriteBatch batch, JournalWrite write)
    {
        var key = JournalRecord.Key(write.Table, write.Key.Span);
        switch (write.Kind)
        {
            case JournalWriteKind.Put:
                Put(batch, key, write.Value.Span);
                break;
            case JournalWriteKind.Delete:
                batch.Delete(key);
                break;
            case JournalWriteKind.DeleteRange when write.Key.Span.SequenceCompareTo(write.Value.Span) < 0:
                var until = JournalRecord.Key(write.Table, write.Value.Span);
                batch.DeleteRange(key, (ulong)key.Length, until, (ulong)until.Length);
                break;
            case JournalWriteKind.DeleteRange:
                break;
            default:
                throw new JournalException($"{write.Kind} is an unknown kind of write");
        }

        return write.Key.Length + write.Value.Length;
    }
}
