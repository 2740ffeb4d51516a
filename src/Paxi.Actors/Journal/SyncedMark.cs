using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>
/// A small file beside the database, with the number of the last synced commit. It is overwritten only after that
/// commit is durable, so a database that recovers fewer commits has lost synced data.
/// <para>
/// The file itself is synced about a second later, so that a commit needs only one sync. It survives a process crash,
/// but a power failure may revert it to an earlier number. That weakens the check, and never affects the data.
/// </para>
/// </summary>
internal sealed class SyncedMark : IDisposable
{
    // The layout is: commits u64, records u64, a CRC-32C of both, and padding.
    private const int Length = 32;
    private const int ChecksumOffset = 16;
    private readonly SafeFileHandle _file;
    private readonly byte[] _buffer = new byte[Length];

    private SyncedMark(SafeFileHandle file) => _file = file;

    public ulong Commits { get; private set; }

    public ulong Records { get; private set; }

    /// <summary>Creates and syncs the mark of an empty journal.</summary>
    public static void Create(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Create, FileAccess.Write);
        using var mark = new SyncedMark(file);
        mark.Write(0, 0);
        FileSync.Flush(file);
    }

    /// <exception cref="JournalException">The file is missing or damaged.</exception>
    public static SyncedMark Open(string path)
    {
        if (!File.Exists(path))
        {
            throw new JournalException(
                $"{path} is missing, so the journal cannot verify that it still has all synced writes");
        }

        var mark = new SyncedMark(File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite));
        if (mark.TryRead())
        {
            return mark;
        }

        mark.Dispose();
        throw new JournalException(
            $"{path} is damaged, so the journal cannot verify that it still has all synced writes");
    }

    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Write(ulong commits, ulong records)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer, commits);
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.AsSpan(sizeof(ulong)), records);
        BinaryPrimitives.WriteUInt32LittleEndian(
            _buffer.AsSpan(ChecksumOffset), JournalRecord.Checksum(_buffer.AsSpan(0, ChecksumOffset), default));
        RandomAccess.Write(_file, _buffer, 0);
        Commits = commits;
        Records = records;
    }

    public void Sync() => FileSync.Flush(_file);

    public void Dispose() => _file.Dispose();

    private bool TryRead()
    {
        if (RandomAccess.GetLength(_file) != Length || RandomAccess.Read(_file, _buffer, 0) != Length)
        {
            return false;
        }

        var checksum = JournalRecord.Checksum(_buffer.AsSpan(0, ChecksumOffset), default);
        Commits = BinaryPrimitives.ReadUInt64LittleEndian(_buffer);
        Records = BinaryPrimitives.ReadUInt64LittleEndian(_buffer.AsSpan(sizeof(ulong)));
        return BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(ChecksumOffset)) == checksum;
    }
}
