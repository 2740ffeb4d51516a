using Paxi.Actors.Clients;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A process of the application under test, from <see cref="SimulatedCluster.StartProcess"/>. It has the real client
/// and runs the application's code, both on virtual time, until the test pauses it or lets it crash.
/// </summary>
public sealed class SimulatedProcess
{
    private readonly ProcessContext _context;

    internal SimulatedProcess(SimulatedSystem system, SimulatedClient client, int zone)
    {
        System = system;
        Name = client.Name;
        Zone = zone;
        Client = new PaxiClient(client.Actor);
        _context = new ProcessContext(system);
    }

    /// <summary>The name of the process on the network, such as <c>c4</c>.</summary>
    public string Name { get; }

    public int Zone { get; }

    /// <summary>The client of this process. The cluster's checks see its commands.</summary>
    public IPaxiClient Client { get; }

    /// <summary>The clock of this process. Its timers stop when the process does.</summary>
    public TimeProvider TimeProvider => System.TimeProvider;

    internal SimulatedSystem System { get; }

    /// <summary>
    /// Starts code in this process. The code and its continuations run whenever the world runs. An exception that it
    /// does not catch counts as a logged error, unless it is an <see cref="OperationCanceledException"/>.
    /// </summary>
    /// <returns>A task that ends as the code does. It never ends if the process crashes first.</returns>
    /// <exception cref="InvalidOperationException">The process has crashed.</exception>
    public Task Run(Func<Task> code)
    {
        ArgumentNullException.ThrowIfNull(code);
        if (System.IsDead)
        {
            throw new InvalidOperationException($"the process {Name} has crashed; start another with StartProcess");
        }

        var ended = new TaskCompletionSource();
        System.World.Adopt();
        System.World.Pacer?.PrepareForWait();
        System.Post(() => _ = RunAsync(code, ended), _context);
        return ended.Task;
    }

    /// <summary>
    /// Kills the process as SIGKILL does. It releases nothing, so its locks and leases expire. None of its code runs
    /// again, and its pending calls never return. Later calls of <see cref="Client"/> fail.
    /// </summary>
    public void Crash() => System.Kill();

    /// <summary>Stops the process while its clock goes on, as a long garbage collection does.</summary>
    public void Pause() => System.Pause();

    public void Resume() => System.Resume();

    private async Task RunAsync(Func<Task> code, TaskCompletionSource ended)
    {
        // The code may also throw before it returns a task.
        var running = StartAsync();
        await running.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (running.Exception?.InnerException is { } fault)
        {
            System.World.AddFailure(
                new WorldFailure(System.World.Now, System.Name, Name, "an exception was not caught", fault));
        }

        System.Post(() => ended.SetFromTask(running));

        async Task StartAsync() => await code().ConfigureAwait(true);
    }

    /// <summary>Runs each continuation of the process in a step of its system.</summary>
    private sealed class ProcessContext(SimulatedSystem system) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => system.Post(() => d(state), this);

        public override SynchronizationContext CreateCopy() => this;
    }
}
