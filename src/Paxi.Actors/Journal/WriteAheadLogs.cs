using System.Buffers.Binary;
using System.Globalization;

namespace Paxi.Actors.Journal;

/// <summary>
/// Finds where RocksDB's write-ahead logs begin, which its API does not report for a read-only database. A log file
/// consists of blocks of 32 KiB. Each write batch is one record, split into fragments at the ends of blocks.
/// <code>
/// fragment   checksum u32, length u16, type u8, log number u32 (types 5 to 8 only), payload
/// </code>
/// Every batch of the journal ends with its record of commits, which has a checksum of its own. Anything that is not
/// understood here therefore gives no number, never a wrong one.
/// </summary>
internal static class WriteAheadLogs
{
    private const int BlockBytes = 32 * 1024;
    private const int ShortHeaderBytes = 7;
    private const int LongHeaderBytes = 11;

    /// <summary>A batch without writes; RocksDB begins a log with one after a recovery.</summary>
    private const int EmptyBatchBytes = 12;

    private enum Fragment : byte
    {
        Full = 1,
        Last = 4,
        RecyclableFull = 5,
        RecyclableLast = 8,
    }

    /// <summary>
    /// The lowest commit number that a log file of the database begins with; null if none has a commit.
    /// </summary>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static ulong? FirstCommit(string database) => Directory.EnumerateFiles(database, "*.log").Min(FirstCommitIn);

    private static ulong? FirstCommitIn(string path)
    {
        if (!ulong.TryParse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        using var file = File.OpenRead(path);
        var block = new byte[BlockBytes];
        byte[] tail = [];
        while (file.ReadAtLeast(block, BlockBytes, throwOnEndOfStream: false) is > 0 and var read)
        {
            for (var rest = block.AsSpan(0, read); rest.Length >= LongHeaderBytes;)
            {
                var (length, type) = (BinaryPrimitives.ReadUInt16LittleEndian(rest[4..]), (Fragment)rest[6]);
                var header = type >= Fragment.RecyclableFull ? LongHeaderBytes : ShortHeaderBytes;

                // A recycled file still holds the records of the log that it was before.
                var isStale = header == LongHeaderBytes
                    && BinaryPrimitives.ReadUInt32LittleEndian(rest[ShortHeaderBytes..]) != (uint)number;
                if (type is < Fragment.Full or > Fragment.RecyclableLast || isStale || header + length > rest.Length)
                {
                    return null;
                }

                tail = [.. tail, .. rest.Slice(header, length)];
                tail = tail[Math.Max(0, tail.Length - JournalRecovery.StoredCommitsLength)..];
                rest = rest[(header + length)..];
                if (type is Fragment.Full or Fragment.Last or Fragment.RecyclableFull or Fragment.RecyclableLast)
                {
                    if (tail.Length != EmptyBatchBytes)
                    {
                        return JournalRecovery.ParseCommits(tail)?.Commits;
                    }

                    tail = [];
                }
            }
        }

        return null;
    }
}
