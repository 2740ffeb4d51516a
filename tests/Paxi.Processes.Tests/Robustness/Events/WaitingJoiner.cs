namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A new replica copies the keys and keeps asking for a vote, which it never gets because its partner does not start.
/// Several times the free quota passes through the store meanwhile, and the quota refuses no write.
/// </summary>
internal sealed class WaitingJoiner(string id, string partner)
    : ClusterEvent($"{id} waits for a vote together with {partner}, which never starts")
{
    private Replica? _joiner;

    /// <summary>The replica is not part of the model, because it must not affect the voters.</summary>
    public override async Task BeginAsync(Round round)
    {
        var joiner = _joiner = new Replica(round.Sandbox, id, []);
        joiner.Options = round.Sandbox.UsesSeedNodes
            ? ["--config", await WriteFileAsync(round.Cluster, joiner)]
            : [.. round.Cluster.JoinOptions(joiner), "--with", $"{id},{partner}"];
        joiner.Start();
        await round.Sandbox.ExpectAsync($"{id} asks for a vote and has keys", async () =>
        {
            joiner.StartAgainIfRefused();
            return !joiner.HasLogged("asking for votes") ? "it has not asked"
                : await joiner.MetricAsync("paxi_keys") > 0 ? null : "it has no keys";
        });
    }

    public override async Task ContinueAsync(Round round)
    {
        if (_joiner is { } joiner)
        {
            await using var client = round.Cluster.Intact[0].Connect();
            await PassingNames.WriteNamesAsync(round, client);
            if (joiner.Process.HasExited || joiner.HasLogged($"{id} votes:"))
            {
                throw new ExpectationException($"{id} has not kept waiting for its vote.");
            }
        }
    }

    public override async Task EndAsync(Round round)
    {
        await _joiner!.KillAsync();
        _joiner = null;
    }

    /// <summary>Writes the file of a node in a new zone (docs/operations/operate.md), and returns its path.</summary>
    private async Task<string> WriteFileAsync(ClusterUnderTest cluster, Replica joiner)
    {
        await File.WriteAllTextAsync(joiner.Machine.File, $"""
            include "{cluster.ServerFile}"
            paxi.join-with = ["{id}", "{partner}"]
            """);
        return joiner.Machine.File;
    }
}
