using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Finds connections on which a peer sends messages that Akka no longer reads. Thread-safe.
/// <para>
/// When a peer connects, Akka stops reading the connection that it already has with that peer, and never resumes. That
/// is correct if both ends dialled at once, because each then writes to its own connection. But the new connection may
/// be an attempt that the peer has abandoned, for example because the handshake timed out while this process was
/// paused. The peer then writes to the old connection, Akka discards the messages, and heartbeats keep the connection
/// open. Only closing it makes both ends start again.
/// </para>
/// <para>
/// Akka publishes an inbound <see cref="AssociatedEvent"/> after each such handoff. The event does not identify the
/// connection, so every connection counts the events of its peer. If it sees one more than its own, it may be unread.
/// A wrong guess costs one reconnection.
/// </para>
/// </summary>
internal sealed class ReadHandoffs
{
    private readonly Dictionary<string, List<Entry>> _peers = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    public ReadHandoffs(ActorSystem system) => system.EventStream.Subscribe(
        new Subscriber(this, ((ExtendedActorSystem)system).Provider), typeof(AssociatedEvent));

    /// <summary>Call it before Akka gets the connection, and dispose of the result when the connection ends.</summary>
    /// <param name="peer">The address by which Akka knows the peer.</param>
    /// <param name="isInbound">Whether the peer dialled.</param>
    public Entry Track(Address peer, bool isInbound)
    {
        var entry = new Entry(this, PeerInfo.NameOf(peer), ownEvents: isInbound ? 1 : 0);
        lock (_lock)
        {
            if (!_peers.TryGetValue(entry.Peer, out var entries))
            {
                _peers[entry.Peer] = entries = [];
            }

            entries.Add(entry);
        }

        return entry;
    }

    private void Remove(Entry entry)
    {
        lock (_lock)
        {
            if (_peers.TryGetValue(entry.Peer, out var entries) && entries.Remove(entry) && entries.Count == 0)
            {
                _peers.Remove(entry.Peer);
            }
        }
    }

    private void OnInbound(Address peer)
    {
        lock (_lock)
        {
            _peers.GetValueOrDefault(PeerInfo.NameOf(peer))?.ForEach(static entry => entry.CountEvent());
        }
    }

    /// <summary>One connection, or an attempt to connect.</summary>
    internal sealed class Entry(ReadHandoffs owner, string peer, int ownEvents) : IDisposable
    {
        private long _events;

        public string Peer => peer;

        /// <summary>
        /// Whether a received frame holds a message that Akka may discard. Heartbeats and acknowledgements are still
        /// processed after a handoff.
        /// </summary>
        public bool MayDiscard(ByteString frame)
        {
            try
            {
                return Volatile.Read(ref _events) > ownEvents && AkkaMessage.Find(frame.Memory) is not null;
            }
            catch (WireFormatException)
            {
                return true;
            }
        }

        public void CountEvent() => Interlocked.Increment(ref _events);

        public void Dispose() => owner.Remove(this);
    }

    /// <summary>
    /// Not an actor, so that an event is counted before Akka handles the next connection. The event stream identifies
    /// subscribers by path, so each needs its own.
    /// </summary>
    private sealed class Subscriber(ReadHandoffs owner, IActorRefProvider provider) : MinimalActorRef
    {
        public override ActorPath Path { get; } =
            new RootActorPath(Address.AllSystems) / $"paxi-handoffs-{Guid.NewGuid():N}";

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is AssociatedEvent { IsInbound: true } associated)
            {
                owner.OnInbound(associated.RemoteAddress);
            }
        }
    }
}
