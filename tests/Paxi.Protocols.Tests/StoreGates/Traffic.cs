using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Keeps writing one key through a replica, so that the tables of the replicas never stand still.</summary>
internal sealed class Traffic : IDisposable
{
    private readonly StoreCluster _store;
    private readonly SimulatedClient _client;
    private readonly string _key;
    private bool _isStopped;

    public Traffic(StoreCluster store, string replica)
    {
        var id = ReplicaId.Parse(replica);
        (_store, _client, _key) = (store, store.Cluster.AddClient([id], zone: id.Zone), $"busy/{replica}");
        Write();
        store.Advance(0.5);
    }

    public void Dispose() => _isStopped = true;

    private void Write()
    {
        if (!_isStopped)
        {
            _client.Send(
                new Set(_key, "x"u8.ToArray()),
                _ => _store.Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(15), Write));
        }
    }
}
