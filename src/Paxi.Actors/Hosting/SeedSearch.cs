using System.Collections.Immutable;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Client.Members;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.Network;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Hosting;

/// <summary>Looks for running replicas among the seed nodes and the members of an application's Akka.Cluster.</summary>
/// <param name="seeds">The seed nodes other than this one.</param>
internal sealed class SeedSearch(ActorSystem system, ReplicaId self, ImmutableArray<Address> seeds, StartMarker marker)
{
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(system);
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(SeedSearch));
    private volatile string? _reported;

    /// <summary>The last line that was logged about the search; null if there is none.</summary>
    public string? Progress => _reported;

    /// <summary>For how many rounds Akka.Remote drops the messages to a node after a failed connection.</summary>
    private int GatedRounds => (int)Math.Ceiling(
        system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for") / BootstrapSearch.Round);

    /// <summary>Asks each seed node once.</summary>
    public Task<SeedAnswer[]> AskSeedsAsync(CancellationToken cancellation) =>
        Task.WhenAll(seeds.Select(seed => AskAsync(seed, cancellation)));

    /// <summary>Asks the seed nodes until one is in a cluster, or none is starting a replica.</summary>
    public async Task<SeedAnswer[]> WaitWhileStartingAsync(CancellationToken cancellation)
    {
        Address[] starting = [];
        while (true)
        {
            var answers = await AskSeedsAsync(cancellation).ConfigureAwait(false);

            // A node that is busy with its start may miss a question.
            var awaited = Array.FindAll(answers, answer =>
                answer.State == SeedState.Starting || (answer.MayHaveData && starting.Contains(answer.Node)));
            starting = Array.ConvertAll(awaited, static answer => answer.Node);
            marker.Await(starting);
            if (awaited.Length == 0 || SeedAnswer.Newest(answers) is not null)
            {
                return answers;
            }

            Inform($"Replica {self} waits for its seed nodes: {string.Join<SeedAnswer>("; ", awaited)}.");
            await Task.Delay(BootstrapSearch.Round, cancellation).ConfigureAwait(false);
        }
    }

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

            Warn($"Replica {self} at {_cluster.SelfAddress} waits for a cluster to join: "
                + $"{string.Join("; ", answers.Take(seeds.Length))}. The first seed node bootstraps the cluster. "
                + "If that node is to host no replica, let one replica list itself in PaxiOptions.Addresses.");
            await Task.Delay(BootstrapSearch.Round, cancellation).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="BootstrapSearch.RunAsync"/>
    public async Task<ClusterInfo?> FindExistingAsync(string directory, CancellationToken cancellation)
    {
        var search = new BootstrapSearch(self, directory, Inform, Warn)
        {
            // The application's other nodes may have failed to connect to this one just before it started.
            Rounds = BootstrapSearch.QuietRounds + GatedRounds,
            HowToSkip = $"let {self} list itself in PaxiOptions.Addresses",
        };
        var callers = new Callers(((ExtendedActorSystem)system).Provider);
        system.EventStream.Subscribe(callers, typeof(AllDeadLetters));
        try
        {
            return await search.RunAsync(AskOnceAsync, FindCaller, cancellation).ConfigureAwait(false);
        }
        finally
        {
            system.EventStream.Unsubscribe(callers);
        }

        string? FindCaller() => callers.Last is { } last ? $"replica {last.From}" : null;

        async Task<SeedAnswer[]> AskOnceAsync()
        {
            var answers = await AskAllAsync(cancellation).ConfigureAwait(false);
            marker.Await(answers.Where(static answer => answer.MayHaveData).Select(static answer => answer.Node));
            return answers;
        }
    }

    /// <summary>Dedicated seed nodes host no replica, so the other members are asked too.</summary>
    private Task<SeedAnswer[]> AskAllAsync(CancellationToken cancellation)
    {
        var members = _cluster.State.Members.Select(static member => member.Address).Except([_cluster.SelfAddress]);
        return Task.WhenAll(seeds.Union(members).Select(node => AskAsync(node, cancellation)));
    }

    public async Task<SeedAnswer> AskAsync(Address node, CancellationToken cancellation)
    {
        try
        {
            for (var round = 0; !await IsConnectedAsync(node, cancellation).ConfigureAwait(false); round++)
            {
                var port = await PortProbe.ConnectAsync(node).ConfigureAwait(false);
                if (port != SocketError.Success || round > GatedRounds)
                {
                    return Unreachable(node, port);
                }

                // The node listens, so Akka.Remote may have dropped the question because of an earlier failure.
                await Task.Delay(BootstrapSearch.Round, cancellation).ConfigureAwait(false);
            }

            return await AskReplicaAsync(node, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return Unreachable(node, await PortProbe.ConnectAsync(node).ConfigureAwait(false));
        }
    }

    private static SeedAnswer Unreachable(Address node, SocketError port) =>
        new(node, port == SocketError.ConnectionRefused ? SeedState.Down : SeedState.Silent);

    /// <summary>A missing actor and a failed connection look alike, so this asks an actor that always exists.</summary>
    private async Task<bool> IsConnectedAsync(Address node, CancellationToken cancellation) =>
        await system.ActorSelection($"{node}/user").Ask<object>(new Identify(null), s_askTimeout, cancellation)
            .ConfigureAwait(false) is ActorIdentity { Subject: not null };

    private async Task<SeedAnswer> AskReplicaAsync(Address node, CancellationToken cancellation)
    {
        var roster = await RosterLookup.FindAsync(system, node, s_askTimeout, cancellation).ConfigureAwait(false);
        if (roster is null)
        {
            var mustWait = await marker.MustWaitForAsync(system, node, s_askTimeout, cancellation)
                .ConfigureAwait(false);
            return new SeedAnswer(node, mustWait ? SeedState.Starting : SeedState.NoReplica);
        }

        var info = await RosterLookup.DescribeAsync(roster, s_askTimeout, cancellation).ConfigureAwait(false);
        return info?.Epoch is null ? new(node, SeedState.Starting) : new(node, SeedState.InCluster, info);
    }

    private void Inform(string line) => Report(LogLevel.InfoLevel, line);

    private void Warn(string line) => Report(LogLevel.WarningLevel, line);

    private void Report(LogLevel level, string line)
    {
        if (line != _reported)
        {
            _reported = line;
            _log.Log(level, null, line);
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
