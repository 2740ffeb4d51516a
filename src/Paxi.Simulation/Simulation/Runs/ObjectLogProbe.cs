using System.Globalization;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Simulation;

/// <summary>The additional liveness checks for protocols in which each object has its own log and owner.</summary>
internal sealed class ObjectLogProbe(RunContext run, ProbeClients probes)
{
    public bool HasObjectLogs => ObjectLogGenerator.IsFor(run.Cluster.Protocol.Promises);

    private IEnumerable<string> Keys =>
        Enumerable.Range(0, run.Workload.Keys)
            .Select(static key => string.Create(CultureInfo.InvariantCulture, $"k{key}"));

    /// <summary>
    /// Under a permanent fault, checks that every key can be written, even if its owner is down. Then it runs a
    /// transaction on fresh keys, whose states are small enough for one.
    /// </summary>
    public bool WriteEverything()
    {
        if (!HasObjectLogs || run.Plan.Lasting is null)
        {
            return true;
        }

        if (!Write(Keys))
        {
            return false;
        }

        var client = probes.Add(run.Healthy);
        var isDone = !run.AcceptsTransactions;
        string? refusal = null;
        if (!isDone)
        {
            probes.SendUntilDone(
                client,
                () => new Transact(
                    [.. run.Healthy.Take(3).Select(replica => new Set($"fresh {replica}", LateValue(client)))]),
                () => isDone = true, why => refusal = why);
        }

        return run.Reach(() => isDone, () => $"no transaction has succeeded ({refusal})");
    }

    private bool Write(IEnumerable<string> keys)
    {
        var missing = new SortedSet<string>(keys, StringComparer.Ordinal);
        var client = probes.Add(run.Healthy);
        string? refusal = null;
        foreach (var key in missing.ToArray())
        {
            probes.SendUntilDone(
                client, () => new Set(key, LateValue(client)), () => missing.Remove(key), why => refusal = why);
        }

        return run.Reach(() => missing.Count == 0, () =>
            $"{string.Join(", ", missing)} could not be written ({refusal})");
    }

    private byte[] LateValue(SimulatedClient client) =>
        Encoding.UTF8.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"late {client.Number}.{probes.NextNumber()}"));

    /// <summary>
    /// Checks that a quiescent acceptor holds at most twice the bytes of votes that trigger a checkpoint, however often
    /// it has restarted. It applies if a role <c>acceptor</c> reports <c>vote_bytes</c>.
    /// </summary>
    public bool VotesStayBounded()
    {
        var max = 2 * run.Cluster.Settings.GetSize("snapshot.every-bytes");
        var until = run.World.Now + run.Options.LivenessBound;
        foreach (var replica in run.Cluster.Epochs.Newest.Voters.Except(run.Broken))
        {
            while (!run.IsOver && VoteBytes(replica) is var held && held > max)
            {
                if (run.World.Now > until)
                {
                    run.Cluster.Checks.Report(
                        SimulationRun.VotesBounded, "docs/protocols/wpaxos.md, Limits", string.Create(
                            CultureInfo.InvariantCulture,
                            $"{replica} holds {held} bytes of votes at rest, and a checkpoint is due at {max / 2}"));
                }

                run.RunFor(RunContext.CatchUpTime);
            }
        }

        return !run.IsOver;
    }

    private long VoteBytes(ReplicaId replica) => run.Cluster.StatusOf(replica)?.Parse().Protocol.VoteBytes ?? 0;

    /// <summary>
    /// Crashes a zone, and checks that owners with a phase-2 quorum still serve, even if ownership can no longer move.
    /// </summary>
    public void SurviveZoneFailure()
    {
        if (run.Plan.Lasting is not { Kind: LastingKind.Zone, Candidates: [var any, ..] }
            || run.Workload.CustomCommands is not null)
        {
            return;
        }

        run.Broken = [.. run.Cluster.Replicas.Where(replica => replica.Zone == any.Zone)];
        if (!Keys.Any(HasPhase2Quorum))
        {
            return;
        }

        foreach (var victim in run.Broken)
        {
            run.Cluster.Node(victim).Crash();
        }

        // A heartbeat that is seconds late would make the zone seem alive, and no replica could know better.
        run.Cluster.Network.CutOneWay(
            [.. run.Broken.Select(static dead => $"{dead}")], [.. run.Healthy.Select(static living => $"{living}")]);

        // Until the failure is detected, an owner may start a handover that cannot complete.
        run.RunFor(3 * run.Cluster.Settings.GetTimeSpan("election-timeout"));
        var owned = Keys.Where(HasPhase2Quorum).Where(HasLivingOwner).ToArray();
        run.Cluster.Coverage["fault lasting"]++;
        run.Cluster.Coverage["to the end: zone"]++;
        run.Cluster.Coverage["objects that outlived a zone"] += !run.IsOver && Write(owned) ? owned.Length : 0;
    }

    private bool HasPhase2Quorum(string key) =>
        run.Cluster.Epochs.QuorumsOf(run.Cluster.Epochs.Newest.Number, key) is var quorums
        && quorums.IsPhase2Quorum(quorums.SetOf(run.Healthy));

    /// <summary>Whether the object's last owner is up, and all healthy replicas know it as the owner.</summary>
    private bool HasLivingOwner(string key) =>
        run.Cluster.LeaderOf(key) is { } owner && !run.Broken.Contains(owner)
        && run.Healthy.Select(replica => run.Cluster.OwnerOf(replica, new ObjectKey(key))).ToArray() is var known
        && known.All(answer =>
            answer is not null && answer.Owner == owner && answer.Ballot == run.Cluster.BallotOf(key));
}
