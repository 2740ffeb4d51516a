namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Imports an earlier export of the application's prefix, which also contains its lock. The import is repeated if it
/// fails, and must bring back the keys that were deleted after the export.
/// </summary>
/// <param name="abandonAfter">When the first attempt is killed, or null.</param>
internal sealed class Import(TimeSpan? abandonAfter) : ClusterEvent($"import{Abandoned(abandonAfter)}")
{
    private const int Keys = 20;

    private PaxiProcess? _attempt;

    public override async Task PrepareAsync(Round round)
    {
        await Task.WhenAll(KeysOf(round).Select(key => round.SetAsync(key, key)));
        await round.Cluster.RunAsync("export", FileOf(round), "--prefix", round.Key("app/"));
        await Task.WhenAll(KeysOf(round).Select(round.DeleteAsync));
    }

    public override async Task BeginAsync(Round round)
    {
        _attempt = round.Sandbox.Start("commands", ["import", FileOf(round), "--at", round.Cluster.Contacts()]);
        if (abandonAfter is { } time)
        {
            await Task.Delay(time);
            await _attempt.KillAsync();
        }
    }

    public override async Task ContinueAsync(Round round)
    {
        if (_attempt is null || round.Cluster.IsFull)
        {
            return;
        }

        if (await _attempt.ExitStatusAsync(round.Sandbox.Timeout) != 0)
        {
            await round.Cluster.RunAsync("import", FileOf(round));
        }

        _attempt = null;
        await Task.WhenAll(KeysOf(round).Select(key =>
            round.Sandbox.UntilAsync($"{key} is imported", async () => await round.Client.GetStringAsync(key) == key)));
    }

    private static IEnumerable<string> KeysOf(Round round) =>
        Enumerable.Range(0, Keys).Select(key => round.Key($"app/data/{key}"));

    private static string FileOf(Round round) => round.Sandbox.PathOf($"round{round.Number}.export");
}
