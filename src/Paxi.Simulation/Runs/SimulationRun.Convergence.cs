using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// For protocols that guarantee only convergence: once writes have stopped, all replicas must hold the same state and
/// give the same answers.
/// </summary>
public sealed partial class SimulationRun
{
    private readonly SortedDictionary<(string Key, ReplicaId Replica), string?> _lastReads = [];

    private bool PromisesNoMore => _cluster.Protocol.Promises is { Linearizable: false, Converges: true };

    /// <summary>Before anybody reads: that may repair what it finds.</summary>
    private bool HoldAlike()
    {
        if (!PromisesNoMore)
        {
            return true;
        }

        var (observed, difference) = (-1L, (string?)null);
        Advance(() => FindDifference() is null, _options.LivenessBound);
        return !IsOver && !(FindDifference() is { } left && FailToConverge(left));

        string? FindDifference()
        {
            // Most steps of the world change nothing that a check sees.
            if (observed != _cluster.Checks.Observations)
            {
                observed = _cluster.Checks.Observations;
                difference = _cluster.Convergence.FindDifference(_broken) ?? _cluster.Siblings.FindMissing(_broken);
            }

            return difference;
        }
    }

    private bool AnswerAlike()
    {
        if (!PromisesNoMore)
        {
            return true;
        }

        foreach (var replica in Whole)
        {
            var client = LateClient([replica]);
            for (var key = 0; key < _workload.Keys; key++)
            {
                ReadOn(client, replica, $"k{key}");
            }
        }

        Advance(() => FindUnlike() is null, _options.LivenessBound);
        return !IsOver && !(FindUnlike() is { } unlike && FailToConverge(unlike));
    }

    private bool FailToConverge(string message)
    {
        _cluster.Convergence.Fail(
            $"{_options.LivenessBound.TotalSeconds:0} s of virtual time after the last write, {message}");
        return true;
    }

    /// <summary>
    /// Reads the key at that replica again and again: what was under way when the clients ended may still arrive.
    /// </summary>
    private void ReadOn(SimulatedClient client, ReplicaId replica, string key) =>
        client.Send(new Get(key) { Mode = _cluster.Protocol.Promises.ReadModes[0] }, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                _lastReads[(key, replica)] = reply.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
            }

            World.ScheduleOnce(s_pause, () => ReadOn(client, replica, key));
        });

    /// <summary>
    /// A key that two replicas answer differently, or that one does not answer; null when there is none.
    /// </summary>
    private string? FindUnlike()
    {
        for (var number = 0; number < _workload.Keys; number++)
        {
            (ReplicaId Replica, string? Value)? first = null;
            foreach (var replica in Whole)
            {
                if (!_lastReads.TryGetValue(($"k{number}", replica), out var value))
                {
                    return $"{replica} has not answered a read of k{number}";
                }

                // Replicas converge through the owners: where all of those stay away, others answer by what they have.
                if (first is { } other && value != other.Value
                    && !_cluster.Convergence.OwnersOf($"k{number}").All(_broken.Contains))
                {
                    return $"{other.Replica} answers a read of k{number} by {Histories.Operation.Quote(other.Value)}, "
                        + $"and {replica} by {Histories.Operation.Quote(value)}";
                }

                first ??= (replica, value);
            }

            if (_cluster.Protocol.Promises.Siblings
                && _cluster.Convergence.OwnersOf($"k{number}").Except(_broken).ToArray() is [_, ..] owners
                && _cluster.Siblings.LatestValue($"k{number}", owners) is var latest && latest != first?.Value)
            {
                return $"all answer a read of k{number} by {Histories.Operation.Quote(first?.Value)}, "
                    + $"and its latest version is {Histories.Operation.Quote(latest)}";
            }
        }

        return null;
    }
}
