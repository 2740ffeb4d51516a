using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Loads the native RocksDB library when the first journal on disk is opened.</summary>
/// <remarks>
/// The RocksDB binding looks for its library in the current directory first, so whoever can write there could run code
/// in this process. The binding has no setting for that, so it is loaded with <see cref="AppContext.BaseDirectory"/> as
/// the current directory. On Linux, that affects only the loading thread, unless a sandbox forbids it. Otherwise it
/// affects the relative paths of all threads, so it is done only if the directory may have such a library.
/// </remarks>
public static class RocksDbLibrary
{
    /// <summary>CLONE_FS of unshare(2), which includes the current directory.</summary>
    private const int FileSystemAttributes = 0x200;

    /// <summary>The subdirectories in which the binding looks.</summary>
    private static readonly string[] SearchedDirectories = ["runtimes", "native", "amd64", "arm64"];

    private static readonly Lazy<string?> Failure = new(TryLoadOnOwnThread);
    private static volatile bool s_ignoresCurrentDirectory;

    /// <summary>
    /// Declares that no other thread uses a relative path while the first journal is opened. The current directory of
    /// the process is then changed for that time, without a look at its contents.
    /// </summary>
    public static void IgnoreCurrentDirectory() => s_ignoresCurrentDirectory = true;

    /// <summary>Loads the library, unless it is loaded. Opening a journal on disk calls this too.</summary>
    /// <exception cref="JournalException">The library cannot be loaded; the message is one line.</exception>
    public static void Load()
    {
        if (Failure.Value is { } reason)
        {
            throw new JournalException(
                $"the RocksDB library cannot be loaded on {RuntimeInformation.RuntimeIdentifier}: {reason}; "
                + "a journal on disk needs a complete installation on a supported platform "
                + "(docs/operations/deploy.md)");
        }
    }

    /// <summary>The thread must end afterwards, because it stops sharing the current directory.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It runs before any role, and the caller waits for it.")]
    private static string? TryLoadOnOwnThread() => Task.Factory
        .StartNew(TryLoad, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        .GetAwaiter().GetResult();

    private static string? TryLoad()
    {
        var hasOwnDirectory = OperatingSystem.IsLinux() && Unshare(FileSystemAttributes) == 0;
        var leavesDirectory = hasOwnDirectory || s_ignoresCurrentDirectory || MayHaveLibrary();
        var previous = leavesDirectory ? FindCurrentDirectory() : null;
        try
        {
            if (leavesDirectory)
            {
                Directory.SetCurrentDirectory(AppContext.BaseDirectory);
            }

            if (OperatingSystem.IsWindows())
            {
                // The binding passes paths in the ANSI code page, which cannot name every folder. It also tries the
                // bare file name, which finds a library that is already loaded. If this fails, the binding reports why.
                _ = NativeLibrary.TryLoad(
                    "rocksdb.dll", typeof(Native).Assembly, DllImportSearchPath.SafeDirectories, out _);
            }

            RuntimeHelpers.RunClassConstructor(typeof(Native).TypeHandle);
            return null;
        }
        catch (Exception fault)
            when (fault is TypeInitializationException or IOException or UnauthorizedAccessException)
        {
            return Reason(fault.GetBaseException().Message);
        }
        finally
        {
            Restore(previous);
        }
    }

    private static bool MayHaveLibrary()
    {
        try
        {
            // Another user could add the library after this check.
            var isShared = !OperatingSystem.IsWindows()
                && (File.GetUnixFileMode(".") & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite)) != 0;
            return isShared || SearchedDirectories.Any(Directory.Exists)
                || Directory.EnumerateFiles(".", "*rocksdb*").Any();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // A file can be loaded from a directory that cannot be listed.
            return true;
        }
    }

    /// <summary>The binding reports a line <c>PATH: ERROR</c> for each of over a hundred paths that it tried.</summary>
    private static string Reason(string message)
    {
        var lines = message.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return lines.Length <= 1 ? message.Trim()
            : Array.Find(lines, static line => File.Exists(line.Split(": (")[0]))
                ?? $"it was not found in {AppContext.BaseDirectory}";
    }

    /// <summary>Null if it has been deleted.</summary>
    private static string? FindCurrentDirectory()
    {
        try
        {
            return Directory.GetCurrentDirectory();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static void Restore(string? directory)
    {
        try
        {
            if (directory is not null)
            {
                Directory.SetCurrentDirectory(directory);
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The directory may be inaccessible, for example after sudo. Relative paths did not work before either.
        }
    }

    [DllImport("libc", EntryPoint = "unshare")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Unshare(int flags);
}
