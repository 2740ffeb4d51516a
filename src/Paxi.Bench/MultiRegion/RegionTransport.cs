using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Makes a client of this process pay for the distance to a replica in another region, because the proxies cannot tell
/// the clients apart. Each request waits for the whole round trip. The timers of an actor system are too coarse for it.
/// </summary>
internal sealed class RegionTransport : IClientTransport, IDisposable
{
    private readonly IClientTransport _inner;
    private readonly Dictionary<int, DelayLine<Action>> _lines;

    /// <param name="roundTrips">To each other zone.</param>
    public RegionTransport(IClientTransport inner, IEnumerable<(int Zone, TimeSpan Time)> roundTrips)
    {
        _inner = inner;
        _lines = roundTrips.ToDictionary(static trip => trip.Zone, static trip => new DelayLine<Action>(trip.Time));
        foreach (var line in _lines.Values)
        {
            new Thread(() => Forward(line)) { IsBackground = true, Name = "client delay" }.Start();
        }
    }

    public void Send(ReplicaId to, ClientRequests requests, IActorRef from)
    {
        if (_lines.TryGetValue(to.Zone, out var line))
        {
            line.Add(() => _inner.Send(to, requests, from));
        }
        else
        {
            _inner.Send(to, requests, from);
        }
    }

    public void Dispose()
    {
        foreach (var line in _lines.Values)
        {
            line.Close();
        }
    }

    private static void Forward(DelayLine<Action> line)
    {
        while (line.Take() is { } send)
        {
            send();
        }
    }
}
