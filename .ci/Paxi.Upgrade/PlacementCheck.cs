namespace Paxi.Upgrade;

/// <summary>
/// In wpaxos, <c>paxi placement apply</c> is refused while a voter runs a release without placement rules, and succeeds
/// on that release's data afterwards.
/// </summary>
internal sealed class PlacementCheck(Replicas replicas, string before, string after, Progress progress)
{
    /// <param name="upgraded">How many replicas run the new program.</param>
    public async Task RunAsync(int upgraded)
    {
        if (replicas.Algorithm != "wpaxos")
        {
            return;
        }

        if (upgraded == Replicas.Count)
        {
            await Replicas.UntilAsync("paxi placement apply succeeds", async () => (await ApplyAsync()).Status == 0);
        }
        else if (upgraded == Replicas.Count - 1 && (await replicas.CallAsync(before, "placement")).Status != 0)
        {
            var (status, output) = await ApplyAsync();
            if (status != 1 || !output.Contains($"{Replicas.Id(upgraded)} runs an earlier", StringComparison.Ordinal))
            {
                progress.Problem($"in a mixed cluster, paxi placement apply exited with {status}: {output}");
            }
        }
    }

    private async Task<(int Status, string Output)> ApplyAsync()
    {
        var file = replicas.Configuration + ".rules";
        await File.WriteAllTextAsync(
            file, $$"""grid.fn = 1, placement = [{ prefix = "{{Writer.PrefixOf(0)}}", zones = [1] }]""");
        return await replicas.CallAsync(after, "placement", "apply", file);
    }
}
