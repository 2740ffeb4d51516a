using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Reads a key at its previous owner as soon as a new owner has acknowledged a write. A lease that lasts too long shows
/// only then, and the other clients of that replica are usually waiting for their own writes.
/// </summary>
/// <param name="connect">Creates a client that uses only the given replica.</param>
internal sealed class PreviousOwnerReader(SimulatedCluster cluster, Func<ReplicaId, SimulatedClient> connect)
{
    private readonly Dictionary<ReplicaId, SimulatedClient> _clients = [];

    /// <summary>For each key, the replicas that have answered for it since its last write, including that.</summary>
    private readonly Dictionary<string, SortedSet<ReplicaId>> _owners = [];
    private int _outstanding;

    public bool IsIdle => _outstanding == 0;

    /// <summary>Call this for each reply to the workload's clients.</summary>
    public void Observe(Command command, Reply reply)
    {
        if (command is not KeyCommand { Key: var key } || reply.Outcome != Outcome.Done || reply.Ballot.IsZero)
        {
            return;
        }

        var owners = _owners.GetValueOrDefault(key) ?? (_owners[key] = []);
        if (command is not Get)
        {
            foreach (var previous in owners.Where(owner => owner != reply.Ballot.Owner))
            {
                _outstanding++;
                cluster.World.ScheduleOnce(TimeSpan.Zero, () => Read(key, previous));
            }

            owners.Clear();
        }

        owners.Add(reply.Ballot.Owner);
    }

    private void Read(string key, ReplicaId replica)
    {
        cluster.Coverage["reads at a previous owner"]++;
        var client = _clients.GetValueOrDefault(replica) ?? (_clients[replica] = connect(replica));
        client.Send(new Get(key) { Mode = ReadMode.Leader }, _ => _outstanding--);
    }
}
