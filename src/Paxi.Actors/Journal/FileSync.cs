using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Actors.Journal;

/// <summary>Syncs files. It calls libc on Unix, because the methods of .NET do not report a failed fsync.</summary>
internal static class FileSync
{
    // The error numbers EINTR, EINVAL and ENOTSUP. The last one differs between Linux and macOS.
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;

    private static readonly int s_notSupported = OperatingSystem.IsLinux() ? 95 : 45;
    private static readonly Lazy<FSync> s_fsync = new(FindFSync);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FSync(SafeFileHandle file);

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
            error = s_fsync.Value(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (error == Interrupted);

        return error;
    }

    /// <summary>
    /// Finds fsync in the whole process, as the linker does for RocksDB. An import from libc would bypass a preloaded
    /// library that replaces it.
    /// </summary>
    private static FSync FindFSync() => Marshal.GetDelegateForFunctionPointer<FSync>(
        NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "fsync"));
}
