using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>Which cluster ID a new client chooses. Its first contact is the first of three addresses.</summary>
public sealed class ClusterPinTests
{
    private static readonly ImmutableArray<Address> s_replicas =
        [.. Enumerable.Range(1, 3).Select(static port => new Address("akka.tcp", "paxi", "host", port))];

    private readonly ClusterPin _pin = new(s_replicas, configured: 0);

    [Fact]
    public async Task A_contact_with_the_same_addresses_is_believed_without_asking_others()
    {
        var info = new PeerInfo(7, ClusterIds.HashOf(s_replicas.Reverse()), IsClient: false);

        Assert.Null(await _pin.ChooseAsync(
            s_replicas[0], info, static (_, _) => throw new InvalidOperationException()));
        Assert.Equal(7UL, _pin.Id);
    }

    /// <summary>Null is no answer, and 0 is a release that reports no ID.</summary>
    [Theory]
    [InlineData(9UL, 7UL, 7UL, 7UL)]
    [InlineData(7UL, 9UL, 7UL, 7UL)]
    [InlineData(0UL, null, 7UL, 7UL)]
    [InlineData(7UL, null, null, 7UL)]
    [InlineData(7UL, 0UL, null, 7UL)]
    [InlineData(9UL, 0UL, 0UL, 0UL)]
    public async Task Otherwise_the_most_frequent_id_is_pinned(ulong first, ulong? second, ulong? third, ulong pinned)
    {
        Assert.Null(await ChooseAsync(first, second, third));
        Assert.Equal(pinned, _pin.Id);
    }

    [Fact]
    public async Task A_tie_pins_nothing_and_names_the_setting()
    {
        var conflict = await ChooseAsync(9, 7, null);

        Assert.Contains("(0000000000000007, 0000000000000009)", conflict, StringComparison.Ordinal);
        Assert.Contains("paxi.client.cluster-id", conflict, StringComparison.Ordinal);
        Assert.True(_pin.IsOpen);
    }

    [Fact]
    public async Task A_majority_does_not_wait_for_a_silent_replica()
    {
        var silent = new TaskCompletionSource<ProbeAnswer>();

        await _pin.ChooseAsync(s_replicas[0], new PeerInfo(7, 1, IsClient: false),
            (replica, _) => replica.Port == 2 ? silent.Task : Task.FromResult(new ProbeAnswer(7, 1)));

        Assert.Equal(7UL, _pin.Id);
    }

    [Fact]
    public async Task A_pinned_id_never_changes()
    {
        await ChooseAsync(7, 7, 7);
        await ChooseAsync(9, 9, 9);

        Assert.Equal(7UL, _pin.Id);
    }

    [Fact]
    public async Task Nothing_is_pinned_until_the_replicas_with_the_same_addresses_have_an_id()
    {
        var bootstrapping = new ProbeAnswer(null, ClusterIds.HashOf(s_replicas));

        var error = await ChooseAsync(9, bootstrapping, bootstrapping);

        Assert.Contains("no cluster ID yet", error, StringComparison.Ordinal);
        Assert.True(_pin.IsOpen);
        Assert.Null(await ChooseAsync(9, bootstrapping, bootstrapping with { Cluster = 7 }));
        Assert.Equal(7UL, _pin.Id);
    }

    [Fact]
    public async Task A_majority_does_not_wait_for_a_replica_that_has_lost_its_journal()
    {
        Assert.Null(await ChooseAsync(7, new ProbeAnswer(null, ClusterIds.HashOf(s_replicas)), new ProbeAnswer(7, 1)));
        Assert.Equal(7UL, _pin.Id);
    }

    private Task<string?> ChooseAsync(ulong first, ulong? second, ulong? third) =>
        ChooseAsync(first, new ProbeAnswer(second, 1), new ProbeAnswer(third, 1));

    private Task<string?> ChooseAsync(ulong first, ProbeAnswer second, ProbeAnswer third) => _pin.ChooseAsync(
        s_replicas[0], new PeerInfo(first, 1, IsClient: false),
        (replica, _) => Task.FromResult(replica.Port == 2 ? second : third));
}
