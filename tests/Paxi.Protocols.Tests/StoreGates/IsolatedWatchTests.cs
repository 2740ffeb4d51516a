using System.Collections.Concurrent;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Zone 1 has one replica, which alone votes on b/. The keys of a/ need another zone.</summary>
public sealed class IsolatedWatchTests : IDisposable
{
    private readonly StoreCluster _store = new("wpaxos", new ClusterOptions
    {
        Zones = 3,
        Nodes = 1,
        Settings = "grid.fz = 1, placement = [{ prefix = b/, zones = [1], fz = 0 }]",
    });

    public IsolatedWatchTests() => _store.Do<PutResult>(new Put("b/old", default));

    public void Dispose() => _store.Dispose();

    [Fact]
    public void A_replica_that_is_cut_off_serves_only_the_watches_of_its_own_prefix()
    {
        var (own, other) = (Listen("b/"), Listen("a/"));
        _store.SetCut(static replica => replica == ReplicaId.Parse("1.1"), true);
        _store.Advance(5);
        var late = Listen("b/");
        Write("b/k");
        _store.Advance(1);

        Assert.Equal(["b/k 2 v"], own.Heard);
        Assert.Equal(["b/k 2 v"], late.Heard);
        Assert.Null(own.Failure);
        Assert.NotNull(other.Failure);

        KeyListener Listen(string prefix) => new(_store, KeyRange.Prefix(prefix), replicas: ["1.1"]);
    }

    [Theory]
    [InlineData("grid.fz = 1")]
    [InlineData("grid.fz = 0, placement = [{ prefix = a/, zones = [1, 2], fz = 1 }]")]
    public void A_quorum_that_is_no_majority_of_the_replicas_keeps_its_watchers(string settings)
    {
        using var store = new StoreCluster("wpaxos", new() { Zones = 3, ZoneSizes = [1, 1, 2], Settings = settings });
        store.Do<PutResult>(new Put("a/old", default));
        var listener = new KeyListener(store, KeyRange.Prefix("a/"), replicas: ["1.1"]);
        store.SetCut(static replica => replica.Zone == 3, true);
        store.Advance(6);
        store.Do<PutResult>(new Put("a/k", "v"));
        store.Advance(1);

        Assert.Equal(["a/k 2 v"], listener.Heard);
    }

    /// <summary>The client knows all replicas. Half of its watches of a/ begin before the partition.</summary>
    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(100, true)]
    [InlineData(100, false)]
    [Trait("Category", "processes")]
    public void Watches_of_other_keys_do_not_delay_those_of_the_own_prefix(int half, bool isClientCutOff)
    {
        using var client = new WatchingClient(_store);
        List<ConcurrentQueue<string>> own = [client.Begin("b/")];
        var others = Enumerable.Range(0, half).Select(_ => client.Begin("a/")).ToList();
        client.RunUntil(() => own.Concat(others).All(static heard => heard.Contains("ready")));
        string[] inside = isClientCutOff ? ["1.1", client.Name] : ["1.1"];
        _store.Cluster.Network.CutOneWay(inside, ["2.1", "3.1"]);
        _store.Cluster.Network.CutOneWay(["2.1", "3.1"], inside);
        client.RunFor(seconds: 5);
        others.AddRange(Enumerable.Range(0, half).Select(_ => client.Begin("a/")));
        client.RunFor(seconds: 1);

        own.Add(client.Begin("b/"));
        client.RunUntil(() => own[1].Contains("ready"));
        Write("b/k");
        client.RunUntil(() => own.TrueForAll(static heard => heard.Contains("b/k")));
        Assert.All(own, static heard => Assert.Equal("ready b/k", string.Join(' ', heard)));
        Assert.InRange(client.LongestOwnRead, 0, 2 * WatchHold.MaxDuration.TotalSeconds);

        // The other watches continue as soon as the client reaches a replica that serves them.
        if (isClientCutOff)
        {
            _store.Cluster.Network.Heal();
        }

        client.RunUntil(() => others.TrueForAll(static heard => heard.Contains("ready")));
        var writer = _store.Cluster.AddClient([ReplicaId.Parse("2.1")], zone: 2);
        Assert.Equal(Outcome.Done, writer.Execute(new Set("a/k", "v"u8.ToArray())).Outcome);
        client.RunUntil(() => others.TrueForAll(static heard => heard.Contains("a/k")));
    }

    private void Write(string key) =>
        Assert.Equal(Outcome.Done, _store.Client.Execute(new Set(key, "v"u8.ToArray())).Outcome);

    /// <summary>Real watches on a simulated client. They run on the thread pool, so a queue connects both.</summary>
    private sealed class WatchingClient : IDisposable
    {
        private readonly ConcurrentQueue<(Command Command, TaskCompletionSource<Reply> Reply)> _unsent = new();

        // A BlockingCollection yields the processor many times before it waits, which is slow on a busy machine.
        private readonly AutoResetEvent _queued = new(initialState: false);
        private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(60));
        private readonly StoreCluster _store;
        private readonly SimulatedClient _client;
        private readonly StoreClient _watches;

        public WatchingClient(StoreCluster store)
        {
            (_store, _client) = (store, store.Cluster.AddClient());
            _watches = new StoreClient(SendAsync, TimeProvider.System);
        }

        public string Name => _client.Name;

        /// <summary>The longest time that a read of only b/ has taken, in virtual seconds.</summary>
        public double LongestOwnRead { get; private set; }

        /// <returns>The events so far.</returns>
        public ConcurrentQueue<string> Begin(string prefix)
        {
            var heard = new ConcurrentQueue<string>();
            _ = Task.Run(async () =>
            {
                await foreach (var batch in _watches.Watches.BatchesAsync(KeyRange.Prefix(prefix), new(), default))
                {
                    heard.Enqueue(batch.HasGap ? "gap" : batch.Changes is [var change, ..] ? change.Key : "ready");
                }
            });
            return heard;
        }

        public void RunFor(double seconds)
        {
            var end = _store.Now + seconds;
            RunUntil(() => _store.Now >= end);
        }

        public void RunUntil(Func<bool> isDone)
        {
            while (!isDone())
            {
                _timeout.Token.ThrowIfCancellationRequested();
                if (_unsent.TryDequeue(out var next))
                {
                    Forward(next.Command, next.Reply);
                }
                else if (!_queued.WaitOne(millisecondsTimeout: 1))
                {
                    _store.Advance(0.01);
                }
            }
        }

        public void Dispose()
        {
            _watches.Close();
            _timeout.Dispose();
            _queued.Dispose();
        }

        private Task<Reply> SendAsync(Command command, CancellationToken cancellation)
        {
            var reply = new TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously);
            cancellation.ThrowIfCancellationRequested();
            _unsent.Enqueue((command, reply));
            _queued.Set();
            return reply.Task;
        }

        private void Forward(Command command, TaskCompletionSource<Reply> reply)
        {
            var (own, sentAt) = (KeyRange.Prefix("b/"), _store.Now);
            var isOwn = command is ReadChanges { Ranges: [_, var range] } && range == own;
            _client.SendOutsideHistory(command, answer =>
            {
                LongestOwnRead = Math.Max(LongestOwnRead, isOwn ? _store.Now - sentAt : 0);
                reply.SetResult(answer);
            });
        }
    }
}
