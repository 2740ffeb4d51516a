using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// Runs the command of <c>paxi lock</c>. Signals are forwarded to the command while it runs, and otherwise end the
/// wait.
/// </summary>
/// <remarks>
/// <para>
/// On Linux, a name without a slash is looked up only in PATH. The command inherits standard input, output, the
/// terminal and the environment. No signal is blocked, and all have their default handling, except that SIGHUP, SIGINT
/// and SIGQUIT stay ignored if the caller ignores them, as nohup does. The .NET runtime replaces invalid UTF-8 in
/// arguments and variables with U+FFFD, and raises the soft limit of open files to the hard limit.
/// </para>
/// <para>
/// Descendants include orphans and processes in a new session. A child that this process had before an exec does not
/// count, but an orphan that it creates while the command runs does. A process that cannot be killed is awaited.
/// If this process dies, or is suspended until the lock is lost, <see cref="CommandWatchdog"/> kills them all.
/// </para>
/// <para>
/// The command may handle a forwarded signal and let its children finish. If it dies of that signal, or ends in any way
/// after SIGTERM, its remaining descendants get that signal and any later ones. In the foreground, the terminal
/// delivers Ctrl-C and Ctrl-\ itself. After the command has ended, they are forwarded to descendants that have left the
/// process group. A script's background jobs ignore both, so only SIGTERM stops them.
/// </para>
/// <para>
/// On macOS, Windows, and Linux without /proc, only the command is awaited, and a lost lock kills only the descendants
/// whose parents are still running. On macOS, only the command receives signals. On Windows, the console delivers
/// Ctrl-C, and a name without an extension means an .exe file.
/// </para>
/// </remarks>
internal sealed class LockedCommand : IDisposable
{
    private const long MinCheckTicks = 10 * TimeSpan.TicksPerMillisecond;
    private const long MaxCheckTicks = TimeSpan.TicksPerMinute;

    private static readonly TimeSpan KillInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted;
    private readonly PosixSignalRegistration[] _signals;
    private readonly CliContext _context;
    private IRunningCommand? _child;
    private bool _isDisposed;

    public LockedCommand(CliContext context, CancellationToken cancellation)
    {
        _context = context;
        _interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP, PosixSignal.SIGQUIT];
        if (OperatingSystem.IsLinux())
        {
            // By default they would end this process.
            signals = [.. signals, (PosixSignal)Libc.SigUser1, (PosixSignal)Libc.SigUser2];
        }

        _signals = [.. signals.Select(signal => PosixSignalRegistration.Create(signal, Take))];
    }

    /// <summary>Cancelled when a signal arrives while no command runs.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <param name="keepsOutput">
    /// Whether paxi keeps standard output for itself. If so, the command's output goes to standard error.
    /// </param>
    /// <returns>Its exit status; null when the lock was lost before it and its descendants had ended.</returns>
    /// <exception cref="UsageException">It cannot be started.</exception>
    public async Task<int?> RunAsync(string[] words, IClientLock held, bool keepsOutput)
    {
        using var child = Start(words, held, keepsOutput);
        try
        {
            Task ended = child.Ended;
            while (!ended.IsCompleted && !IsLost())
            {
                // The checks get more frequent near the deadline, so that a late renewal still moves it.
                var interval = TimeSpan.FromTicks(Math.Clamp(held.TimeLeft.Ticks / 8, MinCheckTicks, MaxCheckTicks));
                await ended.WaitAsync(interval, held.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                child.MoveDeadline(DeadlineOf(held));
            }

            if (!IsLost())
            {
                return await child.Ended;
            }

            // There is no time for a graceful stop, because another process may hold the lock in a moment.
            while (!ended.IsCompleted)
            {
                child.Kill();
                await ended.WaitAsync(KillInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return null;
        }
        finally
        {
            lock (_gate)
            {
                _child = null;
            }
        }

        bool IsLost() => held.Lost.IsCancellationRequested || child.IsOverdue;
    }

    public void Dispose()
    {
        Array.ForEach(_signals, static signal => signal.Dispose());
        lock (_gate)
        {
            _isDisposed = true;
            _interrupted.Dispose();
        }
    }

    /// <summary>The clock is read first, so a pause in between can only make the deadline earlier.</summary>
    private static long DeadlineOf(IClientLock held) => MachineClock.Ticks + held.TimeLeft.Ticks;

    private IRunningCommand Start(string[] words, IClientLock held, bool keepsOutput)
    {
        var environment = InheritedState.Variables();
        environment["PAXI_LOCK_FENCE"] = held.Fence.ToString(CultureInfo.InvariantCulture);
        environment["PAXI_LOCK_KEY"] = held.Key;

        // The command must not consume a part of the shell's script.
        var streams = new CommandStreams(HasEmptyInput: _context.InScript, OutputToError: keepsOutput);
        lock (_gate)
        {
            Interrupted.ThrowIfCancellationRequested();
            try
            {
                return _child = OperatingSystem.IsWindows()
                    ? new WindowsCommand(words, environment, streams)
                    : new UnixCommand(words, environment, streams, resetsTerminal: _context.InShell, DeadlineOf(held));
            }
            catch (Win32Exception fault)
            {
                var reason = Marshal.GetPInvokeErrorMessage(fault.NativeErrorCode);
                throw new UsageException(
                    $"COMMAND must be a program that can be started; {Inputs.Quote(words[0])}: {reason}");
            }
        }
    }

    private void Take(PosixSignalContext signal)
    {
        signal.Cancel = true;
        lock (_gate)
        {
            if (_child is { Ended.IsCompleted: false })
            {
                _child.Forward(signal.Signal);
            }
            else if (!_isDisposed)
            {
                _ = _interrupted.CancelAsync();
            }
        }
    }
}
