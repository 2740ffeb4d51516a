using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Links;

/// <summary>The links to all known peers. A peer keeps its link when it is no longer a member.</summary>
internal sealed class PeerLinks(ReplicaId self)
{
    private const int MaxPeers = 1024;

    private readonly Dictionary<ReplicaId, PeerLink> _byId = [];

    /// <summary>The links in the order of their IDs, which keeps a simulation repeatable.</summary>
    public List<PeerLink> All { get; } = [];

    public PeerLink this[ReplicaId id] => _byId[id];

    public bool Contains(ReplicaId id) => _byId.ContainsKey(id);

    public PeerLink? Find(ReplicaId id) => _byId.GetValueOrDefault(id);

    public bool TryGet(ReplicaId id, [NotNullWhen(true)] out PeerLink? link) => _byId.TryGetValue(id, out link);

    public void Add(params ReadOnlySpan<ReplicaId> ids)
    {
        foreach (var id in ids)
        {
            if (id != self && !_byId.ContainsKey(id) && _byId.Count < MaxPeers)
            {
                var link = new PeerLink(id);
                _byId.Add(id, link);
                All.Insert(All.Count(other => other.Peer.CompareTo(id) < 0), link);
            }
        }
    }

    public void Inject(Fault fault, TimeSpan now)
    {
        var to = fault switch
        {
            DropFault drop => drop.To,
            SlowFault slow => slow.To,
            FlakyFault flaky => flaky.To,
            _ => self,
        };
        Find(to)?.Inject(fault, now);
    }
}
