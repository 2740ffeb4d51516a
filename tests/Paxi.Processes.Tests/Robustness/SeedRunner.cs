namespace Paxi.Processes.Tests.Robustness;

/// <summary>Runs a plan on a new cluster, while REST clients record one history over all its rounds.</summary>
internal sealed class SeedRunner(Sandbox sandbox, Plan plan, int keys)
{
    private const int MinFreeQuota = 4 << 20;

    private readonly ClusterUnderTest _cluster = new(sandbox, plan.Topology, plan.SnapshotSlots);
    private readonly Verdicts _verdicts = new(sandbox);

    public async Task<Verdicts> RunAsync()
    {
        var (size, preloaded) = (new SizeCheck(_cluster), new PreloadedKeys(_cluster, keys));
        if (await TryAsync("bootstrap", () => _cluster.BootstrapAsync(hasOwnFiles: plan.IsMaintenance))
            && await TryAsync("preload", () => PreloadAsync(preloaded, size)))
        {
            await RunBesideDuplicateAsync(() => RunHistoryAsync(preloaded, size));
        }

        if (sandbox.Network.Router?.Dialers.ToList() is [_, ..] dialers)
        {
            _verdicts.Add(new Finding("no replica dials a client", $"{string.Join(", ", dialers)} tried to"));
        }

        if (plan.IsMaintenance && AkkaClusterCheck.FindRestart(sandbox.ReadLogs()) is { } restart)
        {
            _verdicts.Add(new Finding(AkkaClusterCheck.OneActorSystem, restart));
        }

        return _verdicts;
    }

    /// <summary>Runs the rest of the seed while a supervisor restarts the plan's duplicate, if it has one.</summary>
    private async Task RunBesideDuplicateAsync(Func<Task> run)
    {
        if (plan.Duplicate is null)
        {
            await run();
            return;
        }

        var duplicate = new SupervisedDuplicate(_cluster, plan.Duplicate);
        if (!await TryAsync(DuplicateCheck.Title, duplicate.StartFirstAsync))
        {
            return;
        }

        using var stop = new CancellationTokenSource();
        var supervisor = TryAsync(DuplicateCheck.Title, () => duplicate.SuperviseAsync(stop.Token));
        try
        {
            await run();
        }
        finally
        {
            await stop.CancelAsync();
            await supervisor;
        }
    }

    private async Task RunHistoryAsync(PreloadedKeys preloaded, SizeCheck size)
    {
        await using var clients = RecordedClients.StartAtEachReplica(_cluster, TimeSpan.FromMilliseconds(200));
        var hasRecovered = await TryAsync("availability", RunRoundsAsync);
        int[] readers = hasRecovered ? [.. Enumerable.Range(0, _cluster.Count)] : [];
        if (await TryAsync("linearizability", () => clients.FinishAsync(readers)) && hasRecovered)
        {
            await TryAsync("final state", () => CheckFinalStateAsync(preloaded, size));
            if (plan.IsMaintenance)
            {
                await TryAsync(AkkaClusterCheck.Members, () => AkkaClusterCheck.RunAsync(_cluster));
            }
        }
    }

    private async Task PreloadAsync(PreloadedKeys preloaded, SizeCheck size)
    {
        await preloaded.WriteAsync();
        await size.MeasureBaselineAsync();
        _cluster.FreeQuota = Math.Max(MinFreeQuota, size.Baseline / 8);
        await _cluster.RunAsync("quota", $"{(size.Baseline + _cluster.FreeQuota) >> 10}k");

        // The reported size can lag behind the number of keys.
        await size.MeasureBaselineAsync();
    }

    private async Task RunRoundsAsync()
    {
        using var stop = new CancellationTokenSource();
        var readiness = new ReadinessCheck(_cluster, keys).RunAsync(_verdicts, stop.Token);
        var supervisor =
            sandbox.UsesSeedNodes ? Supervisor.RunAsync(_cluster, _verdicts, stop.Token) : Task.CompletedTask;
        try
        {
            foreach (var (number, roundPlan) in plan.Rounds.Index())
            {
                sandbox.Log($"ROUND {number}: {roundPlan}");
                await using var round = new Round(_cluster, number, _verdicts);
                var runner = plan.IsMaintenance
                    ? new MaintenanceRunner(round, roundPlan)
                    : new RoundRunner(round, roundPlan);
                await runner.RunAsync();
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(readiness, supervisor);
        }
    }

    private async Task CheckFinalStateAsync(PreloadedKeys preloaded, SizeCheck size)
    {
        await using var client = _cluster.Connect(_cluster.Listed[0]);
        await sandbox.RetryAsync("the preloaded keys are read", () => preloaded.VerifyAsync(client));
        await sandbox.ExpectAsync("all other keys are deleted or have expired", () => SizeCheck.EmptyAsync(client));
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
