using System.Globalization;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Simulation;

/// <summary>The additional liveness checks for protocols in which each object has its own log and owner.</summary>
public sealed partial class SimulationRun
{
    /// <inheritdoc cref="Liveness"/>
    public const string VotesBounded = "votes stay bounded";

    private bool HasObjectLogs => ObjectLogGenerator.IsFor(_cluster.Protocol.Promises);

    private IEnumerable<string> Keys =>
        Enumerable.Range(0, _workload.Keys)
            .Select(static key => string.Create(CultureInfo.InvariantCulture, $"k{key}"));

    /// <summary>
    /// Where something stays broken, each key is written: it may be of an owner that is gone. Then there is a
    /// transaction, of fresh keys, whose states are small enough for one.
    /// </summary>
    private bool WriteEverything()
    {
        if (!HasObjectLogs || _plan.Lasting is null)
        {
            return true;
        }

        if (!Write(Keys))
        {
            return false;
        }

        var client = LateClient(Whole);
        var isDone = !_cluster.Protocol.Promises.Transactions;
        string? refusal = null;
        if (!isDone)
        {
            SendUntilDone(
                client,
                () =>
                    new Transact([.. Whole.Take(3).Select(replica => new Set($"fresh {replica}", LateValue(client)))]),
                () => isDone = true, why => refusal = why);
        }

        return Reach(() => isDone, _options.LivenessBound, () => $"no transaction has succeeded ({refusal})");
    }

    private bool Write(IEnumerable<string> keys)
    {
        var missing = new SortedSet<string>(keys, StringComparer.Ordinal);
        var client = LateClient(Whole);
        string? refusal = null;
        foreach (var key in missing.ToArray())
        {
            SendUntilDone(
                client, () => new Set(key, LateValue(client)), () => missing.Remove(key), why => refusal = why);
        }

        return Reach(() => missing.Count == 0, _options.LivenessBound, () =>
            $"{string.Join(", ", missing)} could not be written ({refusal})");
    }

    private byte[] LateValue(SimulatedClient client) =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"late {client.Number}.{++_lateCommands}"));

    /// <summary>
    /// Checks that a quiescent acceptor holds at most twice the bytes of votes that trigger a checkpoint, however often
    /// it has restarted. It applies if a role <c>acceptor</c> reports <c>vote_bytes</c>.
    /// </summary>
    private bool KeepFewVotes()
    {
        var most = 2 * _cluster.Settings.GetByteSize("snapshot.every-bytes");
        var until = World.Now + _options.LivenessBound;
        foreach (var replica in _cluster.Epochs.Newest.Voters.Except(_broken))
        {
            while (!IsOver && VoteBytes(replica) is var held && held > most)
            {
                if (World.Now > until)
                {
                    _cluster.Checks.Report(VotesBounded, "docs/wpaxos.md, What is durable when", string.Create(
                        CultureInfo.InvariantCulture,
                        $"{replica} holds {held} bytes of votes at rest, and a checkpoint is due at {most / 2}"));
                }

                Advance(static () => false, s_rejoined);
            }
        }

        return !IsOver;
    }

    private long VoteBytes(ReplicaId replica) =>
        _cluster.StatusOf(replica)?.Find("acceptor", "vote_bytes") is { } text
            ? long.Parse(text, CultureInfo.InvariantCulture)
            : 0;

    /// <summary>
    /// A zone dies. Nothing may be able to change hands any more, but owners that have a phase-2 quorum go on.
    /// </summary>
    private void OutliveZone()
    {
        if (_plan.Lasting is not { Kind: LastingKind.Zone, Candidates: [var any, ..] } || _workload.Own is not null)
        {
            return;
        }

        var quorums = _cluster.Epochs.QuorumsOf(_cluster.Epochs.Newest.Number);
        _broken = [.. _cluster.Replicas.Where(replica => replica.Zone == any.Zone)];
        if (!quorums.IsPhase2Quorum(
            Whole.Aggregate(VoteSet.Empty, (votes, replica) => votes.With(quorums.IndexOf(replica)))))
        {
            return;
        }

        foreach (var victim in _broken)
        {
            _cluster.Node(victim).Crash();
        }

        // A heartbeat that is seconds late would make the zone seem alive, and no replica could know better.
        _cluster.Network.CutOneWay(
            [.. _broken.Select(static dead => $"{dead}")], [.. Whole.Select(static living => $"{living}")]);

        // Until its silence is noticed an object may be handed over, which cannot end.
        Advance(static () => false, 3 * _cluster.Settings.GetTimeSpan("election-timeout"));
        var owned = Keys.Where(HasLivingOwner).ToArray();
        _cluster.Coverage["fault lasting"]++;
        _cluster.Coverage["to the end: zone"]++;
        _cluster.Coverage["objects that outlived a zone"] += !IsOver && Write(owned) ? owned.Length : 0;
    }

    /// <summary>Whether the replica that last won the object lives, and all that live know it for the owner.</summary>
    private bool HasLivingOwner(string key) =>
        _cluster.LeaderOf(key) is { } owner && !_broken.Contains(owner)
        && Whole.Select(replica => _cluster.OwnerOf(replica, new ObjectKey(key))).ToArray() is var known
        && known.All(answer => answer is not null && answer.Owner == owner && answer.Ballot == _cluster.BallotOf(key));
}
