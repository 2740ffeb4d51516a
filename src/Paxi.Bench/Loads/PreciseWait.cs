using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Paxi.Bench.Loads;

/// <summary>Blocks a dedicated thread more precisely than .NET's 1 ms sleeps, without keeping a core busy.</summary>
internal static class PreciseWait
{
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(100);

    /// <summary>Shorter waits spin, because they are not worth a system call.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromMicroseconds(5);

    /// <param name="time">A <see cref="Stopwatch"/> timestamp. If it has passed, the call returns at once.</param>
    /// <returns>False if the wait was cancelled.</returns>
    public static bool Until(long time, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var left = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), time);
            if (left <= TimeSpan.Zero)
            {
                return true;
            }

            Sleep(left < MaxDuration ? left : MaxDuration);
        }

        return false;
    }

    /// <summary>Waits until a read of the socket would not block, but at most until the timestamp.</summary>
    /// <returns>Whether the socket is readable. A signal can end the wait early.</returns>
    public static bool UntilReadable(Socket socket, long time)
    {
        const short Readable = 1;
        var now = Stopwatch.GetTimestamp();
        var left = Stopwatch.GetElapsedTime(now, Math.Max(now, time));
        if (!OperatingSystem.IsLinux())
        {
            return socket.Poll(left, SelectMode.SelectRead);
        }

        // Socket.Poll rounds its timeout to milliseconds.
        var request = new PollRequest((int)socket.Handle, Readable, 0);
        return Poll(ref request, 1, ToTimeSpec(left), IntPtr.Zero) > 0;
    }

    private static TimeSpec ToTimeSpec(TimeSpan time) =>
        new((long)time.TotalSeconds, time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick);

    private static void Sleep(TimeSpan time)
    {
        if (time <= MinDuration)
        {
            Thread.SpinWait(20);
        }
        else if (OperatingSystem.IsLinux())
        {
            // A signal ends the sleep early, but the caller checks the clock again.
            _ = NanoSleep(ToTimeSpec(time), IntPtr.Zero);
        }
        else
        {
            Thread.Sleep(time > TimeSpan.FromMilliseconds(2) ? time - TimeSpan.FromMilliseconds(2) : TimeSpan.Zero);
        }
    }

    [DllImport("libc", EntryPoint = "nanosleep")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int NanoSleep(in TimeSpec time, IntPtr left);

    [DllImport("libc", EntryPoint = "ppoll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Poll(ref PollRequest request, nuint count, in TimeSpec timeout, IntPtr signals);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollRequest(int Descriptor, short Events, short ReturnedEvents);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
