using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.SDPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.SDPaxos;

/// <summary>Slots that only the sequencer, 1.1, and their owner, 1.5, have voted for. The cluster's checks watch every step.</summary>
public sealed class FiveReplicasTests : IDisposable
{
    private static readonly string[] s_witnesses = ["1.2", "1.3", "1.4"];
    private static readonly TimeSpan s_moment = TimeSpan.FromMilliseconds(40);

    private readonly SimulatedCluster _cluster = new(new SDPaxosProtocol(), new ClusterOptions { Nodes = 5 });
    private readonly SimulatedClient _owner;

    public FiveReplicasTests()
    {
        _cluster.Start();
        _owner = ClientOf("1.5");
        Assert.Equal(Outcome.Done, _owner.Execute(new Set("k", "0"u8.ToArray())).Outcome);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(new ReplicaId(1, 1), _cluster.Leader);
    }

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("nothing")]
    [InlineData("the witnesses restart")]
    [InlineData("the next sequencer dies before it serves")]
    [InlineData("the members change")]
    public void Acknowledged_writes_survive_the_loss_of_the_sequencer_and_the_owner(string then)
    {
        _cluster.Network.CutOneWay(["1.1"], s_witnesses);
        Assert.True(IsAnswered(_owner, "1") && IsAnswered(_owner, "2"));
        _cluster.Node("1.1").Crash();
        _cluster.Node("1.5").Crash();
        switch (then)
        {
            case "the witnesses restart":
                Array.ForEach(s_witnesses, Restart);
                break;
            case "the next sequencer dies before it serves":
                _cluster.World.Run(() => _cluster.Leader != new ReplicaId(1, 1), TimeSpan.FromSeconds(5));
                Restart($"{_cluster.Leader}");
                break;
            case "the members change":
                _cluster.ChangeMembers(new(1, 2), [], [new(1, 1), new(1, 5)]);
                _cluster.World.Advance(TimeSpan.FromSeconds(10));
                Assert.Equal(3, _cluster.Epochs.Newest.Members.Length);
                break;
            default:
                break;
        }

        Assert.Equal("2", Encoding.UTF8.GetString(ClientOf("1.3").Execute(new Get("k")).Value!.Value.Span));
        _cluster.ThrowIfFailed();
    }

    [Fact]
    public void A_slot_behind_that_of_another_owner_waits_for_a_third_vote()
    {
        _cluster.Network.CutOneWay(["1.1"], s_witnesses);
        Assert.False(IsAnswered(ClientOf("1.2"), "other"));
        Assert.False(IsAnswered(_owner, "1"));
    }

    [Fact]
    public void A_command_that_is_too_long_to_be_held_waits_for_a_third_vote()
    {
        var value = new string('v', Witness.MaxBytes);
        Assert.True(IsAnswered(_owner, value));
        _cluster.Network.CutOneWay(["1.1"], s_witnesses);
        Assert.False(IsAnswered(_owner, value));
    }

    [Fact]
    public void The_first_command_after_a_restart_waits_for_a_third_vote()
    {
        Restart("1.5");
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        _cluster.Network.CutOneWay(["1.1"], s_witnesses);
        Assert.False(IsAnswered(_owner, "1"));
        _cluster.Network.Heal();
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        _cluster.Network.CutOneWay(["1.1"], s_witnesses);
        Assert.True(IsAnswered(_owner, "2"));
    }

    private SimulatedClient ClientOf(string replica) => _cluster.AddClient([ReplicaId.Parse(replica)]);

    private void Restart(string replica)
    {
        _cluster.Node(replica).Crash();
        _cluster.Node(replica).Start();
    }

    private bool IsAnswered(SimulatedClient client, string value)
    {
        var isDone = false;
        client.Send(new Set("k", Encoding.UTF8.GetBytes(value)), reply => isDone = reply.Outcome == Outcome.Done);
        _cluster.World.Advance(s_moment);
        _cluster.ThrowIfFailed();
        return isDone;
    }
}
