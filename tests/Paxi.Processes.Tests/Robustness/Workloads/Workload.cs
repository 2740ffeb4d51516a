using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Clients that repeat a step throughout a round, and pass what they see to safety checks.</summary>
internal abstract class Workload(Round round, string name)
{
    private readonly List<CheckSuite> _suites = [];
    private int _successes;
    private Task[] _loops = [];
    private volatile string _lastError = "no error";

    /// <summary>Whether it must make progress now, provided that the cluster has a quorum.</summary>
    public virtual bool MustProgress => !Round.Cluster.IsFull;

    public IEnumerable<Finding> Findings => _suites.Select(suite => suite.Violation).OfType<Violation>()
        .Select(violation => new Finding(violation.Check, $"{violation.Message}, at {violation.At.TotalSeconds:0} s"));

    public Task Completion => Task.WhenAll(_loops);

    protected Round Round { get; } = round;

    /// <summary>Guards the checks, which are not thread-safe.</summary>
    protected Lock Gate { get; } = new();

    /// <summary>Each step is repeated in a loop of its own.</summary>
    protected abstract IEnumerable<Func<CancellationToken, Task>> Steps { get; }

    public void Start(CancellationToken stop) =>
        _loops = [.. Steps.Select(step => Task.Run(() => RepeatAsync(step, stop), CancellationToken.None))];

    /// <summary>Waits for two successes, because the first may have been decided before the call.</summary>
    public Task ExpectProgressAsync()
    {
        var goal = Volatile.Read(ref _successes) + 2;
        return Round.Sandbox.ExpectAsync($"{name} make progress", async () =>
        {
            await Task.WhenAll(_loops.Where(loop => loop.IsFaulted));
            return Volatile.Read(ref _successes) >= goal ? null : _lastError;
        });
    }

    protected void Succeeded() => Interlocked.Increment(ref _successes);

    /// <summary>Gives a check its own suite, because a suite keeps only its first violation.</summary>
    protected T Attach<T>(T check)
        where T : Check
    {
        _suites.Add(new CheckSuite([check], () => Round.Sandbox.Now));
        return check;
    }

    private async Task RepeatAsync(Func<CancellationToken, Task> step, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(150, stop);
                await step(stop);
            }
            catch (Exception fault) when (Sandbox.IsOutage(fault))
            {
                _lastError = fault.Message;
            }
        }
    }
}
