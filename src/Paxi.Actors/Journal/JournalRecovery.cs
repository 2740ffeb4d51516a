using System.Buffers.Binary;
using System.Globalization;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// Opens the database, and checks that no synced commit is missing. RocksDB treats the first damage in its write-ahead
/// log as the end of that log, and opening it for writing discards the rest. A replica would then forget votes that it
/// has sent. The database is therefore opened read-only first, and its commit counter is compared with the
/// <see cref="SyncedMark"/>. If commits are missing, the start fails and the database stays unchanged.
/// </summary>
internal static class JournalRecovery
{
    private const int CommitsLength = 2 * sizeof(ulong);

    /// <summary>Bytes of <see cref="CommitsValue"/>.</summary>
    internal const int StoredCommitsLength = JournalRecord.ChecksumLength + CommitsLength;

    /// <summary>Returns the database, with the total numbers of commits and records written to it.</summary>
    /// <exception cref="JournalException">It cannot be opened, or lost commits that were synced.</exception>
    public static (RocksDb Database, ulong Commits, ulong Records) Open(
        JournalDirectory directory, SyncedMark mark, DbOptions options)
    {
        RocksDb? database = null;
        try
        {
            if (mark.Commits > 0)
            {
                using var found = RocksDb.OpenReadOnly(
                    RocksDbTuning.Options().SetCreateIfMissing(false), directory.Database, false);
                CheckManifest(directory, CheckCommits(found, directory, mark).Commits);
            }

            database = RocksDb.Open(options.SetCreateIfMissing(mark.Commits == 0), directory.Database);
            var (commits, records) = CheckCommits(database, directory, mark);
            // RocksDB syncs its own directory, but not the parent, which has the entries "db" and "replica".
            DirectorySync.One(directory.Path);
            return (database, commits, records);
        }
        catch (Exception cause) when (cause is RocksDbSharpException or IOException)
        {
            database?.Dispose();
            throw new JournalException(
                $"{directory.Database}: the journal cannot be opened: {JournalDirectory.OneLine(cause.Message)}"
                + (DiskGauge.Query(directory.Path) is { RoomForWrites: < 0 } ? $"; {DiskSpace.Advice}" : ""),
                cause);
        }
        catch (JournalException)
        {
            database?.Dispose();
            throw;
        }
    }

    /// <summary>Encodes the commit counter, which is the last record of every batch.</summary>
    public static byte[] CommitsValue(ulong commits, ulong records)
    {
        var value = new byte[CommitsLength];
        BinaryPrimitives.WriteUInt64LittleEndian(value, commits);
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(sizeof(ulong)), records);
        return JournalRecord.Value(JournalRecord.CommitsKey, value);
    }

    /// <summary>The inverse of <see cref="CommitsValue"/>; null if the bytes are anything else.</summary>
    public static (ulong Commits, ulong Records)? ParseCommits(ReadOnlySpan<byte> stored) =>
        JournalRecord.TryValue(JournalRecord.CommitsKey, stored, out var value) && value.Length == CommitsLength
            ? (BinaryPrimitives.ReadUInt64LittleEndian(value),
                BinaryPrimitives.ReadUInt64LittleEndian(value[sizeof(ulong)..]))
            : null;

    /// <summary>
    /// RocksDB takes a truncated MANIFEST for an older one. It replays the newest log on top of the tables that are
    /// still listed, so the last commit is there and earlier ones are not. In a healthy database the logs continue
    /// where the tables end, at every instant: a log is deleted only after the MANIFEST lists its table.
    /// </summary>
    /// <param name="last">The last commit in the tables and logs together.</param>
    private static void CheckManifest(JournalDirectory directory, ulong last)
    {
        // The parent directory has no log files, so this opens the tables alone.
        var options = RocksDbTuning.Options().SetCreateIfMissing(false).SetWalDir(directory.Path);
        using var tables = RocksDb.OpenReadOnly(options, directory.Database, false);
        var flushed = ReadCommits(tables, directory).Commits;
        if (flushed < last && WriteAheadLogs.FirstCommit(directory.Database) is { } logged && logged > flushed + 1)
        {
            throw new JournalException(string.Create(CultureInfo.InvariantCulture,
                $"{directory.Database}: the MANIFEST is truncated or a log file is missing: commits {flushed + 1} to "
                + $"{logged - 1} cannot be found. No file was changed. Move the directory aside and replace the node"));
        }
    }

    private static (ulong Commits, ulong Records) ReadCommits(RocksDb database, JournalDirectory directory) =>
        database.Get(JournalRecord.CommitsKey) is not { } stored ? default
        : ParseCommits(stored) ?? throw new JournalException(
            $"{directory.Database}: the record of commits is damaged: its checksum does not match");

    private static (ulong Commits, ulong Records) CheckCommits(
        RocksDb database, JournalDirectory directory, SyncedMark mark)
    {
        var (commits, records) = ReadCommits(database, directory);
        if (commits < mark.Commits)
        {
            throw new JournalException(string.Create(CultureInfo.InvariantCulture,
                $"{directory.Database}: the log is damaged or truncated after commit {commits}: "
                + $"commits {commits + 1} to {mark.Commits} "
                + $"({mark.Records - records} records) were synced and cannot be read"));
        }

        return (commits, records);
    }
}
