using System.Runtime.InteropServices;

namespace Paxi.Node.Hosting;

/// <summary>
/// Returns memory to the operating system after startup. The JIT compiler leaves 15 to 20 MB free in the C library's
/// heap. The managed heap is not compacted, because that would touch the large and mostly unused network buffers.
/// </summary>
internal static partial class StartupMemory
{
    /// <summary>Memory is returned after startup, and again once the hot methods have been optimized.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(55)];

    public static async Task ReturnAsync(CancellationToken cancellation)
    {
        foreach (var pause in Pauses)
        {
            await Task.Delay(pause, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellation.IsCancellationRequested || !OperatingSystem.IsLinux())
            {
                return;
            }

            TrimNative();
        }
    }

    private static void TrimNative()
    {
        try
        {
            _ = MallocTrim(0);
        }
        catch (Exception fault) when (fault is EntryPointNotFoundException or DllNotFoundException)
        {
            // Not the GNU C library.
        }
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int MallocTrim(nuint pad);
}
