using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Hosting;

/// <summary>Explains why the replicas of <c>paxi up</c> are not ready.</summary>
internal sealed class StartDiagnosis(PaxiSettings settings, NodeConsole output)
{
    private const string NoAnswer = "it does not answer, and may be reading its journal";

    private readonly HashSet<(ReplicaId, ReplicaState?, ProblemKind?)> _reported = [];

    /// <summary>
    /// Warns if the journals belong to other replicas than the configured ones. This is no error, because voters may
    /// have been removed, or may run in other processes.
    /// </summary>
    /// <param name="stores">The journals of the configured replicas, in their order.</param>
    public void CheckJournals(IEnumerable<IJournalStore> stores)
    {
        var stored = settings.Replicas.Zip(stores, static (replica, store) => (replica.Id, Epoch: EpochOf(store)))
            .ToList();
        if (stored.Select(static one => one.Epoch).MaxBy(static epoch => epoch?.Number) is not { } newest)
        {
            return;
        }

        if (!newest.Members.ToHashSet().SetEquals(settings.Ids))
        {
            output.Warning(
                $"the cluster in {settings.DataDirectory} has the voters {string.Join(", ", newest.Members)}, "
                + $"but this command runs {string.Join(", ", settings.Ids)}; paxi up does not change the voters, so "
                + "give the --zones and --nodes or the --config of the earlier run, or another directory with --data");
        }

        var lost = stored.Where(one => one.Epoch is null && newest.Members.Contains(one.Id))
            .Select(static one => one.Id).ToList();
        if (lost.Count > 0)
        {
            output.Warning(
                $"{settings.DataDirectory} has no usable journal of {string.Join(", ", lost)}; to replace a "
                + "lost journal, run each replica with paxi server and add --join to that one, or start a new cluster "
                + "in another directory with --data");
        }
    }

    /// <summary>Reports the problems of the replicas at each interval, until it is cancelled.</summary>
    /// <param name="nodes">The nodes, which must have been started.</param>
    public async Task WatchAsync(
        IReadOnlyList<ReplicaNode> nodes, bool needsLeader, TimeSpan interval, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(interval, cancellation);
            for (var index = 0; index < nodes.Count; index++)
            {
                var status = await nodes[index].TryGetStatusAsync(cancellation);
                cancellation.ThrowIfCancellationRequested();
                Report(nodes[index].Id, status, needsLeader);
            }
        }
    }

    /// <summary>Reports each kind of problem only once, because its text may contain a running time.</summary>
    public void Report(ReplicaId id, ReplicaStatus? status, bool needsLeader)
    {
        var problem = status?.Parse().FindProblem(needsLeader);
        if ((status is null || problem is not null) && _reported.Add((id, status?.State, problem?.Kind)))
        {
            output.Line($"{id} is not ready: {problem?.Message ?? NoAnswer}");
        }
    }

    private static Epoch? EpochOf(IJournalStore store)
    {
        try
        {
            return Epoch.StoredIn(store);
        }
        catch (JournalException)
        {
            // The replica reports the damage when it starts, and the others may still form a quorum.
            return null;
        }
    }
}
