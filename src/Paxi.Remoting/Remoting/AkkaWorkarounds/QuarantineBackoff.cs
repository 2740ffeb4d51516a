using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Limits the connection attempts to a replica that Akka.Cluster has downed. Akka.Remote waits for
/// <c>retry-gate-closed-for</c> after a failed attempt, but not if the address is quarantined: then it dials and logs
/// for every message. This class applies the same delay there, until either side connects. Thread-safe.
/// </summary>
internal sealed class QuarantineBackoff(ExtendedActorSystem system) : MinimalActorRef, IExtension
{
    private readonly TimeSpan _delay =
        system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for", TimeSpan.Zero);

    private readonly ConcurrentDictionary<Address, Gate> _gates = new();

    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "paxi-quarantines";

    public override IActorRefProvider Provider => system.Provider;

    public static Gate GateOf(ActorSystem system, Address replica) =>
        system.WithExtension<QuarantineBackoff, Id>()._gates.GetOrAdd(replica, static _ => new Gate());

    protected override void TellInternal(object message, IActorRef sender)
    {
        switch (message)
        {
            case QuarantinedEvent quarantined:
                _gates.GetValueOrDefault(quarantined.Address)?.OnQuarantined();
                break;
            case AssociationErrorEvent failed:
                _gates.GetValueOrDefault(failed.RemoteAddress)?.OnFailed(_delay);
                break;
            case AssociatedEvent connected:
                _gates.GetValueOrDefault(connected.RemoteAddress)?.OnConnected();
                break;
        }
    }

    public sealed class Gate
    {
        private volatile bool _isQuarantined;
        private long _opensAt;

        /// <summary>Whether messages to the address should be dropped now.</summary>
        public bool IsClosed => _isQuarantined && Environment.TickCount64 < Volatile.Read(ref _opensAt);

        public void OnQuarantined() => _isQuarantined = true;

        public void OnFailed(TimeSpan delay) =>
            Volatile.Write(ref _opensAt, Environment.TickCount64 + (long)delay.TotalMilliseconds);

        /// <summary>Akka keeps the quarantine of an old process for days, so only the delay ends.</summary>
        public void OnConnected() => Volatile.Write(ref _opensAt, 0);
    }

    private sealed class Id : ExtensionIdProvider<QuarantineBackoff>
    {
        public override QuarantineBackoff CreateExtension(ExtendedActorSystem system)
        {
            var backoff = new QuarantineBackoff(system);
            system.EventStream.Subscribe(backoff, typeof(RemotingLifecycleEvent));
            return backoff;
        }
    }
}
