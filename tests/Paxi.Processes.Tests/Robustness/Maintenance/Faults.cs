namespace Paxi.Processes.Tests.Robustness;

/// <summary>How a voter is lost.</summary>
internal enum Loss
{
    /// <summary>SIGTERM. The machine then refuses connections.</summary>
    Stopped,

    /// <summary>SIGKILL. The machine then refuses connections.</summary>
    Killed,

    /// <summary>The process ends, and the machine is silent.</summary>
    Unpowered,

    /// <summary>The process keeps running, but the machine is silent.</summary>
    Disconnected,
}

/// <summary>A voter is lost until a later step recovers, replaces or removes it.</summary>
internal sealed class LoseVoter(string id, Loss loss)
    : ClusterEvent($"lose {id} ({loss.ToString().ToLowerInvariant()})")
{
    public override async Task BeginAsync(Round round)
    {
        var replica = round.Cluster[id];
        if (loss is Loss.Unpowered or Loss.Disconnected)
        {
            await replica.DisconnectAsync();
        }

        if (loss != Loss.Disconnected)
        {
            await (loss == Loss.Stopped ? replica.StopAsync() : replica.KillAsync());
        }
    }
}

/// <summary>A lost voter returns at its address.</summary>
internal sealed class RecoverVoter(string id) : ClusterEvent($"recover {id}")
{
    public override Task BeginAsync(Round round)
    {
        round.Cluster[id].Recover();
        return Task.CompletedTask;
    }
}

/// <summary>A voter restarts in place, with the file and the options that it has.</summary>
internal sealed class RestartVoter(string id, bool isKilled)
    : ClusterEvent($"{(isKilled ? "kill and restart" : "restart")} {id}")
{
    public override async Task BeginAsync(Round round)
    {
        var replica = round.Cluster[id];
        await (isKilled ? replica.KillAsync() : replica.StopAsync());
        replica.Start();
    }
}

/// <summary>An old machine is reconnected. Unless its process still runs, it starts on its old directory.</summary>
internal sealed class ReviveOldMachine(string name) : ClusterEvent($"{name} comes back")
{
    public override async Task BeginAsync(Round round)
    {
        var old = round.Cluster.OldMachines.Single(machine => machine.Name == name);

        // With --join, a removed voter would rightly become a voter again.
        if (round.Cluster.Listed.All(voter => voter.Id != old.Id))
        {
            old.Options = ["--config", old.Machine.File];
        }

        old.Recover();
        await round.Sandbox.RetryAsync(
            $"{name} reports its status or exits",
            () => old.Process.HasExited ? Task.CompletedTask : old.RequestAsync("/status"));
    }
}

/// <summary>The old machines that have come back are killed or disconnected.</summary>
internal sealed class EndOldMachines(bool areKilled)
    : ClusterEvent($"{(areKilled ? "kill" : "disconnect")} the old machines")
{
    public override Task BeginAsync(Round round) => Task.WhenAll(round.Cluster.OldMachines
        .Where(old => old.IsRunning).Select(old => areKilled ? old.KillAsync() : old.DisconnectAsync()));
}

/// <summary>A voter downs a member of Akka.Cluster, which may be itself, another voter or an old machine.</summary>
/// <param name="voter">Selects the voter. If it is not a member, the next one acts.</param>
/// <param name="member">Selects the member from that voter's list.</param>
internal sealed class DownMember(int voter, int member, TimeSpan delay)
    : ClusterEvent($"down a member {delay.TotalMilliseconds} ms into the next step")
{
    public override async Task BeginAsync(Round round)
    {
        await Task.Delay(delay);
        var voters = round.Cluster.Intact;
        for (var turn = 0; turn < voters.Count; turn++)
        {
            if (await AkkaCluster.DownAsync(round.Sandbox, voters[(voter + turn) % voters.Count], member))
            {
                return;
            }
        }
    }
}
