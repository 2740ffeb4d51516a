using System.Globalization;

namespace Paxi.Actors.Journal;

/// <summary>
/// A replica's directory: <c>replica</c> says whose it is, <c>lock</c> keeps other processes out, <c>process</c> names the one that is in,
/// <c>synced</c> is the <see cref="SyncedMark"/>, <c>db</c> the database. <c>replica</c> is made last, so that a directory which has it is complete, and
/// one which lacks it and holds anything that we did not make is somebody else's.
/// </summary>
internal sealed class JournalDirectory : IDisposable
{
    private const string IdentityFile = "replica";
    private const string NewIdentityFile = "replica.new";
    private const string LockFile = "lock";
    private const string ProcessFile = "process";
    private const string SyncedFile = "synced";
    private const string DatabaseDirectory = "db";
    private const int LongestIdentity = 4096;
    private static readonly string[] MadeBeforeIdentity = [NewIdentityFile, LockFile, ProcessFile, SyncedFile];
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

    /// <summary>Takes the directory for this process, making it if it is not there or empty. Writes nothing into one that is not the identity's.</summary>
    /// <param name="joins">Whether any changed setting is reported as <see cref="Mismatch"/> and not thrown.</param>
    /// <exception cref="JournalException">It is another's, in use, or cannot be made.</exception>
    public static JournalDirectory Open(string path, JournalIdentity identity, bool joins = false)
    {
        try
        {
            var isNew = !Check(path, identity, joins, out var mismatch);
            Directory.CreateDirectory(path);
            var directory = new JournalDirectory(path, Lock(path));
            try
            {
                // Again under the lock: another process may have made it in between.
                isNew = isNew && !Check(path, identity, joins, out mismatch);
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

    /// <summary>A foreign message without its line ends, for a message of one line.</summary>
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

    /// <summary>True when the directory is the identity's; false when there is none yet.</summary>
    private static bool Check(string path, JournalIdentity identity, bool joins, out ChangedSetting? mismatch)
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

    /// <returns>See <see cref="Mismatch"/>.</returns>
    private static ChangedSetting? CheckIdentity(string path, string identityFile, JournalIdentity identity)
    {
        if (new FileInfo(identityFile).Length > LongestIdentity
            || !JournalIdentity.TryParse(File.ReadAllText(identityFile), out var found, out var format))
        {
            throw new JournalException(
                $"{identityFile} does not name the replica that owns {path}, so it cannot be opened as {identity}");
        }

        if (found!.Replica != identity.Replica || found.Algorithm != identity.Algorithm)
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
        foreach (var entry in Directory.EnumerateFileSystemEntries(path))
        {
            var name = System.IO.Path.GetFileName(entry);
            if (!MadeBeforeIdentity.Contains(name, StringComparer.Ordinal))
            {
                throw new JournalException($"{path} contains files that are not part of a journal ({name}); "
                    + $"the journal of {identity} needs an empty directory or its own");
            }
        }
    }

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

    /// <summary>EWOULDBLOCK of Linux or of macOS, or a sharing violation of Windows; a read-only or full disk has another number.</summary>
    internal static bool IsLockedByAnother(IOException cause) =>
        cause.HResult == (OperatingSystem.IsWindows() ? unchecked((int)0x80070020)
            : OperatingSystem.IsLinux() ? 11 : 35);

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
        var made = System.IO.Path.Combine(Path, NewIdentityFile);
        using (var file = new FileStream(made, FileMode.Create, FileAccess.Write))
        {
            file.Write(System.Text.Encoding.UTF8.GetBytes(identity.ToText()));
            file.Flush(flushToDisk: true);
        }

        // Before the identity: a start that finds it takes the directory for durable.
        DirectorySync.WithParents(Path);
        File.Move(made, System.IO.Path.Combine(Path, IdentityFile), overwrite: true);
    }

    /// <param name="IsGrid">Whether only settings differ that a placement in the journal replaces.</param>
    public sealed record ChangedSetting(string Error, bool IsGrid);
}
