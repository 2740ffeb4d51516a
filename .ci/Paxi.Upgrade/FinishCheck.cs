namespace Paxi.Upgrade;

/// <summary>
/// In wpaxos, <c>paxi upgrade finish</c> is suggested and succeeds only if all voters are upgraded. In a cluster that
/// began with the current formats, it is never suggested and always succeeds.
/// </summary>
internal sealed class FinishCheck(Replicas replicas, string after, Progress progress, bool isNeeded)
{
    /// <summary>Call this while all replicas run the old program.</summary>
    /// <returns>Null for a protocol other than wpaxos.</returns>
    public static async Task<FinishCheck?> BeginAsync(Replicas replicas, string before, string after, Progress progress)
    {
        if (replicas.Algorithm != "wpaxos")
        {
            return null;
        }

        // Release 0.5.0 added both this subcommand and the current formats.
        var isNeeded = (await replicas.CallAsync(before, "upgrade")).Status != 0;
        Console.WriteLine(isNeeded ? "      with an upgrade to finish" : "      with nothing to finish");
        return new FinishCheck(replicas, after, progress, isNeeded);
    }

    public async Task TryInMixedClusterAsync(int outdated)
    {
        var (status, output) = await replicas.CallAsync(after, "upgrade", "finish");
        var isRefused =
            status == 1 && output.Contains($"{Replicas.Id(outdated)} is not upgraded", StringComparison.Ordinal);
        if (isNeeded ? !isRefused : status != 0)
        {
            progress.Problem($"in a mixed cluster, paxi upgrade finish exited with {status}: {output}");
        }
    }

    public async Task FinishAsync()
    {
        if (isNeeded)
        {
            await Replicas.UntilAsync("paxi status suggests paxi upgrade finish", IsSuggestedAsync);
        }
        else if (await IsSuggestedAsync())
        {
            progress.Problem("paxi status suggests paxi upgrade finish, although nothing is left to finish");
        }

        if (await replicas.CallAsync(after, "upgrade", "finish") is (not 0 and var status, var output))
        {
            progress.Problem($"paxi upgrade finish exited with {status}: {output}");
        }
    }

    private async Task<bool> IsSuggestedAsync() =>
        (await replicas.CallAsync(after, "status")).Output.Contains("can_finish", StringComparison.Ordinal);
}
