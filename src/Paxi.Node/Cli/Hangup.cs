using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.InteropServices;
using Paxi.Node.Hosting;

namespace Paxi.Node.Cli;

/// <summary>
/// SIGHUP stops replicas only if their terminal has closed. Otherwise it just makes <see cref="NodeHost"/> reload the
/// access rules. Under <c>nohup</c> the runtime leaves the signal ignored.
/// </summary>
internal static class Hangup
{
    /// <summary>The time that a node gets to leave the cluster gracefully after a signal.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan LogTimeout = TimeSpan.FromSeconds(2);

    /// <summary>128 + SIGHUP.</summary>
    private const int Status = 129;

    /// <param name="run">Runs the replicas until its token is cancelled, and returns the exit status.</param>
    public static async Task<int> StopsAsync(
        NodeConsole output, Func<CancellationToken, Task<int>> run, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var hadTerminal = HasTerminal();
        using var registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            if (OperatingSystem.IsWindows() || (hadTerminal && !HasTerminal()))
            {
                received.TrySetResult();
            }
        });
        var running = run(stop.Token);
        if (await Task.WhenAny(running, received.Task) == running)
        {
            return await running;
        }

        // The output may be blocked, or gone with the terminal. That must not keep the replicas running.
        var logged = Task.Run(
            () => output.Warning("the terminal has closed (SIGHUP), stopping"),
            CancellationToken.None);
        await stop.CancelAsync();
        await Task.WhenAll(running, logged.WaitAsync(LogTimeout, CancellationToken.None))
            .WaitAsync(StopTimeout, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Status;
    }

    /// <summary>Runs a subcommand that SIGHUP interrupts as SIGTERM does, so that it can clean up.</summary>
    public static async Task<int> InterruptsAsync(
        ParseResult parsed, InvocationConfiguration configuration, CancellationToken cancellation)
    {
        // System.CommandLine also leaves SIGTERM to the runtime in these cases.
        if (parsed.Action is not AsynchronousCommandLineAction
            || configuration.ProcessTerminationTimeout is not { } timeout)
        {
            return await parsed.InvokeAsync(configuration, cancellation);
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            _ = stop.CancelAsync();
            received.TrySetResult();
        });
        var running = parsed.InvokeAsync(configuration, stop.Token);
        await Task.WhenAny(running, received.Task);
        await ((Task)running).WaitAsync(timeout, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return running.IsCompleted ? await running : Status;
    }

    private static bool HasTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
