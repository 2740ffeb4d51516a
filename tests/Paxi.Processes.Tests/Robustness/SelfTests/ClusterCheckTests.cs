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
    private string _voterHeader = "true";
    private bool _refusesWrites;

    public ClusterCheckTests()
    {
        var sandbox = new Sandbox(_directory.FullName, "paxi.dll", timeout: TimeSpan.Zero, new LoopbackNetwork());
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
    public async Task A_healthy_voter_or_old_machine_must_accept_writes()
    {
        var verdicts = new Verdicts(_cluster.Sandbox);
        _cluster.Retire(_cluster["1.2"], "1.2-old1");
        await HealthCheck.RunWritesAsync(_cluster, verdicts, TimeSpan.Zero);
        (_response, _refusesWrites) = ((503, "no quorum"), true);
        await HealthCheck.RunWritesAsync(_cluster, verdicts, TimeSpan.Zero);
        Assert.True(verdicts.HasPassed);
        _response = (200, "ok");
        await HealthCheck.RunWritesAsync(_cluster, verdicts, TimeSpan.Zero);
        Assert.Equal(4, verdicts.Summary.Count());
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

    [LinuxFact]
    public async Task A_healthy_replica_must_vote_and_have_every_key()
    {
        var (check, replica) = (new ReadinessCheck(_cluster, keys: 100), _cluster["1.1"]);
        _response = (200, "paxi_keys 100");
        Assert.Null(await check.FindLackAsync(replica));
        _response = (200, "paxi_keys 99");
        Assert.Equal("has 99 of 100 keys", await check.FindLackAsync(replica));
        _voterHeader = "false";
        Assert.Equal("has no vote", await check.FindLackAsync(replica));
        _response = (503, "catching up");
        await Assert.ThrowsAsync<HttpRequestException>(() => check.FindLackAsync(replica));
    }

    [LinuxFact]
    public void An_outage_may_exceed_15_seconds_only_on_an_overloaded_machine()
    {
        var verdicts = new Verdicts(_cluster.Sandbox);
        verdicts.AddOutage("a kill", TimeSpan.FromSeconds(15), OutageCheck.LimitAt(0.1));
        verdicts.AddOutage("a kill", TimeSpan.FromSeconds(30), OutageCheck.LimitAt(2));
        Assert.True(verdicts.HasPassed);
        verdicts.AddOutage("a kill", TimeSpan.FromSeconds(16), OutageCheck.LimitAt(1));
        Assert.False(verdicts.HasPassed);
    }

    [LinuxFact]
    public void The_ends_of_a_cut_link_need_a_third_replica_for_a_quorum()
    {
        _cluster["1.1"].State = _cluster["1.2"].State = NodeState.LinkCut;
        Assert.True(_cluster.HasQuorum);
        _cluster["1.3"].State = NodeState.Down;
        Assert.False(_cluster.HasQuorum);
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
            var context = await _server.GetContextAsync();
            var (response, isRefused) = (context.Response, _refusesWrites && context.Request.HttpMethod == "PUT");
            (response.StatusCode, response.KeepAlive) = (isRefused ? 503 : _response.Status, false);
            response.Headers["Paxi-Voter"] = _voterHeader;
            response.Close(Encoding.UTF8.GetBytes(_response.Body), willBlock: true);
        }
    }
}
