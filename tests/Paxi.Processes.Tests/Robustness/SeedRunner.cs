namespace Paxi.Processes.Tests.Robustness;

/// <summary>Runs a plan on a new cluster, while REST clients record one history over all its rounds.</summary>
internal sealed class SeedRunner(Sandbox sandbox, Plan plan)
{
    private readonly ClusterUnderTest _cluster = new(sandbox, plan.Topology, plan.SnapshotSlots);
    private readonly Verdicts _verdicts = new(sandbox);

    public async Task<Verdicts> RunAsync()
    {
        var size = new SizeCheck(_cluster);
        if (await TryAsync("bootstrap", _cluster.BootstrapAsync) && await TryAsync("size", size.MeasureBaselineAsync))
        {
            await using var clients = RecordedClients.StartAtEachReplica(_cluster, TimeSpan.FromMilliseconds(200));
            var hasRecovered = await TryAsync("availability", RunRoundsAsync);
            int[] readers = hasRecovered ? [.. Enumerable.Range(0, _cluster.Count)] : [];
            if (await TryAsync("linearizability", () => clients.FinishAsync(readers)) && hasRecovered)
            {
                await TryAsync("size", () => CheckSizeAsync(size));
            }
        }

        return _verdicts;
    }

    private async Task RunRoundsAsync()
    {
        foreach (var (index, roundPlan) in plan.Rounds.Index())
        {
            sandbox.Log($"ROUND {index + 1}: {roundPlan}");
            await using var round = new Round(_cluster, index + 1);
            await new RoundRunner(round, roundPlan, _verdicts).RunAsync();
        }
    }

    private async Task CheckSizeAsync(SizeCheck size)
    {
        await using var client = _cluster.Connect(_cluster.Listed[0]);
        await sandbox.ExpectAsync("all keys are deleted or have expired", () => SizeCheck.EmptyAsync(client));
        if (plan.Topology.Protocol == "wpaxos")
        {
            // Deleted keys are reclaimed when they take a share of the quota, and now a single one does.
            await _cluster.RunAsync("quota", "1k");
        }

        await _verdicts.ExpectAsync(SizeCheck.Title, size.FindGrowthAsync);
    }

    /// <summary>Turns any exception into a finding, so that a long run continues with the next seed.</summary>
    private async Task<bool> TryAsync(string check, Func<Task> run)
    {
        try
        {
            await run();
            return true;
        }
        catch (Exception fault)
        {
            _verdicts.Add(new Finding(check, fault is ExpectationException ? fault.Message : fault.ToString()));
            await _cluster.SaveStatusAsync();
            return false;
        }
    }
}
