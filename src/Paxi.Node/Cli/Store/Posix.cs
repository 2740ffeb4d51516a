using System.Runtime.InteropServices;

namespace Paxi.Node.Cli;

/// <summary>System calls that .NET has no method for. On Windows they are neither needed nor available.</summary>
internal static partial class Posix
{
    private const short ErrorOrHangUp = 0x8 | 0x10;

    /// <summary>
    /// Whether the reader of standard output has gone, as <c>head</c> does; .NET hides that from a write.
    /// </summary>
    public static bool HasOutputEnded()
    {
        var output = new PollEntry { Descriptor = 1 };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0 && (output.Found & ErrorOrHangUp) != 0;
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollEntry entry, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollEntry
    {
        public int Descriptor;
        public short Wanted;
        public short Found;
    }
}
