using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Limits the number of unauthenticated connections. At the limit, a new connection is accepted and the oldest one of
/// the source with the most connections is evicted, so a peer that holds connections open cannot lock others out.
/// A source is an IPv4 address or an IPv6 /64, which a single machine may own. This class is thread-safe.
/// </summary>
internal sealed class ConnectionLimit(int maxTotal, int maxPerSource)
{
    private readonly Dictionary<IPAddress, LinkedList<Slot>> _sources = [];
    private long _arrivals;
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <param name="evict">Closes the connection. It is called outside of any lock.</param>
    public Slot Take(IPAddress from, Action evict)
    {
        Slot slot;
        Slot? oldest = null;
        lock (_sources)
        {
            slot = new Slot(this, SourceOf(from), ++_arrivals, evict);
            if (!_sources.TryGetValue(slot.Source, out var own))
            {
                _sources.Add(slot.Source, own = []);
            }

            slot.Node = own.AddLast(slot);
            if (++_count > maxTotal || own.Count > maxPerSource)
            {
                var largest = _sources.Values.MaxBy(static slots => (slots.Count, -slots.First!.Value.Arrival))!;
                oldest = largest.First!.Value;
                oldest.Release();
            }
        }

        oldest?.Evict();
        return slot;
    }

    private static IPAddress SourceOf(IPAddress address) =>
        address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
        : address.AddressFamily == AddressFamily.InterNetworkV6
            ? new IPAddress([.. address.GetAddressBytes()[..8], .. new byte[8]])
        : address;

    /// <summary>One connection, which counts towards the limit until it is released or evicted.</summary>
    public sealed class Slot(ConnectionLimit limit, IPAddress source, long arrival, Action evict) : IDisposable
    {
        public bool IsHeld => Node is not null;

        internal IPAddress Source => source;

        internal long Arrival => arrival;

        internal LinkedListNode<Slot>? Node { get; set; }

        /// <summary>Returns false if it was released or evicted before.</summary>
        public bool Release()
        {
            lock (limit._sources)
            {
                if (Node?.List is not { } own)
                {
                    return false;
                }

                own.Remove(Node);
                (Node, limit._count) = (null, limit._count - 1);
                if (own.Count == 0)
                {
                    limit._sources.Remove(source);
                }

                return true;
            }
        }

        public void Dispose() => Release();

        internal void Evict() => evict();
    }
}
