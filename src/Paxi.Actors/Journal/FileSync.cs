using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>Syncs files. It calls libc on Unix, because the methods of .NET do not report a failed fsync.</summary>
internal static class FileSync
{
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;

    private static readonly int s_notSupported = OperatingSystem.IsLinux() ? 95 : 45;

    /// <exception cref="IOException">The content may not be on disk.</exception>
    public static void Flush(FileStream file)
    {
        file.Flush();
        Flush(file.SafeFileHandle);
    }

    /// <inheritdoc cref="Flush(FileStream)"/>
    public static void Flush(SafeFileHandle file)
    {
        var error = OperatingSystem.IsWindows() ? 0 : Sync(file);

        // A pipe or a terminal has nothing to sync.
        if (error == InvalidArgument || error == s_notSupported)
        {
            return;
        }

        if (error != 0)
        {
            throw new IOException($"the file cannot be synced to disk: {Marshal.GetPInvokeErrorMessage(error)}");
        }

        // Windows has no fsync, and that of macOS leaves the data in the drive's cache.
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
        }
    }

    /// <returns>The error number of fsync, or 0.</returns>
    public static int Sync(SafeFileHandle file)
    {
        int error;
        do
        {
            error = FSync(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (error == Interrupted);

        return error;
    }

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int FSync(SafeFileHandle file);
}
