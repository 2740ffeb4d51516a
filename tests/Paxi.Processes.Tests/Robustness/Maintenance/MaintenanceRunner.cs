namespace Paxi.Processes.Tests.Robustness;

/// <summary>Runs the events of a round one after the other, and checks the cluster after each.</summary>
internal sealed class MaintenanceRunner(Round round, RoundPlan plan) : RoundRunner(round, plan)
{
    protected override async Task RunEventsAsync(CancellationToken stop)
    {
        var downing = Task.CompletedTask;
        foreach (var step in Plan.Events)
        {
            Sandbox.Log($"BEGIN {step}");
            if (step is DownMember)
            {
                downing = step.BeginAsync(Round);
                continue;
            }

            await step.BeginAsync(Round);
            if (step is not UpdateFiles)
            {
                await CompleteAsync(step, downing);
            }
        }

        await AvailabilityCheck.RunAsync(Cluster, Workloads);
        await CheckWatcherAsync();
        await HealthCheck.RunStatusAsync(Cluster);
    }

    private async Task CompleteAsync(ClusterEvent step, Task downing)
    {
        // Some reactions to a fault take several seconds, so the checks are repeated while it lasts.
        var (end, lasting) = (Sandbox.Now + Plan.Gap, Task.WhenAll(step.ContinueAsync(Round), downing));
        do
        {
            await CheckAsync($"{step}");
        }
        while (Sandbox.Now < end || !lasting.IsCompleted);

        await lasting;
        if (step is Arrival or NetworkFault)
        {
            await step.EndAsync(Round);
            Sandbox.Log($"END {step}");
            await CheckAsync($"the end of {step}");
        }
    }

    private async Task CheckAsync(string cause)
    {
        if (!Cluster.HasQuorum)
        {
            throw new InvalidOperationException($"The plan has lost the quorum: {Cluster}");
        }

        // The limit applies from the moment when the processes have started.
        await Task.WhenAll(Cluster.Intact.Select(replica => replica.UntilAnswersAsync()));
        try
        {
            await MeasureOutageAsync(cause);
        }
        finally
        {
            await HealthCheck.RunWritesAsync(Cluster, Round.Verdicts, OutageCheck.Limit);
        }

        await HealthCheck.RunAsync(Cluster);
    }
}
