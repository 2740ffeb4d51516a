using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using RegisterSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>A protocol that cannot tell a write that comes again from a new one never sees the second copy.</summary>
public sealed class CopiesTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(new LatestProtocol());
    private readonly SimulatedClient _client;
    private readonly ReplicaId _asked;

    public CopiesTests()
    {
        _cluster.Start();
        _client = _cluster.AddClient(adjust: static settings => settings with { Timeout = TimeSpan.FromSeconds(5), RetryInterval = TimeSpan.FromMilliseconds(100) });
        var first = Write("first");
        Assert.Equal(Outcome.Done, first.Outcome);
        _asked = first.Leader;
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void The_outcome_of_a_write_without_an_answer_is_unknown_long_before_its_deadline()
    {
        // It has the write, and can store it nowhere else.
        _cluster.Network.Split([_asked.ToString()], [.. _cluster.Replicas.Remove(_asked).Select(static other => other.ToString())]);
        var reply = Write("lost");
        Assert.Equal(Outcome.Unknown, reply.Outcome);
        Assert.Contains("an earlier attempt may have taken effect", reply.Error, StringComparison.Ordinal);
        Assert.True(_cluster.World.Now < TimeSpan.FromSeconds(2));
        Assert.Equal("first", Read());

        // The next one goes to another replica, in a session of its own.
        Assert.Equal(Outcome.Done, Write("next").Outcome);
        _cluster.Network.Heal();
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.True(Read() is "next" or "lost");
        _cluster.ThrowIfFailed();
    }

    /// <summary>The network may bring a write twice, before the replica started again and after.</summary>
    [Fact]
    public void A_replica_that_started_again_does_not_say_that_a_write_had_no_effect()
    {
        _cluster.Node(_asked).Crash();
        _cluster.Node(_asked).Start();
        _cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Equal(Outcome.Unknown, Write("lost").Outcome);
        Assert.Equal("first", Read());
        Assert.Equal(Outcome.Done, Write("next").Outcome);
        Assert.Equal("next", Read());
    }

    [Fact]
    public void A_write_that_the_network_duplicates_reaches_the_protocol_once()
    {
        _cluster.Network.Options = _cluster.Network.Options with { Duplication = 1, DuplicationDelay = Paxi.TestKit.World.DelayDistribution.Constant(TimeSpan.FromMilliseconds(30)) };
        Assert.Equal(Outcome.Done, Write("next").Outcome);
        Assert.Equal(Outcome.Done, Write("last").Outcome);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("last", Read());
    }

    private Reply Write(string value) => _client.Execute(new Set("k", System.Text.Encoding.UTF8.GetBytes(value)));

    private string? Read() => _client.Execute(new Get("k")).Value is { } value ? System.Text.Encoding.UTF8.GetString(value.Span) : null;
}
