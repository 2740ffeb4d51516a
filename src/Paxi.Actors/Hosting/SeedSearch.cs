using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Actors.Configuration;
using Paxi.Client.Members;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.Network;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Hosting;

/// <summary>Looks for running replicas among the seed nodes and the members of an application's Akka.Cluster.</summary>
/// <param name="seeds">The seed nodes other than this one.</param>
internal sealed class SeedSearch(ActorSystem system, ReplicaId self, ImmutableArray<Address> seeds)
{
    /// <summary>Replicas probe a silent voter every second, so they are heard within this many rounds.</summary>
    public const int QuietRounds = 8;

    public static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(system);
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(SeedSearch));
    private string? _reported;

    /// <summary>Asks each seed node once.</summary>
    public Task<SeedAnswer[]> AskSeedsAsync(CancellationToken cancellation) =>
        Task.WhenAll(seeds.Select(seed => AskAsync(seed, cancellation)));

    /// <summary>Waits until a replica of a cluster answers.</summary>
    public async Task<ClusterInfo> WaitAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var answers = await AskAllAsync(cancellation).ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is { } cluster)
            {
                return cluster;
            }

            Report($"Replica {self} at {_cluster.SelfAddress} waits for a cluster to join: "
                + $"{string.Join("; ", answers.Take(seeds.Length))}. The first seed node bootstraps the cluster. "
                + "If that node is to host no replica, let one replica list itself in PaxiOptions.Addresses.");
            await Task.Delay(Round, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns null once the first seed node may bootstrap a cluster. While that is unknown, waits.</summary>
    /// <exception cref="ConfigurationException">A replica that is no seed node takes this one for a member.</exception>
    public async Task<ClusterInfo?> FindExistingAsync(CancellationToken cancellation)
    {
        // After a failed connection, the application's other nodes do not try again for this long.
        var gate = system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for");
        var rounds = QuietRounds + (int)(gate / Round);
        var callers = new Callers(((ExtendedActorSystem)system).Provider);
        system.EventStream.Subscribe(callers, typeof(AllDeadLetters));
        try
        {
            for (var quiet = 0; quiet < rounds; await Task.Delay(Round, cancellation).ConfigureAwait(false))
            {
                var answers = await AskAllAsync(cancellation).ConfigureAwait(false);
                if (SeedAnswer.Newest(answers) is { } cluster)
                {
                    return cluster;
                }

                var doubts = Array.FindAll(answers, static answer => answer.MayHaveData);
                if (doubts.Length == 0 && callers.Last is { } caller)
                {
                    throw LostData(caller.From);
                }

                quiet = doubts.Length == 0 ? quiet + 1 : 0;
                if (doubts.Length > 0)
                {
                    Report($"Replica {self} waits, because another node may have the cluster's data: "
                        + $"{string.Join<SeedAnswer>("; ", doubts)}. Start that node. If the cluster is new, you can "
                        + "also let this replica list itself in PaxiOptions.Addresses.");
                }
            }
        }
        finally
        {
            system.EventStream.Unsubscribe(callers);
        }

        return null;
    }

    private ConfigurationException LostData(ReplicaId caller) => new(
        $"{self} has no data, but replica {caller} takes it for a member of a running cluster. Check that its volume "
        + $"is mounted. To join that cluster again, add the address of {caller} to {NodeFile.SeedsKey}. To bootstrap "
        + $"a separate one, let {self} list itself in PaxiOptions.Addresses");

    /// <summary>Dedicated seed nodes host no replica, so the other members are asked too.</summary>
    private Task<SeedAnswer[]> AskAllAsync(CancellationToken cancellation)
    {
        var members = _cluster.State.Members.Select(static member => member.Address).Except([_cluster.SelfAddress]);
        return Task.WhenAll(seeds.Union(members).Select(node => AskAsync(node, cancellation)));
    }

    private async Task<SeedAnswer> AskAsync(Address node, CancellationToken cancellation)
    {
        try
        {
            // A missing actor and a failed connection look alike, so an actor that always exists is asked first.
            var guardian = await system.ActorSelection($"{node}/user")
                .Ask<object>(new Identify(null), s_askTimeout, cancellation).ConfigureAwait(false);
            if (guardian is ActorIdentity { Subject: not null })
            {
                return await AskReplicaAsync(node, cancellation).ConfigureAwait(false);
            }
        }
        catch (AskTimeoutException)
        {
            // The port shows whether the node is down.
        }

        var isDown = await PortProbe.IsRefusedAsync(node).ConfigureAwait(false);
        return new SeedAnswer(node, isDown ? SeedState.Down : SeedState.Silent);
    }

    private async Task<SeedAnswer> AskReplicaAsync(Address node, CancellationToken cancellation)
    {
        var roster = await RosterLookup.FindAsync(system, node, s_askTimeout, cancellation).ConfigureAwait(false);
        if (roster is null)
        {
            return new SeedAnswer(node, SeedState.NoReplica);
        }

        var info = await RosterLookup.DescribeAsync(roster, s_askTimeout, cancellation).ConfigureAwait(false);
        return info?.Epoch is null ? new(node, SeedState.Starting) : new(node, SeedState.InCluster, info);
    }

    private void Report(string line)
    {
        if (line != _reported)
        {
            _log.Warning("{0}", _reported = line);
        }
    }

    /// <summary>Receives the messages that replicas send to this one before it has started.</summary>
    private sealed class Callers(IActorRefProvider provider) : MinimalActorRef
    {
        private volatile Envelope? _last;

        public Envelope? Last => _last;

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "paxi-callers";

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is AllDeadLetters { Message: Envelope envelope })
            {
                _last = envelope;
            }
        }
    }
}
