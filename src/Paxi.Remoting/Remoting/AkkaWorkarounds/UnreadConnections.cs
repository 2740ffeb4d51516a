using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Recovers from the fault that <see cref="ReadHandoffs"/> describes, in a system that uses Akka's own transport. That
/// transport does not expose its connections. So whenever an inbound connection from a replica begins or ends, this
/// class checks that the replica's answers still arrive, and otherwise makes Akka reconnect. Thread-safe.
/// </summary>
internal sealed class UnreadConnections(ExtendedActorSystem system) : IExtension
{
    /// <summary>The last probe is sent after the peer's retry gate, which lasts 5 s by default, has opened.</summary>
    private static readonly int[] s_probeTimeoutSeconds = [2, 4, 6];

    /// <summary>The number of the latest check of each replica. A new check replaces the running one.</summary>
    private readonly ConcurrentDictionary<Address, long> _checks = new();

    /// <summary>Checks the connections with a peer from now until the system terminates.</summary>
    public static void Watch(ActorSystem system, Address peer)
    {
        var connections = system.WithExtension<UnreadConnections, Provider>();
        if (connections._checks.TryAdd(peer, 0))
        {
            // The application may have connected before, for example to join its Akka.Cluster.
            connections.BeginCheck(peer);
        }
    }

    private void BeginCheck(Address peer)
    {
        if (_checks.ContainsKey(peer) && WritersTo(peer) is [_, ..] writers)
        {
            _ = CheckAsync(peer, writers, _checks.AddOrUpdate(peer, 1, static (_, last) => last + 1));
        }
    }

    private async Task CheckAsync(Address peer, IActorRef[] writers, long check)
    {
        // The short probes tolerate lost messages, and this one tolerates a slow link.
        var longProbe = IsSilentAsync(peer, TimeSpan.FromSeconds(s_probeTimeoutSeconds.Sum()));
        foreach (var seconds in s_probeTimeoutSeconds)
        {
            if (!await IsSilentAsync(peer, TimeSpan.FromSeconds(seconds)).ConfigureAwait(false)
                || _checks[peer] != check || !WritersTo(peer).Intersect(writers).Any())
            {
                return;
            }
        }

        if (!await longProbe.ConfigureAwait(false))
        {
            return;
        }

        Logging.GetLogger(system, this)
            .Warning("Reconnecting to {0}, because it has not answered since its connection changed.", peer);

        // A writer's parent keeps the unacknowledged system messages, and dials again for the next message.
        Array.ForEach(writers, system.Stop);
    }

    private async Task<bool> IsSilentAsync(Address peer, TimeSpan timeout)
    {
        try
        {
            // Akka answers even if no actor has this path. Unlike a selection, a reference works in untrusted mode.
            await system.Provider.ResolveActorRef($"{peer}/user/{EmbeddedActors.Name}/{ActorNames.Links}")
                .Ask<ActorIdentity>(new Identify(null), timeout).ConfigureAwait(false);
            return false;
        }
        catch (Exception fault) when (fault is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            // The other exceptions mean that this system is terminating.
            return fault is AskTimeoutException;
        }
    }

    /// <summary>The actor that owns the connection on which Akka writes, and any that is still stopping.</summary>
    private IActorRef[] WritersTo(Address peer)
    {
        var prefix = $"reliableEndpointWriter-{Uri.EscapeDataString(peer.ToString())}-";
        var endpoints = ChildrenOf(system.SystemGuardian.GetChild(["endpointManager"]))
            .Where(endpoint => endpoint.Path.Name.StartsWith(prefix, StringComparison.Ordinal));
        return [.. endpoints.SelectMany(ChildrenOf)];

        static IEnumerable<IActorRef> ChildrenOf(IActorRef actor) => (actor as ActorRefWithCell)?.Children ?? [];
    }

    private sealed class Subscriber(UnreadConnections owner, IActorRefProvider provider) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "paxi-unread-connections";

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is AssociationEvent { IsInbound: true } change)
            {
                owner.BeginCheck(change.RemoteAddress);
            }
        }
    }

    private sealed class Provider : ExtensionIdProvider<UnreadConnections>
    {
        public override UnreadConnections CreateExtension(ExtendedActorSystem system)
        {
            var connections = new UnreadConnections(system);
            system.EventStream.Subscribe(new Subscriber(connections, system.Provider), typeof(AssociationEvent));
            return connections;
        }
    }
}
