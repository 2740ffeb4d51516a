using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks that the replicas converge, in protocols that move objects between logs. Their final states cannot be
/// compared there, so it compares their answers to local reads.
/// </summary>
internal sealed class LocalReadProbe(RunContext run, ProbeClients probes)
{
    /// <summary>Checks that all replicas eventually return the same value for a local read of each key.</summary>
    public bool CopiesAgree()
    {
        var promises = run.Cluster.Protocol.Promises;
        if (!promises.MovesObjects || !promises.ReadModes.Contains(ReadMode.Any))
        {
            return true;
        }

        var clients = run.Healthy.Select(replica => (replica, probes.Add([replica]))).ToArray();
        var disagreements = new SortedDictionary<int, string>();
        for (var key = 0; key < run.Workload.Keys; key++)
        {
            disagreements[key] = "not all answer";
            Compare(key);
        }

        return run.Reach(() => disagreements.Count == 0, () =>
            $"the copies of k{disagreements.First().Key} differ: {disagreements.First().Value}");

        void Compare(int key)
        {
            var answers = new List<(ReplicaId Replica, string? Value)>();
            foreach (var (replica, client) in clients)
            {
                client.Send(new Get($"k{key}") { Mode = ReadMode.Any }, reply =>
                {
                    answers.Add((replica,
                        reply.Outcome == Outcome.Done ? Convert.ToHexString((reply.Value ?? default).Span) : null));
                    if (answers.Count == clients.Length)
                    {
                        Conclude(key, answers);
                    }
                });
            }
        }

        void Conclude(int key, List<(ReplicaId Replica, string? Value)> answers)
        {
            if (answers.TrueForAll(answer => answer.Value is not null && answer.Value == answers[0].Value))
            {
                disagreements.Remove(key);
                return;
            }

            disagreements[key] = string.Join(" against ", answers
                .GroupBy(answer => answer.Value, answer => answer.Replica)
                .Select(side => string.Join(' ', side)));
            run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Compare(key));
        }
    }
}
