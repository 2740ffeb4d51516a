using System.Net;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Xunit;

namespace Paxi.Bench.Tests.Runs;

public sealed class FaultRequestsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-bench-tests-").FullName;
    private readonly PaxiSettings _settings;
    private readonly HttpListener _rest = new();

    public FaultRequestsTests()
    {
        _settings = ClusterFile.Load(ClusterFile.Write(_directory, 1, 1, servesRest: true), SettingsOverrides.None);
        _rest.Prefixes.Add(_settings.Replicas[0].Rest!.AbsoluteUri);
    }

    public void Dispose()
    {
        _rest.Close();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task A_replica_that_has_just_been_started_is_waited_for()
    {
        using var requests = new FaultRequests(TimeSpan.FromSeconds(30));
        var ready = requests.WaitAsync(_settings.Replicas, CancellationToken.None);
        await Task.Delay(200);
        Assert.False(ready.IsCompleted);
        _rest.Start();
        await ready;
    }

    [Fact]
    public async Task A_leader_is_waited_for_while_the_replicas_name_one_that_is_dead()
    {
        _rest.Start();
        using var requests = new FaultRequests(TimeSpan.FromSeconds(30));
        var found = requests.FindAsync(() => _settings.Replicas, "status", "leader", "nobody", CancellationToken.None);
        await AnswerAsync("""{"leader":"1.2"}""");
        await AnswerAsync("""{"leader":null}""");
        Assert.False(found.IsCompleted);
        await AnswerAsync("""{"leader":"1.1"}""");
        Assert.Equal(new ReplicaId(1, 1), await found);
    }

    [Fact]
    public async Task A_replica_that_is_not_reachable_in_time_ends_the_run_with_a_one_line_error()
    {
        using var requests = new FaultRequests(TimeSpan.Zero);
        var fault = await Assert.ThrowsAsync<BenchException>(() => requests.WaitAsync(_settings.Replicas, CancellationToken.None));
        Assert.Equal("cannot inject the fault: replica 1.1 does not accept connections", fault.Message);
        fault = await Assert.ThrowsAsync<BenchException>(() => requests.FindAsync(() => _settings.Replicas, "status", "leader", "nobody", CancellationToken.None));
        Assert.Equal("nobody", fault.Message);
    }

    private async Task AnswerAsync(string json)
    {
        var context = await _rest.GetContextAsync();
        context.Response.Close(Encoding.UTF8.GetBytes(json), willBlock: true);
    }
}
