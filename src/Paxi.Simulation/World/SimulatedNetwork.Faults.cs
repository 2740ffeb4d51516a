using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.World;

/// <content>Lets fault plans and tests partition the network, and hold, deliver or drop messages.</content>
public sealed partial class SimulatedNetwork
{
    private readonly HashSet<int> _isolatedZones = [];

    /// <summary>All links, in the order of the endpoints.</summary>
    public IEnumerable<SimulatedLink> Links
    {
        get
        {
            foreach (var from in _endpoints)
            {
                foreach (var to in _endpoints)
                {
                    if (from != to)
                    {
                        yield return Link(from, to);
                    }
                }
            }
        }
    }

    /// <summary>Messages on every link, now and later, wait for <see cref="Deliver"/> or <see cref="Drop"/>.</summary>
    public bool IsHeld
    {
        get => _isHeld;
        set
        {
            _isHeld = value;
            foreach (var link in Links)
            {
                link.IsHeld = value;
            }
        }
    }

    /// <summary>How many messages wait on held links.</summary>
    public int HeldCount => Links.Sum(link => link.HeldCount);

    /// <summary>
    /// Delivers the oldest message that waits on the held link; the world must run for the receiver to take it.
    /// </summary>
    public object Deliver(string from, string to) => Unwrap(Link(from, to).Deliver());

    /// <summary>Loses the oldest message that waits on the held link.</summary>
    public object Drop(string from, string to) => Unwrap(Link(from, to).Drop());

    /// <summary>
    /// Delivers all held messages, and those that they cause at the same instant, until none is left.
    /// </summary>
    /// <returns>How many messages were delivered.</returns>
    public int DeliverAll(int bound = 100_000)
    {
        var delivered = 0;
        World.Settle();
        while (HeldCount > 0)
        {
            foreach (var link in Links)
            {
                for (var waiting = link.HeldCount; waiting > 0; waiting--)
                {
                    if (delivered++ >= bound)
                    {
                        throw new InvalidOperationException(
                            $"more than {bound} messages were delivered; check for an endless exchange of messages");
                    }

                    link.Deliver();
                    World.Settle();
                }
            }
        }

        return delivered;
    }

    /// <summary>Cuts <paramref name="side"/> off from every other endpoint, both ways.</summary>
    public void Partition(params IReadOnlyCollection<string> side)
    {
        var inside = Side(side);
        foreach (var link in Links)
        {
            if (inside[link.From.Index] != inside[link.To.Index])
            {
                Cut(link);
            }
        }
    }

    /// <summary>
    /// Cuts the replicas, clients and processes of a zone off from all other zones until <see cref="Heal"/>. It also
    /// applies to those that are started later.
    /// </summary>
    /// <exception cref="ArgumentException">The zone has no endpoint.</exception>
    public void IsolateZone(int zone)
    {
        string[] side = [.. _endpoints.Where(endpoint => endpoint.Zone == zone).Select(static one => one.Name)];
        if (side.Length == 0)
        {
            var zones = _endpoints.Select(static endpoint => endpoint.Zone).Distinct().Order();
            throw new ArgumentException(
                $"there is no zone {zone}; the zones are {string.Join(", ", zones)}", nameof(zone));
        }

        _isolatedZones.Add(zone);
        Partition(side);
    }

    /// <summary>
    /// Partitions the named endpoints into groups that cannot reach each other. Endpoints that are not named, such as
    /// clients, still reach everyone.
    /// </summary>
    public void Split(params IReadOnlyList<IReadOnlyCollection<string>> groups)
    {
        var group = new int[_endpoints.Count];
        for (var i = 0; i < groups.Count; i++)
        {
            foreach (var name in groups[i])
            {
                group[Endpoint(name).Index] = i + 1;
            }
        }

        foreach (var link in Links)
        {
            var (from, to) = (group[link.From.Index], group[link.To.Index]);
            if (from != to && from != 0 && to != 0)
            {
                Cut(link);
            }
        }
    }

    /// <summary>Cuts every link from one set to another; the way back stays open.</summary>
    public void CutOneWay(IReadOnlyCollection<string> from, IReadOnlyCollection<string> to)
    {
        var (sources, targets) = (Side(from), Side(to));
        foreach (var link in Links)
        {
            if (sources[link.From.Index] && targets[link.To.Index])
            {
                Cut(link);
            }
        }
    }

    /// <summary>
    /// Restores every cut or clogged link, and clears all per-link settings. The network's options do not change.
    /// </summary>
    public void Heal()
    {
        World.Record("heal", "network");
        _isolatedZones.Clear();
        foreach (var link in Links)
        {
            link.Heal();
        }
    }

    private void Cut(SimulatedLink link)
    {
        World.Record("cut-link", link.Name);
        link.IsCut = true;
    }

    private void CutLinksOfIsolatedZones(NetworkEndpoint added)
    {
        foreach (var other in _endpoints)
        {
            if (other.Zone != added.Zone && _isolatedZones.Overlaps([other.Zone, added.Zone]))
            {
                Cut(Link(added, other));
                Cut(Link(other, added));
            }
        }
    }

    private bool[] Side(IReadOnlyCollection<string> names)
    {
        var inside = new bool[_endpoints.Count];
        foreach (var name in names)
        {
            inside[Endpoint(name).Index] = true;
        }

        return inside;
    }

    private static object Unwrap(object message) =>
        message is Envelope { Messages.Count: 1 } envelope ? envelope.Messages[0] : message;
}
