using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A client in zone 1 uses its own prefix while zone 3 is cut off. All times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class UnavailablePrefixTests(ITestOutputHelper output) : IDisposable
{
    private static readonly string[] s_lost = ["3.1", "3.2", "3.3"];

    private readonly SimulatedCluster _cluster = Regions.Start(WPaxosProtocol.WPaxos, """
        grid.fz = 1, read = leader, client.max-outstanding = 64, sessions.max-outstanding = 64, client.max-waiting = 100
        placement = [
          { prefix = one/, zones = [1], fz = 0 }, { prefix = three/, zones = [3], fz = 0 }
          { prefix = both/, zones = [1, 3], fz = 0 }
        ]
        """);

    private readonly List<Reply> _replies = [];
    private int _sent;
    private int _values;

    private SimulatedClient Client => field ??= _cluster.AddClient();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "swarm")]
    public void Other_commands_keep_their_latency_however_many_wait(bool reads)
    {
        Time(Write("one/k"));
        Time(new Get("one/k"));
        Advance(1);
        var before = Enumerable.Range(0, 50).Max(_ => Time(Next("one/k")));
        CutOff();

        // These are sent before the replicas notice the outage, and the later ones exceed the window and the queue.
        Send(40, index => Next($"three/{index}"));
        var times = new List<double>();
        for (var round = 0; round < 300; round++)
        {
            Send(round < 40 ? 0 : 1, index => Next($"three/{index}"));
            Advance(0.05);
            times.Add(Time(Next("one/k")));
        }

        var longest = times.Skip(40).Max();
        output.WriteLine($"{before} ms before, at most {times.Max()} ms at first, and then at most {longest} ms");
        Assert.InRange(longest, 0, 1.2 * before);
        Drain();
        Assert.All(_replies, static reply => AssertNames("three/", reply));
        Assert.Contains(_replies, static reply => reply.Outcome == Outcome.Failed);

        Command Next(string key) => reads ? new Get(key) : Write(key);
    }

    [Fact]
    public void A_short_outage_causes_no_error_and_repeats_no_write()
    {
        Time(Write("one/k"));

        // Zone 3 executes the first attempts, but its answers are lost. Their retries are refused.
        _cluster.Network.CutOneWay(s_lost, Survivors());
        for (var round = 0; round < 30; round++)
        {
            Send(1, index => Write($"three/{index}"));
            Advance(0.1);
        }

        Assert.Empty(_replies);
        _cluster.Network.Heal();
        Drain();
        Assert.All(_replies, static reply => Assert.Equal((Outcome.Done, null), (reply.Outcome, reply.Text)));
    }

    [Fact]
    public void A_write_whose_first_attempt_took_effect_is_unknown()
    {
        Time(Write("one/k"));
        _cluster.Network.CutOneWay(s_lost, Survivors());
        Send(1, static _ => new Set("three/k", "written"));
        Drain();
        _cluster.Network.Heal();

        Assert.Equal(Outcome.Unknown, _replies[0].Outcome);
        AssertNames("three/", _replies[0]);
        Assert.Equal("written", Client.Execute(new Get("three/k")).Text);
    }

    [Fact]
    public void A_new_client_stays_in_its_zone_if_its_first_read_has_no_quorum()
    {
        _cluster.AddClient().Execute(Write("one/k"));
        CutOff();
        Advance(2);
        Send(1, static _ => new Get("three/k"));
        Advance(4);

        Assert.InRange(Time(new Get("one/k")), 0, 5);
    }

    [Fact]
    public void Owned_keys_are_served_while_new_ones_lack_a_quorum()
    {
        Time(Write("both/k"));
        var before = Enumerable.Range(0, 50).Max(_ => Time(Write("both/k")));
        CutOff();
        Advance(2);
        Send(40, index => Write($"both/{index}"));
        Advance(0.1);

        Assert.InRange(Time(Write("both/k")), 0, 1.2 * before);
        Drain();
        Assert.All(_replies, static reply => AssertNames("both/", reply));
    }

    [Fact]
    public void A_command_is_served_by_another_replica_that_has_the_quorum()
    {
        Time(Write("one/k"));
        _cluster.Network.CutOneWay(s_lost, ["1.1", "1.2", "1.3"]);
        Advance(2);

        Assert.InRange(Time(Write("three/k")), 0, 2500);
        Assert.InRange(Time(Write("three/k")), 0, 200);
        Assert.InRange(Time(Write("one/k")), 0, 10);
    }

    private static void AssertNames(string prefix, Reply reply)
    {
        Assert.Equal(FailureKind.NoQuorum, reply.FailureKind);
        Assert.Matches($"the prefix \"{prefix}\": replica .* cannot reach zone 3 ", reply.Error);
    }

    private Set Write(string key) => new(key, $"{_values++}");

    private string[] Survivors() => [Client.Name, .. _cluster.Replicas.Take(6).Select(static id => id.ToString())];

    private void CutOff()
    {
        _cluster.Network.CutOneWay(s_lost, Survivors());
        _cluster.Network.CutOneWay(Survivors(), s_lost);
    }

    private void Advance(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private void Send(int count, Func<int, Command> command)
    {
        for (var index = 0; index < count; index++)
        {
            Client.Send(command(_sent++), _replies.Add);
        }
    }

    private double Time(Command command)
    {
        var start = _cluster.World.Now;
        Assert.Equal(Outcome.Done, Client.Execute(command).Outcome);
        return (_cluster.World.Now - start).TotalMilliseconds;
    }

    private void Drain()
    {
        _cluster.World.Run(() => _replies.Count == _sent, TimeSpan.FromSeconds(11));
        Assert.Equal(_sent, _replies.Count);
        _cluster.ThrowIfFailed();
    }
}
