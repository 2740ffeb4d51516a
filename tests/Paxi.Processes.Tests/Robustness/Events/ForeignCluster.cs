namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Another cluster runs with a bare majority, and the addresses of its other replicas lead to the cluster under test.
/// </summary>
/// <param name="zone">The zone of its replicas. With zone 1, the two clusters share replica IDs.</param>
/// <param name="displaced">A replica that is killed and whose address a foreign replica takes, or null.</param>
internal sealed class ForeignCluster(int size, int zone, string? displaced) : ClusterEvent(
    $"foreign cluster of {size} in zone {zone}{(displaced is null ? "" : $" that displaces {displaced}")}")
{
    private readonly List<PaxiProcess> _processes = [];
    private Machine[] _machines = [];

    public override async Task PrepareAsync(Round round)
    {
        var host = displaced is null
            ? round.Sandbox.Network.AddHost($"{zone}.0")
            : round.Cluster[displaced].Machine.Host;
        _machines = [.. Enumerable.Range(0, size).Select(_ => Machine.On(round.Sandbox, host))];
        var all = round.Sandbox.Start("foreign", ["up", .. Configure(round)], host);
        await round.Sandbox.UntilAsync("the foreign cluster is bootstrapped", () => Task.FromResult(IsReady(all)));
        await all.KillAsync();
    }

    public override async Task BeginAsync(Round round)
    {
        if (displaced is not null)
        {
            await round.Cluster[displaced].KillAsync();
            _machines[0] = _machines[0] with { Address = round.Cluster[displaced].Machine.Address };
        }

        var majority = (size / 2) + 1;
        var dialed = round.Cluster.Listed.Where(replica => replica.Id != displaced).ToList();
        for (var index = majority; index < size; index++)
        {
            _machines[index] = _machines[index] with { Address = dialed[index - majority].Machine.Address };
        }

        var options = Configure(round);
        _processes.AddRange(Enumerable.Range(0, majority).Select(index =>
            round.Sandbox.Start("foreign", ["server", "--id", Id(index), .. options], _machines[index].Host)));

        // Only the cluster under test is checked, so the round continues even if this one does not become ready.
        await round.Sandbox.PollAsync(
            TimeSpan.FromSeconds(20), () => Task.FromResult(_processes.All(IsReady) ? null : "not ready"));
    }

    public override async Task EndAsync(Round round)
    {
        await Task.WhenAll(_processes.Select(process => process.KillAsync()));
        if (displaced is not null)
        {
            round.Cluster[displaced].Start();
        }
    }

    private static bool IsReady(PaxiProcess process) =>
        process.Output.Any(line => line.StartsWith("ready", StringComparison.Ordinal));

    private string Id(int index) => $"{zone}.{index + 1}";

    private string[] Configure(Round round)
    {
        var file = round.Sandbox.PathOf("foreign.hocon");
        File.WriteAllLines(
            file, [ClusterUnderTest.Access, .. _machines.Select((machine, index) => machine.Settings(Id(index)))]);
        return
        [
            "--config", file, "--data", _machines[0].Data, "--algorithm", round.Cluster.Topology.Protocol,
            "--log-time", "always",
        ];
    }
}
