using System.Runtime.InteropServices;

namespace Paxi.Node.Cli.Coordination;

/// <summary>What .NET has no method for. On Windows none of it is needed or to be had.</summary>
internal static partial class Posix
{
    private const short ErrorOrHangUp = 0x8 | 0x10;

    /// <summary>Whether the reader of standard output has gone, as <c>head</c> does; .NET hides that from a write.</summary>
    public static bool HasOutputEnded()
    {
        var output = new PollEntry { Descriptor = 1 };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0 && (output.Found & ErrorOrHangUp) != 0;
    }

    /// <summary>Passes a signal on to a child, unless the terminal has sent it to both.</summary>
    public static void PassOn(int child, PosixSignal signal)
    {
        if (OperatingSystem.IsWindows() || (signal is PosixSignal.SIGINT or PosixSignal.SIGQUIT && ForegroundGroup(0) == OwnGroup()))
        {
            return;
        }

        _ = Kill(child, signal switch { PosixSignal.SIGHUP => 1, PosixSignal.SIGINT => 2, PosixSignal.SIGQUIT => 3, _ => 15 });
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroup(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int OwnGroup();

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
