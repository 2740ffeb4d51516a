namespace Paxi.Actors.Journal;

/// <summary>
/// A private journal in a temporary directory, which is deleted on disposal. Opening a database changes its files, so
/// tools use such a copy to read what may be the last remaining data of a cluster.
/// </summary>
internal sealed class JournalCopy : IDisposable
{
    private const string IdentityFile = "replica";
    private const string LockFile = "lock";

    private readonly string _directory;

    private JournalCopy(Func<string, JournalIdentity> fill)
    {
        _directory = CreateDirectory();
        try
        {
            Identity = fill(_directory);
            Store = new RocksDbJournalStore(_directory, Identity);
        }
        catch
        {
            Directory.Delete(_directory, recursive: true);
            throw;
        }
    }

    /// <summary>The replica and the protocol of the original.</summary>
    public JournalIdentity Identity { get; }

    /// <summary>The copy, open until this object is disposed of.</summary>
    public IJournalStore Store { get; }

    /// <summary>Whether the directory is that of one replica.</summary>
    public static bool IsJournal(string directory) => File.Exists(Path.Combine(directory, IdentityFile));

    /// <summary>Creates an empty journal for the caller to fill.</summary>
    /// <exception cref="JournalException">It cannot be created in the temporary directory.</exception>
    public static JournalCopy Create(JournalIdentity identity) => new(_ => identity);

    /// <summary>Copies the directory of a stopped replica. Its files are opened for reading only.</summary>
    /// <exception cref="IOException">A file cannot be read, or the temporary directory has no room.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller may not read a file.</exception>
    /// <exception cref="JournalException">The replica is running, or its journal is damaged.</exception>
    public static JournalCopy Of(string directory, CancellationToken cancellation) => new(copy =>
    {
        using var keepsReplicaOut = Lock(directory);
        CopyFiles(directory, copy, cancellation);
        return JournalIdentity.TryParse(File.ReadAllText(Path.Combine(copy, IdentityFile)), out var identity, out _)
            ? identity!
            : throw new JournalException($"{Path.Combine(directory, IdentityFile)} does not name a replica");
    });

    /// <summary>Closes the journal and deletes its directory.</summary>
    public void Dispose()
    {
        Store.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private static string CreateDirectory()
    {
        try
        {
            return Directory.CreateTempSubdirectory("paxi-journal-").FullName;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new JournalException(
                $"the journal cannot be copied to {Path.GetTempPath()}; set TMPDIR to a writable directory", cause);
        }
    }

    private static FileStream? Lock(string directory)
    {
        var file = Path.Combine(directory, LockFile);
        try
        {
            return File.Exists(file) ? new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.Read) : null;
        }
        catch (IOException cause) when (JournalDirectory.IsLockedByAnother(cause))
        {
            throw new JournalException(
                "its replica is running. Omit --data to back up from a quorum, which loses no write. "
                + "Only if the quorum is lost, use --read any instead", cause);
        }
    }

    /// <summary>Copies the contents only, since the files of a read-only original would be read-only too.</summary>
    private static void CopyFiles(string from, string to, CancellationToken cancellation)
    {
        foreach (var part in (string[])["", "db"])
        {
            Directory.CreateDirectory(Path.Combine(to, part));
            foreach (var file in Directory.EnumerateFiles(Path.Combine(from, part)))
            {
                cancellation.ThrowIfCancellationRequested();
                using var source = File.OpenRead(file);
                using var target = File.Create(Path.Combine(to, part, Path.GetFileName(file)));
                source.CopyTo(target);
            }
        }
    }
}
