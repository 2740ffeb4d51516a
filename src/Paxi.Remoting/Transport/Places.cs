using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Room for a bounded number of connections. Where it is full the newcomer gets in, and the oldest of the address that
/// has most goes: who holds connections open loses its own, and locks out nobody, not even others at its address.
/// Thread-safe.
/// </summary>
/// <param name="most">In all.</param>
/// <param name="mostOfOne">From one address, or one /64 of IPv6, which one machine may have to itself.</param>
internal sealed class Places(int most, int mostOfOne)
{
    private readonly Dictionary<IPAddress, List<Place>> _taken = [];
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <param name="from">The peer.</param>
    /// <param name="end">Called when it has to go, outside of any lock.</param>
    /// <returns>Gives the place back.</returns>
    public IDisposable Take(IPAddress from, Action end)
    {
        var place = new Place(this, Network(from), end);
        Place? oldest = null;
        lock (_taken)
        {
            if (!_taken.TryGetValue(place.Network, out var own))
            {
                _taken.Add(place.Network, own = []);
            }

            own.Add(place);
            _count++;
            if (own.Count > mostOfOne || _count > most)
            {
                oldest = _taken.Values.MaxBy(static places => places.Count)!.Find(other => other != place)
                    ?? _taken.Values.First(places => places != own)[0];
                Free(oldest);
            }
        }

        oldest?.End();
        return place;
    }

    private static IPAddress Network(IPAddress address) =>
        address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
        : address.AddressFamily == AddressFamily.InterNetworkV6
            ? new IPAddress([.. address.GetAddressBytes()[..8], .. new byte[8]])
        : address;

    private void Free(Place place)
    {
        lock (_taken)
        {
            if (_taken.TryGetValue(place.Network, out var own) && own.Remove(place))
            {
                _count--;
                if (own.Count == 0)
                {
                    _taken.Remove(place.Network);
                }
            }
        }
    }

    private sealed class Place(Places places, IPAddress network, Action end) : IDisposable
    {
        public IPAddress Network => network;

        public void End() => end();

        public void Dispose() => places.Free(this);
    }
}
