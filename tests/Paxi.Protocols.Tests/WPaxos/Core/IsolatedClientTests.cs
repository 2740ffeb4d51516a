using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// A client knows all nine replicas and is cut off together with zone 1. Its commands without a quorum must not delay
/// its other commands. All times are virtual.
/// </summary>
[Trait("Category", "medium")]
public sealed class IsolatedClientTests : IDisposable
{
    private readonly SimulatedCluster _cluster = Regions.Start(WPaxosProtocol.WPaxos, """
        grid.fz = 1, placement = [{ prefix = one/, zones = [1], fz = 0 }]
        read = leader, client.max-outstanding = 64, sessions.max-outstanding = 64
        """);

    private readonly SimulatedClient _client;
    private readonly List<(Outcome Outcome, double Milliseconds)> _local = [];
    private readonly List<(Outcome Outcome, double Milliseconds)> _global = [];
    private int _sent;

    public IsolatedClientTests()
    {
        _client = _cluster.AddClient();
        _client.Execute(Write("one/k"));
        _client.Execute(new Get("one/k"));
        string[] names = [_client.Name, .. _cluster.Replicas.Select(static id => id.ToString())];
        _cluster.Network.CutOneWay(names[..4], names[4..]);
        _cluster.Network.CutOneWay(names[4..], names[..4]);
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>Short pauses fill the window. During long ones, the client's replica appears to be silent.</summary>
    [Theory]
    [InlineData(20, 200, 200, false)]
    [InlineData(70, 400, 15, false)]
    [InlineData(70, 400, 15, true)]
    [InlineData(900, 30, 3, false)]
    [InlineData(2100, 15, 2, false)]
    [InlineData(2100, 15, 2, true)]
    [Trait("Category", "swarm")]
    public void Local_commands_do_not_wait(int pauseMilliseconds, int count, int globalEvery, bool reads)
    {
        Run(pauseMilliseconds, count, globalEvery, reads ? static key => new Get(key) : Write);
        Drain();

        Assert.InRange(_local.Max(static one => one.Milliseconds), 0, 30);
        Assert.All(_local, static one => Assert.Equal(Outcome.Done, one.Outcome));
        Assert.All(_global, static one => Assert.True(one is (Outcome.Unknown, >= 10_000), $"{one}"));
    }

    [Fact]
    public void The_window_stays_free_and_all_commands_complete_after_the_partition()
    {
        Run(10, 400, 10, Write);
        Assert.Equal((400, 0), (_local.Count, _global.Count));

        _cluster.Network.Heal();
        Drain();

        Assert.All(_local.Concat(_global), static one => Assert.Equal(Outcome.Done, one.Outcome));
    }

    private Command Write(string key) => new Set(key, System.Text.Encoding.UTF8.GetBytes($"{_sent}"));

    private void Run(int pauseMilliseconds, int count, int globalEvery, Func<string, Command> command)
    {
        for (var index = 0; index < count; index++)
        {
            if (index % globalEvery == 0)
            {
                Send(command($"global/{index}"), _global);
                _cluster.World.Advance(TimeSpan.FromMilliseconds(index % 3));
            }

            Send(command("one/k"), _local);
            _cluster.World.Advance(TimeSpan.FromMilliseconds(pauseMilliseconds));
        }
    }

    private void Send(Command command, List<(Outcome, double)> ended)
    {
        var start = _cluster.World.Now;
        _sent++;
        _client.Send(command, reply => ended.Add((reply.Outcome, (_cluster.World.Now - start).TotalMilliseconds)));
    }

    private void Drain()
    {
        _cluster.World.Run(() => _local.Count + _global.Count == _sent, TimeSpan.FromSeconds(11));
        Assert.Equal(_sent, _local.Count + _global.Count);
        _cluster.ThrowIfFailed();
    }
}
