using Xunit;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A backup runs during the other events, and is repeated if it fails. Its file must be absent, or complete with a
/// write that was acknowledged before.
/// </summary>
/// <param name="abandonAfter">When the first attempt is killed, or null.</param>
internal sealed class Backup(TimeSpan? abandonAfter) : ClusterEvent($"backup{Abandoned(abandonAfter)}")
{
    private PaxiProcess? _attempt;

    public override Task PrepareAsync(Round round) => round.SetAsync(round.Key("saved"), "before the backup");

    public override async Task BeginAsync(Round round)
    {
        _attempt = round.Sandbox.Start("commands", ["backup", FileOf(round), "--at", round.Cluster.Contacts()]);
        if (abandonAfter is { } time)
        {
            await Task.Delay(time);
            await _attempt.KillAsync();
        }
    }

    public override async Task ContinueAsync(Round round)
    {
        if (_attempt is null)
        {
            return;
        }

        if (await _attempt.ExitStatusAsync(round.Sandbox.Timeout) != 0 && !File.Exists(FileOf(round)))
        {
            await round.Cluster.RunAsync("backup", FileOf(round));
        }

        _attempt = null;
        Assert.True(await round.Sandbox.RunAsync("restore", FileOf(round), "--verify") == 0, "The backup is damaged.");
        Assert.Contains(round.Key("saved"), await File.ReadAllTextAsync(FileOf(round)), StringComparison.Ordinal);
    }

    private static string FileOf(Round round) => round.Sandbox.PathOf($"round{round.Number}.backup");
}
