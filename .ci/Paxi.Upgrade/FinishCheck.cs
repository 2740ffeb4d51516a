using System.Net;

namespace Paxi.Upgrade;

/// <summary>
/// <c>paxi upgrade finish</c> succeeds only if all voters are upgraded. It is suggested only for a cluster of wpaxos
/// that lacks a feature.
/// </summary>
/// <param name="refusal">
/// What a replica says about a voter that runs the old program; null if there is nothing to finish.
/// </param>
internal sealed class FinishCheck(Replicas replicas, string after, Progress progress, string? refusal)
{
    /// <summary>Call this while all replicas run the old program.</summary>
    public static async Task<FinishCheck> BeginAsync(Replicas replicas, string before, string after, Progress progress)
    {
        if (replicas.Algorithm != "wpaxos" || await replicas.HasWriteLimitsAsync())
        {
            return new FinishCheck(replicas, after, progress, refusal: null);
        }

        // Release 0.5.0 added both this subcommand and the current epoch format. From there on, only the feature level
        // is missing, and an old voter ignores the question about it.
        var hasEpochFormat = (await replicas.CallAsync(before, "upgrade")).Status == 0;
        return new FinishCheck(replicas, after, progress, hasEpochFormat ? "has not answered" : "is not upgraded");
    }

    public async Task TryInMixedClusterAsync(int outdated)
    {
        var (status, output) = await replicas.CallAsync(after, "upgrade", "finish");
        if (status != 1 || !output.Contains($"runs on {Replicas.Id(outdated)}.", StringComparison.Ordinal))
        {
            progress.Problem($"in a mixed cluster, paxi upgrade finish exited with {status}: {output}");
        }

        if (refusal is null)
        {
            return;
        }

        // The command has sent no request. An application does send one, so the replicas must refuse too.
        using var http = new HttpClient();
        var upgraded = (outdated + 1) % Replicas.Count;
        using var body = new StringContent("", null, "application/json");
        using var response = await http.PostAsync(replicas.Rest(upgraded, "members?upgrade=finish&wait=60"), body);
        var reason = await response.Content.ReadAsStringAsync();
        if (response.StatusCode != HttpStatusCode.Conflict
            || !reason.Contains($"{Replicas.Id(outdated)} {refusal}", StringComparison.Ordinal))
        {
            progress.Problem($"in a mixed cluster, a request to finish got {response.StatusCode}: {reason}");
        }
    }

    public async Task FinishAsync()
    {
        await Replicas.UntilAsync("paxi status suggests paxi upgrade finish exactly if a feature is missing",
            async () => await IsSuggestedAsync() == (refusal is not null));
        if (await replicas.CallAsync(after, "upgrade", "finish") is (not 0 and var status, var output))
        {
            progress.Problem($"paxi upgrade finish exited with {status}: {output}");
        }
    }

    private async Task<bool> IsSuggestedAsync() =>
        (await replicas.CallAsync(after, "status")).Output.Contains("can_finish", StringComparison.Ordinal);
}
