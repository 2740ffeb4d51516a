namespace Paxi.Processes.Tests.Robustness;

/// <summary>Keys with new names keep expiring, as login sessions do, so <c>wpaxos</c> has to keep sweeping.</summary>
internal sealed class UniqueNames(Round round) : Workload(round, "unique names")
{
    private const int KeysPerStep = 3;

    protected override IEnumerable<Func<CancellationToken, Task>> Steps => [WriteAsync];

    private async Task WriteAsync(CancellationToken stop)
    {
        await Task.WhenAll(Enumerable.Range(0, KeysPerStep).Select(_ =>
            Round.Client.PutAsync(Round.Key($"sessions/{Guid.NewGuid()}"), "user", TimeSpan.FromSeconds(1), stop)));
        Succeeded();
    }
}
