using System.Globalization;

namespace Paxi.Actors.Journal;

/// <summary>
/// Locks a replica's data directory, and checks that it belongs to that replica.
/// <code>
/// replica   the owner (JournalIdentity)
/// lock      keeps other processes out
/// process   the ID of the process that holds the lock
/// synced    the number of the last synced commit (SyncedMark)
/// db        the RocksDB database
/// </code>
/// <c>replica</c> is created atomically, after <c>synced</c> and before <c>db</c>. So a directory without it holds no
/// votes, and can be initialized again after a crash. If such a directory has any other files, it is refused.
/// </summary>
internal sealed class JournalDirectory : IDisposable
{
    private const string IdentityFile = "replica";
    private const string NewIdentityFile = "replica.new";
    private const string LockFile = "lock";
    private const string ProcessFile = "process";
    private const string SyncedFile = "synced";
    private const string DatabaseDirectory = "db";
    private const int MaxIdentityBytes = 4096;
    private static readonly string[] CreatedBeforeIdentity = [NewIdentityFile, LockFile, ProcessFile, SyncedFile];
    private readonly FileStream _lock;

    private JournalDirectory(string path, FileStream @lock)
    {
        Path = path;
        _lock = @lock;
    }

    public string Path { get; }

    /// <summary>A changed setting that the journal's content may still allow; null if there is none.</summary>
    public ChangedSetting? Mismatch { get; private set; }

    public string Database => System.IO.Path.Combine(Path, DatabaseDirectory);

    public string Synced => System.IO.Path.Combine(Path, SyncedFile);

    /// <summary>Locks the directory, and initializes it if needed. Another replica's is left unchanged.</summary>
    /// <param name="joins">Whether any changed setting is reported as <see cref="Mismatch"/> and not thrown.</param>
    /// <exception cref="JournalException">The directory has another owner, is in use, or cannot be created.</exception>
    public static JournalDirectory Open(string path, JournalIdentity identity, bool joins = false)
    {
        try
        {
            var isNew = !IsOwnedBy(path, identity, joins, out var mismatch);
            PrivateFiles.CreateDirectory(path);
            PrivateFiles.Restrict(path);
            var directory = new JournalDirectory(path, Lock(path));
            try
            {
                // Check again under the lock, because another process may have initialized the directory.
                isNew = isNew && !IsOwnedBy(path, identity, joins, out mismatch);
                directory.Mismatch = mismatch;
                directory.Claim(identity, isNew);
                return directory;
            }
            catch
            {
                directory.Dispose();
                throw;
            }
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new JournalException(
                $"{path} cannot be used for the journal of {identity}: {OneLine(cause.Message)}", cause);
        }
    }

    /// <summary>The owner that a directory names; null if that cannot be read.</summary>
    public static JournalIdentity? FindIdentity(string path)
    {
        try
        {
            return ReadIdentity(System.IO.Path.Combine(path, IdentityFile), out _);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Whether the directory is missing, or would be initialized by whoever opens it first.</summary>
    public static bool IsUnclaimed(string path)
    {
        try
        {
            return !Directory.Exists(path) || FindOtherEntry(path) is null;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // It may hold a journal, and opening it reports the fault.
            return false;
        }
    }

    /// <summary>Joins the lines of an error message from RocksDB or the operating system.</summary>
    public static string OneLine(string message)
    {
        var text = message.ReplaceLineEndings(" ").Trim();
        return text.Length == 0 ? "no reason given" : text;
    }

    /// <summary>Records other settings. Nothing in the journal may depend on the old ones.</summary>
    /// <exception cref="JournalException">The file cannot be written.</exception>
    public void ReplaceIdentity(JournalIdentity identity)
    {
        try
        {
            WriteIdentity(identity);
            DirectorySync.One(Path);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new JournalException($"{Path} cannot record the new settings: {OneLine(cause.Message)}", cause);
        }
    }

    public void Dispose() => _lock.Dispose();

    /// <summary>Returns true if the directory belongs to this replica, and false if it is uninitialized.</summary>
    private static bool IsOwnedBy(string path, JournalIdentity identity, bool joins, out ChangedSetting? mismatch)
    {
        mismatch = null;
        if (File.Exists(path))
        {
            throw new JournalException($"{path} is a file, but the journal of {identity} needs a directory");
        }

        var identityFile = System.IO.Path.Combine(path, IdentityFile);
        if (File.Exists(identityFile))
        {
            mismatch = CheckIdentity(path, identityFile, identity);
            return mismatch is { IsGrid: false } && !joins ? throw new JournalException(mismatch.Error) : true;
        }

        if (Directory.Exists(path))
        {
            CheckEmpty(path, identity);
        }

        return false;
    }

    private static JournalIdentity? ReadIdentity(string file, out int format)
    {
        var text = new FileInfo(file).Length > MaxIdentityBytes ? "" : File.ReadAllText(file);
        return JournalIdentity.TryParse(text, out var found, out format) ? found : null;
    }

    /// <returns>See <see cref="Mismatch"/>.</returns>
    private static ChangedSetting? CheckIdentity(string path, string identityFile, JournalIdentity identity)
    {
        if (ReadIdentity(identityFile, out var format) is not { } found)
        {
            throw new JournalException(
                $"{identityFile} does not name the replica that owns {path}, so it cannot be opened as {identity}");
        }

        if (found.Replica != identity.Replica || found.Algorithm != identity.Algorithm)
        {
            throw new JournalException(
                $"{path} belongs to replica {found} and cannot be opened as {identity}; "
                + "use another directory (--data or paxi.data)");
        }

        if (format != JournalIdentity.Format)
        {
            throw new JournalException(string.Create(CultureInfo.InvariantCulture,
                $"{path} has the journal format {format}; "
                + $"this program reads and writes format {JournalIdentity.Format}"));
        }

        ChangedSetting? gridMismatch = null;
        foreach (var (key, here, there) in found.Differences(identity))
        {
            var error = $"{path} was written with {key} = {here}; it cannot be opened with {there}";
            if (!identity.IsPlacementSetting(key))
            {
                return new(error, IsGrid: false);
            }

            gridMismatch = new(
                $"{error}. Start it with {here}, and change the running cluster with `paxi placement apply FILE`",
                IsGrid: true);
        }

        return gridMismatch;
    }

    private static void CheckEmpty(string path, JournalIdentity identity)
    {
        if (FindOtherEntry(path) is { } name)
        {
            throw new JournalException($"{path} contains files that are not part of a journal ({name}); "
                + $"the journal of {identity} needs an empty directory or its own");
        }
    }

    /// <summary>A name that an uninitialized directory cannot have; null if there is none.</summary>
    private static string? FindOtherEntry(string path) => Directory.EnumerateFileSystemEntries(path)
        .Select(static entry => System.IO.Path.GetFileName(entry))
        .FirstOrDefault(static name => !CreatedBeforeIdentity.Contains(name, StringComparer.Ordinal));

    private static FileStream Lock(string path)
    {
        var file = System.IO.Path.Combine(path, LockFile);
        try
        {
            return new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException cause) when (IsLockedByAnother(cause))
        {
            var owner = System.IO.Path.Combine(path, ProcessFile);
            var process = File.Exists(owner) ? " " + OneLine(File.ReadAllText(owner)) : " (unknown)";
            throw new JournalException($"{path} is in use by process{process}: {OneLine(cause.Message)}", cause);
        }
    }

    /// <summary>
    /// Whether the error is EWOULDBLOCK (Linux, macOS) or a sharing violation (Windows), and not a full or read-only
    /// disk.
    /// </summary>
    internal static bool IsLockedByAnother(IOException cause)
    {
        const int SharingViolation = unchecked((int)0x80070020);
        var wouldBlock = OperatingSystem.IsLinux() ? 11 : 35;
        return cause.HResult == (OperatingSystem.IsWindows() ? SharingViolation : wouldBlock);
    }

    private void Claim(JournalIdentity identity, bool isNew)
    {
        if (isNew)
        {
            SyncedMark.Create(Synced);
            WriteIdentity(identity);
        }

        File.WriteAllText(
            System.IO.Path.Combine(Path, ProcessFile),
            Environment.ProcessId.ToString(CultureInfo.InvariantCulture) + "\n");
    }

    private void WriteIdentity(JournalIdentity identity)
    {
        var temporary = System.IO.Path.Combine(Path, NewIdentityFile);
        using (var file = new FileStream(temporary, FileMode.Create, FileAccess.Write))
        {
            file.Write(System.Text.Encoding.UTF8.GetBytes(identity.ToText()));
            FileSync.Flush(file);
        }

        // This must precede the rename, because a start that finds the identity does not sync the parents again.
        DirectorySync.WithParents(Path);
        File.Move(temporary, System.IO.Path.Combine(Path, IdentityFile), overwrite: true);
    }

    /// <param name="IsGrid">
    /// Whether only the grid's quorum settings differ, which stored placement rules replace.
    /// </param>
    public sealed record ChangedSetting(string Error, bool IsGrid);
}
