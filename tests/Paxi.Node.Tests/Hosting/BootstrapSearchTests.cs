using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Remoting.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>The search of the empty replica 1.1, with scripted answers. Each zone has one node.</summary>
public sealed class BootstrapSearchTests
{
    private const int MaxRounds = 4 * BootstrapSearch.RememberedRounds;

    private readonly Network _network = new();
    private readonly List<string> _log = [];
    private readonly RefusalRecord _record = new(path: null);

    [Fact]
    public async Task Seed_nodes_that_agree_are_the_initial_voters()
    {
        _network.Answers = static _ => [Empty(3, 1, 2, 3), Empty(2, 1, 2, 3)];
        _network.Caller = IdOf(2);

        var found = await TogetherAsync();

        Assert.Equal([At(1), At(2), At(3)], found.Replicas.Select(static replica => replica.Remote));
        Assert.Equal<ReplicaId>(IdsOf(1, 2, 3), ClusterInfo.Parse(_network.Published!.ToJson())!.InitialVoters!.Value);
    }

    [Theory]
    [InlineData(nameof(SeedState.Down), "needs every seed node")]
    [InlineData(nameof(SeedState.Silent), "needs every seed node")]
    [InlineData(nameof(SeedState.Listening), "needs every seed node")]
    [InlineData(nameof(SeedState.NoReplica), "list the IDs")]
    [InlineData(nameof(SeedState.Starting), "may have the cluster's data")]
    public Task An_empty_majority_waits_for_the_last_seed_node(string state, string reason) =>
        AssertWaitsAsync(reason, Empty(2, 1, 2, 3), new SeedAnswer(At(3), Enum.Parse<SeedState>(state)));

    [Fact]
    public Task Different_lists_of_seed_nodes_bootstrap_nothing() =>
        AssertWaitsAsync("a cluster of 3.1, 4.1, 5.1", Empty(2, 1, 2, 3), Empty(3, 3, 4, 5));

    [Fact]
    public Task A_seed_node_that_reaches_only_some_others_holds_up_all() =>
        AssertWaitsAsync("has not found all", Empty(2, 1, 2, 3), Empty(3));

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task Two_names_of_one_node_do_not_count_as_two_seed_nodes(int zone) =>
        AssertWaitsAsync("lead to the same node", Empty(2, 1, 2), Empty(zone, 1, 2) with { Node = At(3) });

    [Fact]
    public Task Two_seed_nodes_need_different_IDs() => AssertWaitsAsync(
        "the same ID 2.1", Empty(2, 1, 2),
        SeedAnswer.Of(At(3), Empty(2, 1, 2).Cluster! with { Replicas = [new(IdOf(2), At(3), null)] }));

    [Fact]
    public Task One_seed_node_is_too_few() => AssertWaitsAsync("only one node", Empty(2, 1, 2) with { IsSeed = false });

    [Fact]
    public async Task A_node_that_is_no_seed_waits_for_the_cluster()
    {
        _network.Answers = static round => [Empty(2, 2, 3), round < MaxRounds ? Empty(3, 2, 3) : InCluster(3)];

        Assert.NotNull((await Search().TogetherAsync([], ownEntries: [], default)).Epoch);
    }

    [Fact]
    public async Task A_seed_node_recognizes_itself_by_its_answer()
    {
        _network.Answers = static _ => [Empty(1) with { Node = At(9) }, Empty(2, 1, 2)];

        Assert.Equal(2, (await Search().TogetherAsync([], ownEntries: [], default)).InitialVoters?.Length);
    }

    [Fact]
    public async Task Listed_voters_need_not_be_seed_nodes_but_must_all_be_present()
    {
        SeedAnswer[] early = [new(At(9), SeedState.NoReplica), Member(2), Member(4)];
        _network.Answers = round => round < 100 ? early : [.. early, Member(3)];

        var found = await Search().TogetherAsync(IdsOf(3, 2, 1), ownEntries: [], default);

        Assert.Equal<ReplicaId>(IdsOf(1, 2, 3), found.InitialVoters!.Value);
        Assert.True(_network.Round >= 100);

        static SeedAnswer Member(int zone) => Empty(zone, 1, 2, 3) with { IsSeed = false };
    }

    [Theory]
    [InlineData(nameof(SeedState.Listening))]
    [InlineData(nameof(SeedState.Silent))]
    public async Task Listed_voters_wait_for_another_seed_node_that_may_have_data(string state)
    {
        _network.Answers = round =>
            [Empty(2, 1, 2), round < MaxRounds ? new(At(3), Enum.Parse<SeedState>(state)) : InCluster(3)];

        Assert.NotNull((await Search().TogetherAsync(IdsOf(1, 2), [At(1)], default)).Epoch);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_node_that_a_member_has_called_never_bootstraps(bool isTogether, bool isRequested)
    {
        _network.Answers = _ => isTogether ? [Empty(2, 1, 2)] : [];
        _network.Caller = IdOf(4);
        await Assert.ThrowsAsync<ConfigurationException>(StartAsync);

        _network.Caller = null;

        await Assert.ThrowsAsync<ConfigurationException>(StartAsync);

        Task StartAsync() => isTogether
            ? Search(isRequested).TogetherAsync([], [At(1)], default)
            : Search(isRequested).AloneAsync(default);
    }

    [Fact]
    public async Task A_seed_node_agrees_only_after_it_has_listened()
    {
        _network.Answers = round =>
        {
            Assert.True(round > BootstrapSearch.QuietRounds || _network.Published?.InitialVoters is null or []);
            return [Empty(2, 1, 2)];
        };

        Assert.Equal(2, (await TogetherAsync()).InitialVoters?.Length);
    }

    [Fact]
    public async Task A_requested_bootstrap_waits_for_a_seed_node_that_opens_its_journal()
    {
        _network.Answers = static round => [round < MaxRounds ? new(At(2), SeedState.Listening) : InCluster(2)];

        Assert.NotNull((await Search(isRequested: true).AloneAsync(default)).Epoch);
    }

    [Fact]
    public async Task A_seed_node_that_is_called_withdraws_its_agreement()
    {
        _network.Answers = round =>
        {
            var hasAgreed = round > BootstrapSearch.QuietRounds + 1;
            _network.Caller = hasAgreed ? IdOf(4) : null;
            return [hasAgreed ? new(At(2), SeedState.Silent) : Empty(2, 1, 2)];
        };

        await Assert.ThrowsAsync<TimeoutException>(TogetherAsync);

        Assert.Empty(_network.Published!.InitialVoters!.Value);
        Assert.Contains("a member of a running cluster", _log[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lone_seed_node_recommends_the_option_only_if_nobody_calls(bool isCalled)
    {
        _network.Answers = static _ => [new(At(2), SeedState.Silent)];
        _network.Caller = isCalled ? IdOf(4) : null;

        await Assert.ThrowsAsync<TimeoutException>(() => Search().AloneAsync(default));

        Assert.Equal(!isCalled, _log.Exists(static line => line.Contains("--bootstrap on", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_lone_seed_node_starts_and_names_the_safer_setting()
    {
        _network.Answers = static _ => [new(At(2), SeedState.Down)];

        Assert.Equal(1, (await Search().AloneAsync(default)).InitialVoters?.Length);
        Assert.Contains("initial-voters = seed-nodes", _log[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lone_seed_node_waits_for_a_member_that_closes_its_port_while_it_starts()
    {
        _network.Answers = static round => round switch
        {
            3 => [new(At(2), SeedState.Listening)],
            < BootstrapSearch.RememberedRounds => [new(At(2), SeedState.Down)],
            _ => [InCluster(2)],
        };

        Assert.NotNull((await Search().AloneAsync(default)).Epoch);
    }

    [Fact]
    public async Task A_requested_bootstrap_still_waits_for_a_starting_replica()
    {
        _network.Answers = static round => [round < MaxRounds ? SeedAnswer.Of(At(2), Describe(2)) : InCluster(2)];

        Assert.NotNull((await Search(isRequested: true).AloneAsync(default)).Epoch);
    }

    private static ReplicaId IdOf(int zone) => new((ushort)zone, 1);

    private static ImmutableArray<ReplicaId> IdsOf(params int[] zones) => [.. zones.Select(IdOf)];

    private static Address At(int zone) => new("akka.tcp", "paxi", $"n{zone}", 1);

    private static ClusterInfo Describe(int zone) => new(
        IdOf(zone), IdOf(zone), 0, null, [new(IdOf(zone), At(zone), null)],
        ImmutableSortedDictionary<string, string>.Empty);

    private static SeedAnswer Empty(int zone, params int[] voters) =>
        SeedAnswer.Of(At(zone), Describe(zone) with { InitialVoters = IdsOf(voters) });

    private static SeedAnswer InCluster(int zone) =>
        SeedAnswer.Of(At(zone), Describe(zone) with { Deployment = 7, Epoch = new Epoch(1, IdsOf(zone)) });

    private BootstrapSearch Search(bool isRequested = false) => new(
        Describe(1), _network, _record, StartTerms.OfFile, new StartLog(_log.Add, _log.Add))
    {
        Pause = TimeSpan.Zero,
        IsRequested = isRequested,
    };

    private Task<ClusterInfo> TogetherAsync() => Search().TogetherAsync([], [At(1)], default);

    private async Task AssertWaitsAsync(string reason, params SeedAnswer[] answers)
    {
        _network.Answers = _ => answers;
        await Assert.ThrowsAsync<TimeoutException>(() => Search(isRequested: true).TogetherAsync([], [At(1)], default));
        Assert.Contains(reason, _log[^1], StringComparison.Ordinal);
    }

    private sealed class Network : ISeedNetwork
    {
        public Func<int, SeedAnswer[]> Answers { get; set; } = static _ => [];

        public ReplicaId? Caller { get; set; }

        public ClusterInfo? Published { get; private set; }

        public int Round { get; private set; }

        public Task<SeedAnswer[]> AskAsync(CancellationToken cancellation) =>
            ++Round <= MaxRounds ? Task.FromResult(Answers(Round)) : throw new TimeoutException();

        public void Publish(ClusterInfo? own) => Published = own;

        public string? FindCaller(IReadOnlyCollection<ReplicaAddress> expected) =>
            expected.Any(replica => replica.Id == Caller) ? null : Caller?.ToString();
    }
}
