namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A machine with an empty directory, its own address and the ID of a voter. It is refused while that voter serves, and
/// its supervisor then retries for the rest of the seed. It is no part of the model, because it must have no effect.
/// </summary>
internal sealed class SupervisedDuplicate(ClusterUnderTest cluster, string id)
{
    /// <summary>The <c>RestartSec</c> of <c>deploy/paxi@.service</c>.</summary>
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    private readonly Sandbox _sandbox = cluster.Sandbox;

    /// <summary>Its host has an owner of its own, so that it stays connected while the voter is cut off.</summary>
    private readonly Machine _machine = Machine.New(cluster.Sandbox, $"{id}-duplicate");

    private int _starts;

    private string Name => $"{id}-duplicate";

    /// <summary>Call it before any fault, because an empty node rightly replaces a voter that is down.</summary>
    /// <exception cref="ExpectationException">It was not refused.</exception>
    public async Task StartFirstAsync()
    {
        await cluster[id].UntilHealthyAsync();
        await ExpectRefusalAsync();
    }

    /// <summary>Restarts it after each exit. The process that runs when it is stopped is still checked.</summary>
    /// <exception cref="ExpectationException">It was not refused.</exception>
    public async Task SuperviseAsync(CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(RestartDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
            {
                return;
            }

            await ExpectRefusalAsync();
        }
    }

    private async Task ExpectRefusalAsync()
    {
        var voter = cluster.Listed.FirstOrDefault(replica => replica.Id == id)?.State.ToString() ?? "removed";
        var start = $"start {++_starts} of {Name} (the voter is {voter})";
        string[] arguments = ["server", "--data", _machine.Data, "--log-time", "always", .. cluster.ServerOptions];
        var process = _sandbox.Start(Name, arguments, _machine.Host, SeedNodeFile.Variables(_sandbox, id, _machine));
        if (await FindViolationAsync(process) is { } violation)
        {
            // Left running, it would make the other checks fail too, each after its timeout.
            await process.KillAsync();
            throw new ExpectationException($"{start} {violation}");
        }

        _sandbox.Log($"{start} was refused");
    }

    /// <summary>Watches the process until it is refused, and returns null then.</summary>
    private async Task<string?> FindViolationAsync(PaxiProcess process)
    {
        string? violation = null;
        var undecided = await _sandbox.PollAsync(_sandbox.Timeout, async () =>
        {
            int? status = process.HasExited ? await process.ExitStatusAsync(_sandbox.Timeout) : null;
            var isHealthy = status is null && await IsHealthyAsync();
            violation = DuplicateCheck.FindViolation(process.Lines, status, isHealthy);
            return violation is null && status is null
                ? $"still runs after {_sandbox.Timeout.TotalSeconds} s: {process.Lines.LastOrDefault("")}"
                : null;
        });
        return violation ?? undecided;
    }

    private async Task<bool> IsHealthyAsync()
    {
        try
        {
            using var response = await Http.GetAsync(new Uri($"http://{_machine.HttpAddress}/health"));
            return response.IsSuccessStatusCode;
        }
        catch (Exception fault) when (Sandbox.IsOutage(fault))
        {
            return false;
        }
    }
}
