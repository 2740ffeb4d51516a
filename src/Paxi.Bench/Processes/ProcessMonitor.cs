using System.Globalization;

namespace Paxi.Bench.Processes;

/// <summary>Monitors child processes, and aborts a run when one of them exits.</summary>
internal static class ProcessMonitor
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Ctrl-C reaches all processes of a terminal, so a child may exit before this one is notified.</summary>
    private static readonly TimeSpan InterruptGracePeriod = TimeSpan.FromMilliseconds(300);

    /// <summary>Runs <paramref name="work"/> until it completes or a process dies.</summary>
    /// <param name="death">Completes when a process dies; see <see cref="FirstExitAsync"/>.</param>
    /// <param name="cancellation">Ends the work early. A process that exits at the same time is not an error.</param>
    /// <exception cref="BenchException">A process died; the work was cancelled.</exception>
    public static async Task<T> RunWhileAliveAsync<T>(Task<BenchException> death, Func<CancellationToken, Task<T>> work, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var working = work(stop.Token);
        if (await Task.WhenAny(working, death) == death)
        {
            await Task.WhenAny(working, Task.Delay(InterruptGracePeriod, cancellation));
            if (!cancellation.IsCancellationRequested)
            {
                await stop.CancelAsync();
                await Task.WhenAny(working, Task.Delay(StopTimeout, CancellationToken.None));
                throw await death;
            }
        }

        return await working;
    }

    /// <summary>Completes with an error as soon as one of the processes exits.</summary>
    /// <param name="kind">The noun for a process in the message, such as "replica".</param>
    public static async Task<BenchException> FirstExitAsync(string kind, IReadOnlyList<ChildProcess> processes)
    {
        var dead = await await Task.WhenAny(processes.Select(static async process =>
        {
            await process.Exited;
            return process;
        }));
        return Death(kind, dead);
    }

    /// <summary>Creates an error with the process's name, exit status and last lines of output.</summary>
    public static BenchException Death(string kind, ChildProcess dead)
    {
        var lines = dead.LastLines;
        var said = lines.Count == 0 ? "it printed nothing" : $"its last lines:\n  {string.Join("\n  ", lines)}";
        return new BenchException(string.Create(CultureInfo.InvariantCulture,
            $"the run is invalid: {kind} {dead.Name} exited with status {dead.ExitCode}; {said}"));
    }
}
