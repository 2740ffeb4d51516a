using System.Runtime.InteropServices;
using System.Text;

namespace Paxi.Actors.Journal;

/// <summary>
/// Makes the names in a directory durable, which syncing the files does not (fsync(2)). .NET opens no directory. Windows has no
/// such call; NTFS logs the names.
/// </summary>
public static class DirectorySync
{
    private const int InputOutputError = 5;
    private const int NoSpace = 28;

    /// <summary>The directory and all above it, of which any may be new.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void WithParents(string path)
    {
        for (var at = Path.GetFullPath(path); at is not null; at = Path.GetDirectoryName(at))
        {
            One(at);
        }
    }

    /// <summary>One that may not be read, or whose file system syncs no directories, is passed over: nothing more can be done.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void One(string path)
    {
        if (OperatingSystem.IsWindows()
            || Open(Encoding.UTF8.GetBytes(path + '\0'), 0) is not (>= 0 and var descriptor))
        {
            return;
        }

        var error = Sync(descriptor) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = Close(descriptor);
        if (error is InputOutputError or NoSpace)
        {
            throw new IOException($"{path} cannot be synced: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    [DllImport("libc", EntryPoint = "open")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Sync(int descriptor);

    [DllImport("libc", EntryPoint = "close")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Close(int descriptor);
}
