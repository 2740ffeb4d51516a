using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Reads of changes that a replica holds. The watcher asks replica 1.3 first.</summary>
[Trait("Category", "medium")]
public sealed class HeldWatchTests
{
    private static readonly ReplicaId s_serving = ReplicaId.Parse("1.3");

    public static TheoryData<string> OneLog => ["paxos", "chain", "hpaxos", "sdpaxos", "raft", "blockchain"];

    [Theory]
    [MemberData(nameof(OneLog))]
    public void A_change_is_pushed_when_the_watchers_replica_executes_it(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var watcher = new Listener(store, KeyRange.Prefix("a/"));
        store.Advance(3.05);
        store.Client.Send(new Put("a/1", default), static _ => { });
        for (var step = 0; step < 10_000 && Status(store, "revision") < 2; step++)
        {
            store.Advance(0.001);
        }

        store.Advance(0.002);

        Assert.Equal(["a/1"], watcher.Keys);
        Assert.Equal([s_serving], watcher.Replicas);
        store.AssertSound();
    }

    [Fact]
    public void Changes_of_other_keys_do_not_end_the_wait_and_their_compaction_does_not_end_the_watch()
    {
        using var store = new StoreCluster("paxos");
        var watcher = new Listener(store, KeyRange.Of("a"), KeyRange.Prefix("b/"), KeyRange.Between("x1", "x3"));
        foreach (var key in new[] { "a1", "b", "b0", "x", "x3" })
        {
            store.Do<StoreResult>(new Compact(store.Do<PutResult>(new Put(key, default)).Revision));
        }

        Assert.Equal((0, 1), (watcher.Answers, Status(store, "watch_reads")));
        foreach (var key in new[] { "x2/z", "a", "b/" })
        {
            store.Do<PutResult>(new Put(key, default));
            store.Advance(0.06);
            Assert.Equal(key, watcher.Keys[^1]);
        }

        Assert.Equal(3, watcher.Answers);
    }

    [Fact]
    public void An_idle_watch_is_answered_without_any_peer_and_costs_nothing_when_it_has_gone()
    {
        using var store = new StoreCluster("paxos");
        var watcher = new Listener(store, KeyRange.All);
        Isolate(store, s_serving);
        store.Advance(1.1);
        Assert.Equal(2, watcher.Answers);

        watcher.IsStopped = true;
        Isolate(store, s_serving, isCut: false);
        store.Advance(15);
        Assert.Null(Status(store, "watch_reads"));
    }

    [Fact]
    public void The_next_read_of_a_channel_ends_the_wait_of_the_last()
    {
        using var store = new StoreCluster("paxos");
        var next = store.Do<PutResult>(new Put("k", default)).Revision + 1;
        store.Advance(1);
        var (client, ended) = (store.Cluster.AddClient([s_serving]), new List<int>());
        foreach (var (channel, number) in new[] { (1, 1), (2, 2), (1, 3) })
        {
            client.Send(WatchHold.Of(new ReadChanges([KeyRange.All], next), channel), _ => ended.Add(number));
            store.Advance(0.01);
        }

        Assert.Equal([1], ended);
    }

    [Fact]
    public void A_read_for_which_there_is_no_room_is_answered_at_once()
    {
        using var store = new StoreCluster("paxos");
        var next = store.Do<PutResult>(new Put("k", default)).Revision + 1;
        store.Advance(1);
        var read = new ReadChanges([.. Enumerable.Repeat(KeyRange.Of("k"), 1023)], next);
        var (client, done) = (store.Cluster.AddClient([s_serving]), 0);
        for (var channel = 0; channel < 260; channel++)
        {
            client.Send(WatchHold.Of(read, channel), reply => done += reply.Outcome == Outcome.Done ? 1 : 0);
        }

        store.Advance(0.2);
        Assert.InRange(done, 1, 30);
        Assert.Equal(260 - done, Status(store, "watch_reads"));
    }

    [Theory]
    [MemberData(nameof(OneLog))]
    public void A_replica_that_is_cut_off_sends_its_watchers_away(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var watcher = new Listener(store, KeyRange.All);
        Isolate(store, s_serving);
        store.Do<PutResult>(new Put("k", default));
        store.Advance(4);
        Assert.Equal(["k"], watcher.Keys);
    }

    [Fact]
    public void A_replica_that_reaches_a_majority_but_lags_sends_its_watchers_away()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Nodes = 5 });
        var watcher = new Listener(store, KeyRange.All);
        Assert.NotEqual(s_serving, store.First);
        store.Cluster.Network.Link(store.First, s_serving).IsCut = true;
        store.Do<PutResult>(new Put("k", default));
        store.Advance(4);
        Assert.Equal(["k"], watcher.Keys);
    }

    [Fact]
    public void A_replica_that_is_cut_off_sends_away_a_client_whose_reads_never_time_out()
    {
        using var store = new StoreCluster("paxos");
        var next = store.Do<PutResult>(new Put("old", default)).Revision + 1;
        store.Advance(1);
        Isolate(store, s_serving);
        store.Do<PutResult>(new Put("k", default));
        var (client, hasHeard) = (store.Cluster.AddClient(store.Cluster.Replicas.Reverse()), false);
        for (var read = 0; read < 20; read++)
        {
            client.Send(
                WatchHold.Of(new ReadChanges([KeyRange.All], next), channel: 1),
                reply => hasHeard |= reply.Store is ChangesResult { Changes.Count: 1 });
            store.Advance(0.2);
        }

        Assert.True(hasHeard);
    }

    [Fact]
    public void A_client_returns_to_its_own_replica_only_when_that_is_no_longer_stale()
    {
        using var store = new StoreCluster("paxos");
        var watcher = new Listener(store, own: 1, [KeyRange.All]);
        Isolate(store, s_serving);
        store.Advance(4);
        watcher.Replicas.Clear();
        store.Advance(20);
        Assert.NotEqual(s_serving, Assert.Single(watcher.Replicas));

        Isolate(store, s_serving, isCut: false);
        store.Advance(10);
        Assert.Contains(s_serving, watcher.Replicas);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_held_read_fails_at_once_if_the_only_address_is_stale_or_has_no_vote(bool hasVote)
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { SpareZones = 1 });
        store.Cluster.StartSpares();
        _ = new Listener(store, KeyRange.All);
        Isolate(store, s_serving);
        store.Advance(4);

        Reply? reply = null;
        store.Cluster.AddClient([hasVote ? s_serving : store.Cluster.Spares[0]])
            .Send(WatchHold.Of(new ReadChanges([KeyRange.All], 2), channel: 1), answer => reply = answer);
        store.Advance(0.05);

        Assert.Equal(Outcome.Failed, reply?.Outcome);
        Assert.StartsWith("no replica holds the watch", reply!.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_election_neither_ends_a_watch_nor_moves_it()
    {
        using var store = new StoreCluster("paxos");
        var watcher = new Listener(store, KeyRange.All);
        Assert.NotEqual(s_serving, store.First);
        Isolate(store, store.First);
        store.Do<PutResult>(new Put("k", default));
        store.Advance(5);
        Assert.Equal(["k"], watcher.Keys);
        Assert.Equal([s_serving], watcher.Replicas);
    }

    [Fact]
    public void A_bump_of_the_revision_ends_the_wait_with_a_reset()
    {
        using var store = new StoreCluster("paxos");
        var watcher = new Listener(store, KeyRange.Of("k"));
        store.Do<StoreResult>(new BumpRevision(1000));
        store.Advance(0.06);
        Assert.True(watcher.Failure?.Store is StoreRefusal { Fault: StoreFault.Compacted, IsReset: true });
    }

    private static void Isolate(StoreCluster store, ReplicaId replica, bool isCut = true)
    {
        foreach (var other in store.Cluster.Replicas.Where(other => other != replica))
        {
            store.Cluster.Network.Link(replica, other).IsCut = isCut;
            store.Cluster.Network.Link(other, replica).IsCut = isCut;
        }
    }

    private static long? Status(StoreCluster store, string name) => store.Cluster.StatusOf(s_serving)!.Roles
        .Single(static role => role.Role == "gateway").Values
        .Where(pair => pair.Key == name)
        .Select(static pair => (long?)long.Parse(pair.Value, CultureInfo.InvariantCulture))
        .SingleOrDefault();

    /// <summary>Sends the next held read as soon as the last one is answered.</summary>
    private sealed class Listener
    {
        private readonly SimulatedClient _client;

        public Listener(StoreCluster store, params KeyRange[] ranges)
            : this(store, own: null, ranges)
        {
        }

        public Listener(StoreCluster store, int? own, KeyRange[] ranges)
        {
            var revision = store.Do<ScanResult>(new Scan(KeyRange.All)).Revision;
            store.Advance(1);
            _client = store.Cluster.AddClient(
                store.Cluster.Replicas.OrderBy(static id => id != s_serving), settings => settings with { Own = own });
            Read(new ReadChanges(ranges, revision + 1));
            store.Advance(0.01);
        }

        public List<string> Keys { get; } = [];

        public HashSet<ReplicaId?> Replicas { get; } = [];

        public int Answers { get; private set; }

        public Reply? Failure { get; private set; }

        public bool IsStopped { get; set; }

        private void Read(ReadChanges read) => _client.Send(WatchHold.Of(read, channel: 1), reply =>
        {
            if (reply.Store is not ChangesResult page || IsStopped)
            {
                Failure = reply;
                return;
            }

            Answers++;
            Replicas.Add(reply.Leader);
            Keys.AddRange(page.Changes.Select(static change => change.Key));
            Read(read with { FromRevision = page.NextRevision });
        });
    }
}
