using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Delays a client's requests to other regions by the whole round trip, because the proxies cannot distinguish the
/// clients in this process. It uses threads, because an actor system's timers are too coarse.
/// </summary>
internal sealed class RegionTransport : IClientTransport, IDisposable
{
    private readonly IClientTransport _inner;
    private readonly Dictionary<int, DelayLine<Action>> _lines;

    /// <param name="roundTrips">The round-trip time to each other zone.</param>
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
