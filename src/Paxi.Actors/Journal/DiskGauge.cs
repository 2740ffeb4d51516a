using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// Measures the <see cref="DiskSpace"/> of a database, and keeps its <see cref="CompactionLimit"/> current. Roles read
/// only the last result, because a query of a hung disk may never return.
/// </summary>
internal sealed class DiskGauge : IDisposable
{
    private const string VersionProperty = "rocksdb.current-super-version-number";
    private const long BytesPerMeasurement = 512 << 10;

    /// <summary>With this much free space, the write-ahead logs are not worth a listing of the directory.</summary>
    private const long AmpleFreeBytes = 1 << 30;

    /// <summary>RocksDB allocates a tenth more than a write buffer for each write-ahead log.</summary>
    private const long LogBytes = (long)RocksDbTuning.WriteBufferSize / 10 * 11;

    /// <summary>A write buffer is not flushed below this size. The rest allows for the age of a measurement.</summary>
    private const long UnflushedBytes = (long)RocksDbTuning.WriteBufferSize / 8 * 7;

    /// <summary>Other programs and RocksDB's own threads change the free space too.</summary>
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _measuring = new();
    private readonly string _directory;
    private readonly RocksDb _database;
    private readonly CompactionLimit _limit;
    private readonly Timer _timer;
    private volatile DiskSpace? _space;
    private long _writtenBytes;
    private long _nextMeasurement;

    /// <summary>During <see cref="RunWith"/>, the space as it will be when that work has written everything.</summary>
    private DiskSpace? _afterWork;
    private bool _isClosed;

    public DiskGauge(string directory, RocksDb database, CompactionLimit limit)
    {
        (_directory, _database, _limit) = (directory, database, limit);
        _timer = new Timer(_ => Measure());
        Measure();
    }

    /// <inheritdoc cref="IMeasuredStore.Space"/>
    public DiskSpace? Space => _space;

    /// <summary>The figures of the file system alone; null if it has none, as some network file systems do.</summary>
    public static DiskSpace? Query(string directory)
    {
        try
        {
            var disk = new DriveInfo(directory);
            var space = new DiskSpace(disk.AvailableFreeSpace, disk.TotalSize);
            return space is { SizeBytes: > 0, FreeBytes: >= 0 } ? space : null;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Counts a commit. The calls must not overlap.</summary>
    public void Count(long bytes)
    {
        if (Interlocked.Add(ref _writtenBytes, bytes) >= _nextMeasurement)
        {
            _nextMeasurement = _writtenBytes + BytesPerMeasurement;
            Measure();
        }
    }

    public DiskSpace? Measure()
    {
        lock (_measuring)
        {
            if (!_isClosed)
            {
                // The figures do not fit together if a flush or a compaction began or ended between them.
                var version = _database.Number(VersionProperty);
                var space = Read();
                _space = _database.Number(VersionProperty) == version ? space : _space ?? space;
                _limit.Set(_space?.RoomForCompactions);
                _timer.Change(s_interval, Timeout.InfiniteTimeSpan);
            }

            return _space;
        }
    }

    /// <summary>Runs work that writes this many bytes, which nobody else may use meanwhile.</summary>
    public void RunWith(long bytes, Action work)
    {
        lock (_measuring)
        {
            _afterWork = _space is { } space ? space with { FreeBytes = space.FreeBytes - bytes } : null;
            Measure();
        }

        work();
        lock (_measuring)
        {
            _afterWork = null;
        }
    }

    public void Dispose()
    {
        lock (_measuring)
        {
            _isClosed = true;
            _timer.Dispose();
        }
    }

    private DiskSpace? Read()
    {
        var written = Volatile.Read(ref _writtenBytes);
        var buffered = _database.Number("rocksdb.cur-size-all-mem-tables");
        var active = Math.Min(buffered, _database.Number("rocksdb.cur-size-active-mem-table"));
        if (Query(_directory) is not { } disk)
        {
            return null;
        }

        var free = disk.FreeBytes - (disk.FreeBytes < AmpleFreeBytes ? UnallocatedLogBytes(active < buffered) : 0);

        // An unknown part of a buffer that is being flushed is on the disk already, and must not count twice.
        free = Math.Clamp(RemainingSince(_space) ?? 0, free - buffered, free - active);
        return disk with
        {
            FreeBytes = Math.Min(free, RemainingSince(_afterWork) ?? free),
            StoredBytes = _limit.FileBytes + active,
            TableBytes = _database.Number("rocksdb.live-sst-files-size"),
            WrittenBytes = written,
            AllocatedBytes = Math.Max(0, UnflushedBytes - buffered),
        };

        long? RemainingSince(DiskSpace? earlier) => earlier?.FreeBytes - (written - earlier?.WrittenBytes);
    }

    /// <summary>
    /// RocksDB alternates between two write-ahead logs. It allocates a whole log at its first write, and truncates or
    /// deletes it after its flush.
    /// </summary>
    private long UnallocatedLogBytes(bool isFlushing)
    {
        bool[] isInUse = [_database.Number("rocksdb.num-entries-active-mem-table") > 0, isFlushing];
        try
        {
            var allocated = new DirectoryInfo(_directory).EnumerateFiles("*.log").Where(static log => log.Exists)
                .OrderByDescending(static log => log.Name, StringComparer.Ordinal)
                .Zip(isInUse, static (log, isWhole) => isWhole ? LogBytes : Math.Min(log.Length, LogBytes)).Sum();
            return (2 * LogBytes) - allocated;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return LogBytes;
        }
    }
}
