using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Paxi.Actors.Scheduling;

namespace Paxi.Node.Cli;

/// <summary>
/// A timer in the Linux kernel (<c>timerfd</c>). A child can wait for it by reading its file descriptor, while this
/// process moves the deadline. It expires even if this process or the machine is suspended.
/// </summary>
internal sealed partial class DeadlineTimer : IDisposable
{
    /// <summary>CLOCK_BOOTTIME, which <see cref="MachineClock"/> reads too.</summary>
    private const int BootTime = 7;

    private const int CloseOnExec = 0x80000;
    private const int AbsoluteTime = 1;

    private readonly SafeFileHandle _handle;
    private bool _hasExpired;

    /// <param name="deadline">In ticks of the machine's clock.</param>
    /// <exception cref="Win32Exception">The system cannot create a timer.</exception>
    public DeadlineTimer(long deadline)
    {
        Descriptor = Create(BootTime, CloseOnExec);
        if (Descriptor < 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }

        _handle = new SafeFileHandle(Descriptor, ownsHandle: true);
        _ = Set(Descriptor, AbsoluteTime, Setting.At(deadline), out _);
    }

    public int Descriptor { get; }

    /// <summary>Whether any deadline has passed before it was moved.</summary>
    public bool HasExpired => _hasExpired || (Get(Descriptor, out var left) == 0 && left == default);

    /// <param name="deadline">In ticks of the machine's clock.</param>
    public void MoveTo(long deadline)
    {
        if (Set(Descriptor, AbsoluteTime, Setting.At(deadline), out var left) == 0 && left == default)
        {
            _hasExpired = true;
        }
    }

    public void Dispose() => _handle.Dispose();

    [LibraryImport("libc", EntryPoint = "timerfd_create", SetLastError = true)]
    private static partial int Create(int clock, int flags);

    [LibraryImport("libc", EntryPoint = "timerfd_settime")]
    private static partial int Set(int descriptor, int flags, in Setting setting, out Setting left);

    [LibraryImport("libc", EntryPoint = "timerfd_gettime")]
    private static partial int Get(int descriptor, out Setting left);

    /// <summary>An <c>itimerspec</c>. All fields are zero after the timer has expired.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Setting(nint PeriodSeconds, nint PeriodNanoseconds, nint Seconds, nint Nanoseconds)
    {
        public static Setting At(long ticks)
        {
            var (seconds, rest) = Math.DivRem(ticks, TimeSpan.TicksPerSecond);
            return new Setting(0, 0, (nint)seconds, (nint)(rest * TimeSpan.NanosecondsPerTick));
        }
    }
}
