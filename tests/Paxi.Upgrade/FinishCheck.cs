using System.Net;

namespace Paxi.Upgrade;

/// <summary>
/// Finishing succeeds only if all voters are upgraded, and is suggested only for protocols with levels.
/// </summary>
internal sealed class FinishCheck(Replicas replicas, string after, Progress progress)
{
    private bool HasLevels => replicas.Algorithm is "paxos" or "raft" or "wpaxos";

    public async Task TryInMixedClusterAsync(int outdated)
    {
        var (status, output) = await replicas.CallAsync(after, "upgrade", "finish");
        if (status != 1 || !output.Contains($"runs on {replicas.Id(outdated)}.", StringComparison.Ordinal))
        {
            progress.Problem($"in a mixed cluster, paxi upgrade finish exited with {status}: {output}");
        }

        if (!HasLevels)
        {
            return;
        }

        // The command has sent no request. An application does send one, so the replicas must refuse too.
        using var http = new HttpClient();
        var upgraded = (outdated + 1) % Deployment.Count;
        using var body = new StringContent("", null, "application/json");
        using var response = await http.PostAsync(replicas.Rest(upgraded, "members?upgrade=finish&wait=60"), body);
        var reason = await response.Content.ReadAsStringAsync();
        if (response.StatusCode != HttpStatusCode.Conflict
            || !reason.Contains($"{replicas.Id(outdated)} is not upgraded", StringComparison.Ordinal))
        {
            progress.Problem($"in a mixed cluster, a request to finish got {response.StatusCode}: {reason}");
        }
    }

    public async Task FinishAsync()
    {
        await Replicas.UntilAsync("paxi status suggests paxi upgrade finish exactly if a feature is missing",
            async () => await IsSuggestedAsync() == HasLevels);
        if (await replicas.CallAsync(after, "upgrade", "finish") is (not 0 and var status, var output))
        {
            progress.Problem($"paxi upgrade finish exited with {status}: {output}");
        }
    }

    private async Task<bool> IsSuggestedAsync() =>
        (await replicas.CallAsync(after, "status")).Output.Contains("can_finish", StringComparison.Ordinal);
}
