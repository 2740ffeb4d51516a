using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>
/// Syncs directories, because syncing a file does not make its directory entry durable (see fsync(2)). It calls libc,
/// since .NET cannot open a directory. On Windows it does nothing, because NTFS logs directory changes.
/// </summary>
internal static class DirectorySync
{
    // The error numbers EIO, ENOSPC and EDQUOT. The last one differs between Linux and macOS.
    private const int InputOutputError = 5;
    private const int NoSpace = 28;

    private static readonly int s_quotaExceeded = OperatingSystem.IsLinux() ? 122 : 69;

    /// <summary>Syncs the directory and all its ancestors, any of which may be new.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void WithParents(string path)
    {
        for (var at = Path.GetFullPath(path); at is not null; at = Path.GetDirectoryName(at))
        {
            One(at);
        }
    }

    /// <summary>Syncs one directory, unless it cannot be opened or its file system does not support that.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void One(string path)
    {
        if (OperatingSystem.IsWindows()
            || Open(Encoding.UTF8.GetBytes(path + '\0'), 0) is not (>= 0 and var descriptor))
        {
            return;
        }

        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        var error = FileSync.Sync(directory);
        if (error is InputOutputError or NoSpace || error == s_quotaExceeded)
        {
            throw new IOException($"{path} cannot be synced: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    [DllImport("libc", EntryPoint = "open")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);
}
