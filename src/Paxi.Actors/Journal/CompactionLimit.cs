using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Makes RocksDB postpone a compaction whose tables are larger than the room on the disk.</summary>
/// <remarks>
/// RocksDB begins a compaction only if the size of its files, plus that compaction, plus a configurable buffer stays
/// below a maximum. A flush that exceeds the maximum fails the database. So the maximum is set too high to be reached,
/// and the buffer is sized so that only the free room remains for a compaction.
/// </remarks>
internal sealed class CompactionLimit : IDisposable
{
    private const ulong MaxBytes = 1UL << 62;

    private readonly nint _environment = Native.Instance.rocksdb_create_default_env();
    private readonly nint _sstFileManager;

    public CompactionLimit()
    {
        _sstFileManager = Native.Instance.rocksdb_sst_file_manager_create(_environment);
        Native.Instance.rocksdb_sst_file_manager_set_max_allowed_space_usage(_sstFileManager, MaxBytes);
    }

    /// <summary>The size of the database's table and blob files.</summary>
    public long FileBytes => (long)Native.Instance.rocksdb_sst_file_manager_get_total_size(_sstFileManager);

    public void ApplyTo(DbOptions options) =>
        Native.Instance.rocksdb_options_set_sst_file_manager(options.Handle, _sstFileManager);

    /// <param name="roomBytes">Null for no limit.</param>
    public void Set(long? roomBytes)
    {
        var allowed = roomBytes is { } room ? (ulong)FileBytes + (ulong)Math.Max(0, room) : MaxBytes;
        Native.Instance.rocksdb_sst_file_manager_set_compaction_buffer_size(
            _sstFileManager, MaxBytes - Math.Min(allowed, MaxBytes));
    }

    public void Dispose()
    {
        Native.Instance.rocksdb_sst_file_manager_destroy(_sstFileManager);
        Native.Instance.rocksdb_env_destroy(_environment);
    }
}
