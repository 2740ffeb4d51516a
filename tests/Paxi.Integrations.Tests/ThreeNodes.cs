using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using Paxi.Coordination;

namespace Paxi.Integrations.Tests;

/// <summary>
/// An Akka.Cluster of three actor systems over loopback TCP. Node 0 is the oldest, and begins with the singleton and the one shard.
/// </summary>
internal sealed class ThreeNodes : IAsyncDisposable
{
    private readonly ActorSystem[] _systems;
    private readonly IActorRef[] _regions = new IActorRef[3];

    /// <param name="lines">From each node to the store; null where <paramref name="hocon"/> has a section <c>client</c>.</param>
    private ThreeNodes(string hocon, Line[]? lines) => _systems = [.. Enumerable.Range(0, 3).Select(node =>
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(Configuration(hocon)));
        return ActorSystem.Create("shop", lines is null ? setup : setup.And(new PaxiLeaseSetup(lines[node])));
    })];

    public Lives Singleton { get; } = new();

    public Lives Entity { get; } = new();

    public static async Task<ThreeNodes> StartAsync(string hocon, Line[]? lines = null)
    {
        var nodes = await Task.Run(() => new ThreeNodes(hocon, lines));
        try
        {
            nodes.Join(0);
            await nodes.RunsOnAsync(0);
            nodes.Join(1);
            nodes.Join(2);
            await nodes.FormAsync(0, 1, 2);
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    public string OwnerName(int node) => ClusterOf(node).SelfAddress.HostPort();

    public bool HasTerminated(int node) => _systems[node].WhenTerminated.IsCompleted;

    public void Down(int node, int by) => ClusterOf(by).Down(ClusterOf(node).SelfAddress);

    public void Poke(int node) => _regions[node].Tell("hello", ActorRefs.NoSender);

    /// <summary>Nothing passes between that node and the others any more, and no connection is closed.</summary>
    public Task IsolateAsync(int node) => Task.WhenAll(Enumerable.Range(0, 3).Where(other => other != node)
        .SelectMany(other => new[] { BlackholeAsync(node, other), BlackholeAsync(other, node) }));

    /// <summary>Until each of them has just these as members, all up.</summary>
    public Task FormAsync(params int[] side) => Eventually.TrueAsync(() => side.All(node =>
        ClusterOf(node).State.Members is var members && members.All(member => member.Status == MemberStatus.Up)
        && members.Select(member => member.Address).ToHashSet().SetEquals(side.Select(other => ClusterOf(other).SelfAddress))));

    /// <summary>Until the singleton and the entity are alive on that side.</summary>
    public Task RunsOnAsync(params int[] side) => Eventually.TrueAsync(() =>
    {
        Poke(side[0]);
        return Singleton.Nodes.Any(side.Contains) && Entity.Nodes.Any(side.Contains);
    });

    public async ValueTask DisposeAsync() => await Task.WhenAll(_systems.Select(system => system.Terminate()));

    private static Config Configuration(string hocon) => ConfigurationFactory.ParseString(hocon).WithFallback("""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          coordinated-shutdown { run-by-actor-system-terminate = off, run-by-clr-shutdown-hook = off }
          remote {
            dot-netty.tcp { hostname = "127.0.0.1", port = 0, applied-adapters = [trttl], batching.enabled = off }
            flush-wait-on-shutdown = 100ms
          }
          cluster {
            periodic-tasks-initial-delay = 50ms
            gossip-interval = 200ms
            leader-actions-interval = 200ms
            unreachable-nodes-reaper-interval = 200ms
            # An isolated node must notice the loss of both peers within stable-after. Otherwise it counts itself in a
            # majority. The default detector adapts to the jitter of each peer, so its two verdicts can be far apart.
            failure-detector {
              implementation-class = "Akka.Remote.DeadlineFailureDetector, Akka.Remote"
              heartbeat-interval = 300ms
              acceptable-heartbeat-pause = 4s
            }
            down-removal-margin = 1s
            split-brain-resolver {
              active-strategy = lease-majority
              stable-after = 4s
              down-all-when-unstable = off
              lease-majority { lease-implementation = paxi-lease, acquire-lease-delay-for-minority = 3s }
            }
            singleton { lease-retry-interval = 300ms, hand-over-retry-interval = 300ms }
            sharding {
              use-lease = paxi-lease
              lease-retry-interval = 300ms
              retry-interval = 300ms
              waiting-for-state-timeout = 500ms
            }
          }
        }
        paxi-lease {
          lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination"
          heartbeat-timeout = 5s
          heartbeat-interval = 300ms
          lease-operation-timeout = 20s
        }
        """).WithFallback(ClusterSharding.DefaultConfig()).WithFallback(ClusterSingleton.DefaultConfig());

    private Cluster ClusterOf(int node) => Cluster.Get(_systems[node]);

    private void Join(int node)
    {
        var (system, singleton, entity) = (_systems[node], Singleton, Entity);
        ClusterOf(node).Join(ClusterOf(0).SelfAddress);

        // Not for the coordinator of the shards, or its lease would hide whether the shard's own does its work.
        var settings = ClusterSingletonManagerSettings.Create(system)
            .WithLeaseSettings(new("paxi-lease", TimeSpan.FromMilliseconds(300)));
        system.ActorOf(ClusterSingletonManager.Props(Props.Create(() => new Living(singleton, node)), PoisonPill.Instance, settings), "one");
        _regions[node] = ClusterSharding.Get(system).Start(
            "cart", Props.Create(() => new Living(entity, node)),
            ClusterShardingSettings.Create(system), HashCodeMessageExtractor.Create(1, _ => "7"));
    }

    private async Task BlackholeAsync(int from, int to)
    {
        var transport = ((RemoteActorRefProvider)((ExtendedActorSystem)_systems[from]).Provider).Transport;
        var command = new SetThrottle(ClusterOf(to).SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance);
        Xunit.Assert.True(await transport.ManagementCommand(command));
    }

    /// <summary>Where the instances of one actor are alive, and the most that ever were.</summary>
    internal sealed class Lives
    {
        private readonly ConcurrentDictionary<object, int> _alive = new();

        public int Most { get; private set; }

        public ICollection<int> Nodes => _alive.Values;

        public void Begin(object instance, int node)
        {
            lock (_alive)
            {
                _alive[instance] = node;
                Most = Math.Max(Most, _alive.Count);
            }
        }

        public void End(object instance) => _alive.TryRemove(instance, out _);
    }

    private sealed class Living(Lives lives, int node) : ReceiveActor
    {
        protected override void PreStart() => lives.Begin(this, node);

        protected override void PostStop() => lives.End(this);
    }
}
