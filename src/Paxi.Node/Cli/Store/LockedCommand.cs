using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Paxi.Actors.Store;

namespace Paxi.Node.Cli.Coordination;

/// <summary>
/// The command of <c>paxi lock</c>, and the signals: they go to the command while it runs, and else end the waiting.
/// </summary>
internal sealed class LockedCommand : IDisposable
{
    /// <summary>For what a command has printed last; a child that it has left behind may keep the pipe open for ever.</summary>
    private static readonly TimeSpan LastOutput = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted;
    private readonly PosixSignalRegistration[] _signals;
    private Process? _child;
    private bool _isDisposed;

    public LockedCommand(CancellationToken cancellation)
    {
        _interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP, PosixSignal.SIGQUIT];
        _signals = [.. signals.Select(signal => PosixSignalRegistration.Create(signal, Take))];
    }

    /// <summary>A signal came while no command ran.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <param name="keepsOutput">Whether standard output is not the command's: what it prints then goes to standard error.</param>
    /// <returns>Its exit status; null when the lock was lost before that was seen.</returns>
    /// <exception cref="UsageException">It cannot be started.</exception>
    public async Task<int?> RunAsync(string[] words, IHeldLock held, bool keepsOutput)
    {
        using var child = Start(words, held, keepsOutput);
        var passing = keepsOutput ? child.StandardOutput.BaseStream.CopyToAsync(Console.OpenStandardError()) : Task.CompletedTask;
        try
        {
            await child.WaitForExitAsync(held.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!held.Lost.IsCancellationRequested)
            {
                await passing.WaitAsync(LastOutput).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return child.ExitCode;
            }

            // No time to tidy up: another may hold the lock in a moment. And a shell that is asked to end leaves its children behind.
            KillTree(child);
            await child.WaitForExitAsync();
            return null;
        }
        finally
        {
            lock (_gate)
            {
                _child = null;
            }
        }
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

    private static void KillTree(Process child)
    {
        try
        {
            child.Kill(entireProcessTree: true);
        }
        catch (Exception fault) when (fault is Win32Exception or AggregateException)
        {
            // It has become another user's, as under sudo. Only the fence holds it off now.
        }
    }

    private Process Start(string[] words, IHeldLock held, bool keepsOutput)
    {
        var start = new ProcessStartInfo(words[0], words.Skip(1)) { RedirectStandardOutput = keepsOutput };
        start.Environment["PAXI_LOCK_FENCE"] = held.Fence.ToString(CultureInfo.InvariantCulture);
        start.Environment["PAXI_LOCK_KEY"] = held.Key;
        lock (_gate)
        {
            Interrupted.ThrowIfCancellationRequested();
            try
            {
                return _child = Process.Start(start)!;
            }
            catch (Win32Exception fault)
            {
                var reason = Marshal.GetPInvokeErrorMessage(fault.NativeErrorCode);
                throw new UsageException($"COMMAND must be a program that can be started; {Inputs.Quote(words[0])}: {reason}");
            }
        }
    }

    private void Take(PosixSignalContext signal)
    {
        signal.Cancel = true;
        lock (_gate)
        {
            if (_child is { HasExited: false })
            {
                Posix.PassOn(_child.Id, signal.Signal);
            }
            else if (!_isDisposed)
            {
                _ = _interrupted.CancelAsync();
            }
        }
    }
}
