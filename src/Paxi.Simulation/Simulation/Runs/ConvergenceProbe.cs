using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// For protocols that guarantee only convergence: once writes have stopped, all replicas must hold the same state and
/// give the same answers.
/// </summary>
internal sealed class ConvergenceProbe(RunContext run, ProbeClients probes)
{
    private readonly SortedDictionary<(string Key, ReplicaId Replica), string?> _lastReads = [];

    private bool OnlyConverges => run.Cluster.Protocol.Promises is { Linearizable: false, Converges: true };

    /// <summary>Waits for the states to converge. Call it before any read, which could repair them.</summary>
    public bool StatesAgree()
    {
        if (!OnlyConverges)
        {
            return true;
        }

        var (observed, difference) = (-1L, (string?)null);
        run.Advance(() => FindDifference() is null, run.Options.LivenessBound);
        return !run.IsOver && !(FindDifference() is { } left && FailToConverge(left));

        string? FindDifference()
        {
            // Most steps of the world change nothing that a check sees.
            if (observed != run.Cluster.Checks.Observations)
            {
                observed = run.Cluster.Checks.Observations;
                difference = run.Cluster.Convergence.FindDifference(run.Broken)
                    ?? run.Cluster.Siblings.FindMissing(run.Broken);
            }

            return difference;
        }
    }

    public bool AnswersAgree()
    {
        if (!OnlyConverges)
        {
            return true;
        }

        foreach (var replica in run.Healthy)
        {
            var client = probes.Add([replica]);
            for (var key = 0; key < run.Workload.Keys; key++)
            {
                KeepReading(client, replica, $"k{key}");
            }
        }

        run.Advance(() => FindDifferentAnswers() is null, run.Options.LivenessBound);
        return !run.IsOver && !(FindDifferentAnswers() is { } difference && FailToConverge(difference));
    }

    private bool FailToConverge(string message)
    {
        run.Cluster.Convergence.Fail(
            $"{run.Options.LivenessBound.TotalSeconds:0} s of virtual time after the last write, {message}");
        return true;
    }

    /// <summary>
    /// Polls the key at that replica, because writes that were in flight when the clients ended may still arrive.
    /// </summary>
    private void KeepReading(SimulatedClient client, ReplicaId replica, string key) =>
        client.Send(new Get(key) { Mode = run.Cluster.Protocol.Promises.ReadModes[0] }, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                _lastReads[(key, replica)] = reply.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
            }

            run.World.ScheduleOnce(ProbeClients.RetryInterval, () => KeepReading(client, replica, key));
        });

    /// <summary>
    /// A key that two replicas answer differently, or that one does not answer; null when there is none.
    /// </summary>
    private string? FindDifferentAnswers()
    {
        for (var number = 0; number < run.Workload.Keys; number++)
        {
            (ReplicaId Replica, string? Value)? first = null;
            foreach (var replica in run.Healthy)
            {
                if (!_lastReads.TryGetValue(($"k{number}", replica), out var value))
                {
                    return $"{replica} has not answered a read of k{number}";
                }

                // Replicas converge through the key's owners. If all owners are down, the answers may differ.
                if (first is { } other && value != other.Value
                    && !run.Cluster.Convergence.OwnersOf($"k{number}").All(run.Broken.Contains))
                {
                    return $"{other.Replica} answers a read of k{number} by {Operation.Quote(other.Value)}, "
                        + $"and {replica} by {Operation.Quote(value)}";
                }

                first ??= (replica, value);
            }

            if (run.Cluster.Protocol.Promises.Siblings
                && run.Cluster.Convergence.OwnersOf($"k{number}").Except(run.Broken).ToArray() is [_, ..] owners
                && run.Cluster.Siblings.LatestValue($"k{number}", owners) is var latest && latest != first?.Value)
            {
                return $"all answer a read of k{number} by {Operation.Quote(first?.Value)}, "
                    + $"and its latest version is {Operation.Quote(latest)}";
            }
        }

        return null;
    }
}
