namespace Paxi.Upgrade;

/// <summary>In wpaxos, <c>paxi upgrade finish</c> is suggested and succeeds only if all voters are upgraded.</summary>
internal sealed class FinishCheck(Replicas replicas, string after, Progress progress)
{
    public async Task ExpectRefusalAsync(int outdated)
    {
        var (status, output) = await replicas.CallAsync(after, "upgrade", "finish");
        if (status != 1 || !output.Contains($"{Replicas.Id(outdated)} is not upgraded", StringComparison.Ordinal))
        {
            progress.Problem($"in a mixed cluster, paxi upgrade finish exited with {status}: {output}");
        }
    }

    public async Task FinishAsync()
    {
        await Replicas.UntilAsync("paxi status suggests paxi upgrade finish", async () =>
            (await replicas.CallAsync(after, "status")).Output.Contains("can_finish", StringComparison.Ordinal));
        if (await replicas.CallAsync(after, "upgrade", "finish") is (not 0 and var status, var output))
        {
            progress.Problem($"paxi upgrade finish exited with {status}: {output}");
        }
    }
}
