using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>A thrifty coordinator of five, whose first instance 1.4 and 1.3 have answered before the others.</summary>
public sealed class ThriftyTests
{
    private static readonly ReplicaId[] Members = [new(1, 1), new(1, 2), new(1, 3), new(1, 4), new(1, 5)];

    private readonly Lone _replica = new(Members, "thrifty = on");

    public ThriftyTests()
    {
        _replica.Parts.Coordinator.Begin(hasAskedMajority: false);
        Assert.Equal("1.2 1.3 1.4 1.5", Propose());
        Answer(1, 3, 2, 1, 4);
        Assert.Equal("1.2 1.3 1.4 1.5", Receivers<Commit>());
    }

    [Fact]
    public void Only_a_fast_quorum_is_asked_and_the_others_get_the_batch_with_the_commit()
    {
        Assert.Equal("1.3 1.4", Propose());
        Answer(2, 2, 3);
        Assert.Equal("1.2 1.5", Receivers<Commit>(static commit => commit.Proposal is not null));
    }

    [Fact]
    public void It_asks_everybody_once_a_second()
    {
        _replica.MonotonicClock += TimeSpan.FromSeconds(1);
        Assert.Equal("1.2 1.3 1.4 1.5", Propose());
    }

    [Fact]
    public void It_asks_everybody_after_a_silence()
    {
        Propose();
        Answer(2, 2);
        _replica.MonotonicClock += TimeSpan.FromMilliseconds(300);
        _replica.Parts.OnTick();
        Assert.Equal("1.2 1.4 1.5", Receivers<PreAccept>());
        Assert.Equal("1.2 1.3 1.4 1.5", Propose());
    }

    /// <returns>Who is asked.</returns>
    private string Propose()
    {
        _replica.Parts.Coordinator.On(new Propose(Commands.Of(1, new Get("x"))));
        _replica.Parts.Coordinator.Fill();
        return Receivers<PreAccept>();
    }

    private void Answer(long index, params int[] members) =>
        Array.ForEach(members, member => _replica.Parts.Take(new PreAccepted(Members[member], new(Members[0], index), Frontier.Empty)));

    /// <summary>Of what was sent since the last look.</summary>
    private string Receivers<T>(Func<T, bool>? counts = null)
    {
        _replica.Parts.Outbox.Flush();
        var receivers = string.Join(' ', _replica.Sent.Where(sent => sent.Message is T message && counts?.Invoke(message) != false).Select(static sent => sent.To));
        _replica.Sent.Clear();
        return receivers;
    }
}
