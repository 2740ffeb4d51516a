using System.Net;
using System.Text;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Runs the checks against a web server that gives the same response for all three replicas.</summary>
[Trait("Category", "quick")]
public sealed class ClusterCheckTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("paxi-checks-");
    private readonly HttpListener _server = new();
    private readonly ClusterUnderTest _cluster;
    private (int Status, string Body) _response = (200, "ok");

    public ClusterCheckTests()
    {
        var sandbox = new Sandbox(_directory.FullName, "paxi.dll", timeout: TimeSpan.Zero);
        _cluster = new ClusterUnderTest(sandbox, new Topology("paxos", 1, 3), snapshotSlots: 200);
        foreach (var replica in _cluster.Listed)
        {
            replica.State = NodeState.Intact;
            _server.Prefixes.Add(replica.Rest.ToString());
        }

        _server.Start();
        _ = Task.Run(ServeAsync);
    }

    [LinuxFact]
    public async Task Intact_replicas_must_serve_and_be_healthy()
    {
        await AvailabilityCheck.RunAsync(_cluster, []);
        await HealthCheck.RunAsync(_cluster);
        _response = (503, "stopped");
        await Assert.ThrowsAsync<ExpectationException>(() => AvailabilityCheck.RunAsync(_cluster, []));
        await Assert.ThrowsAsync<ExpectationException>(() => HealthCheck.RunAsync(_cluster));
    }

    [LinuxFact]
    public async Task A_replica_without_a_quorum_must_be_unhealthy()
    {
        _cluster["1.2"].State = _cluster["1.3"].State = NodeState.Down;
        await Assert.ThrowsAsync<ExpectationException>(() => HealthCheck.RunAsync(_cluster));
        _response = (503, "no quorum");
        await HealthCheck.RunAsync(_cluster);
    }

    [LinuxFact]
    public async Task A_replica_must_be_unhealthy_once_a_sync_is_blocked()
    {
        _cluster["1.2"].State = NodeState.DiskHung;
        await HealthCheck.RunAsync(_cluster);
        Directory.CreateDirectory(_cluster["1.2"].Disk.Variables.ToDictionary()["DISK_BLOCKED"]);
        await Assert.ThrowsAsync<ExpectationException>(() => HealthCheck.RunAsync(_cluster));
    }

    [LinuxFact]
    public async Task One_byte_above_the_baseline_is_found()
    {
        var size = new SizeCheck(_cluster);
        _response = (200, "paxi_quota_used_bytes 100");
        await size.MeasureBaselineAsync();
        Assert.Null(await size.FindGrowthAsync());
        _response = (200, "paxi_quota_used_bytes 101");
        Assert.NotNull(await size.FindGrowthAsync());
    }

    public void Dispose()
    {
        _server.Close();
        _directory.Delete(recursive: true);
    }

    private async Task ServeAsync()
    {
        while (_server.IsListening)
        {
            var response = (await _server.GetContextAsync()).Response;
            (response.StatusCode, response.KeepAlive) = (_response.Status, false);
            response.Close(Encoding.UTF8.GetBytes(_response.Body), willBlock: true);
        }
    }
}
