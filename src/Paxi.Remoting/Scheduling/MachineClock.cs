using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// A monotonic clock that keeps running while the machine is suspended, so that a process which slept through the end
/// of a lease notices it. <see cref="Stopwatch"/> does this only on Windows. This class uses CLOCK_BOOTTIME on Linux,
/// CLOCK_MONOTONIC_RAW on macOS, and otherwise <see cref="Stopwatch"/>. None of them sees a pause by a hypervisor
/// unless the hypervisor reports it.
/// </summary>
internal static class MachineClock
{
    private const int LinuxBootTime = 7;
    private const int MacMonotonicRaw = 4;
    private const int None = -1;

    private static readonly int s_clock = Find();

    /// <summary>The time since an arbitrary origin, in ticks of 100 ns.</summary>
    public static long Ticks =>
        s_clock != None && GetTime(s_clock, out var time) == 0 ? time.Ticks : Stopwatch.GetElapsedTime(0).Ticks;

    /// <summary>Whether a native clock is used instead of <see cref="Stopwatch"/>.</summary>
    internal static bool IsOfSystem => s_clock != None;

    private static int Find()
    {
        var clock = OperatingSystem.IsLinux() ? LinuxBootTime : OperatingSystem.IsMacOS() ? MacMonotonicRaw : None;
        try
        {
            return clock != None && GetTime(clock, out _) == 0 ? clock : None;
        }
        catch (Exception fault) when (fault is EntryPointNotFoundException or DllNotFoundException)
        {
            return None;
        }
    }

    /// <summary>
    /// The call takes tens of nanoseconds and does not enter the kernel, so it can skip the GC transition.
    /// </summary>
    [DllImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    [SuppressGCTransition]
    private static extern int GetTime(int clock, out Time time);

    /// <summary>A <c>timespec</c>: both fields are as long as a pointer.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Time(nint Seconds, nint Nanoseconds)
    {
        public long Ticks => (Seconds * TimeSpan.TicksPerSecond) + (Nanoseconds / TimeSpan.NanosecondsPerTick);
    }
}
