using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// A monotonic clock that goes on while the machine is suspended: who slept through the end of a lease must not believe in it. <see cref="Stopwatch"/> does so on Windows only. On Linux this is
/// CLOCK_BOOTTIME, on macOS CLOCK_MONOTONIC_RAW, which counts the sleep there; elsewhere, and where the system lacks it, it is <see cref="Stopwatch"/>. No such clock sees that a hypervisor has stopped the
/// machine, unless that tells it.
/// </summary>
internal static class MachineClock
{
    private const int LinuxBootTime = 7;
    private const int MacMonotonicRaw = 4;
    private const int None = -1;

    private static readonly int s_clock = Find();

    /// <summary>Since an arbitrary moment, in ticks of 100 ns.</summary>
    public static long Ticks => s_clock != None && GetTime(s_clock, out var time) == 0 ? time.Ticks : Stopwatch.GetElapsedTime(0).Ticks;

    /// <summary>Whether it is another clock than <see cref="Stopwatch"/>.</summary>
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

    /// <summary>The kernel answers in the process itself, in some tens of nanoseconds, so the collector can wait for it.</summary>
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
