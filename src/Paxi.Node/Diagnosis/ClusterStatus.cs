using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Diagnosis;

/// <summary>The status of all replicas of a cluster at about the same time.</summary>
/// <param name="Leader">The leader with the highest ballot that any replica reports; null if none reports one.</param>
internal sealed record ClusterStatus(
    string Algorithm, ImmutableArray<ReplicaLine> Replicas, ReplicaId? Leader, Ballot? Ballot)
{
    /// <summary>The replicas that have no port for the request.</summary>
    public IReadOnlyList<ReplicaId> Unasked { get; init; } = [];

    /// <summary>Whether most requests timed out, which may be a fault of the asking machine.</summary>
    public bool TimedOut { get; init; }

    /// <summary>The replicas that were not asked, because the name server did not answer.</summary>
    public IReadOnlyList<ReplicaId> Unresolved { get; init; } = [];

    /// <summary>The replica that knows the newest epoch; null if none reports an epoch.</summary>
    public ReplicaLine? NewestEpoch =>
        Replicas.Where(replica => replica.Epoch.Number is not null).MaxBy(replica => replica.Epoch.Number);

    /// <summary>Whether each object has an owner of its own.</summary>
    public bool HasOwners => Replicas.Any(static replica => replica.Ownership is not null);

    /// <summary>Whether the protocol is leaderless, so that any replica serves requests.</summary>
    public bool HasEqualReplicas =>
        ClusterOrder.IsLeaderless(Algorithm) || Replicas.Any(static replica => replica.Status?.Leaderless == true);

    /// <summary>The voters that report their feature level, which <c>paxi upgrade finish</c> raises.</summary>
    public ReplicaId[] UpgradedVoters =>
        [.. Replicas.Where(line => line.Epoch.Level is not null && !LacksVote(line)).Select(static line => line.Id)];

    /// <summary>
    /// Each voter with its release, or null if that is unknown. Any replica that may be a voter counts, because a joint
    /// epoch does not report its old voters.
    /// </summary>
    public (ReplicaId Id, string? Release)[] VoterReleases
    {
        get
        {
            var possible = Replicas.Where(line => NewestEpoch is null || (line.Status is not null && !LacksVote(line)));
            var voters = possible.Select(static line => line.Id).Union(NewestEpoch?.Epoch.Voters ?? []).Order();
            return [.. voters.Select(id => (id, Replicas.FirstOrDefault(line => line.Id == id)?.Release))];
        }
    }

    /// <summary>The release of this program, or a later patch of it if every voter runs that.</summary>
    public string ExpectedRelease =>
        VoterReleases.DistinctBy(static voter => voter.Release).ToArray() is [{ Release: { } only }]
        && Releases.IsLaterPatch(only)
            ? only
            : Releases.Own;

    public (ReplicaId Id, string? Release)[] VotersOfOtherReleases
    {
        get
        {
            var expected = ExpectedRelease;
            return Array.FindAll(VoterReleases, voter => voter.Release != expected);
        }
    }

    /// <summary>Whether all voters are upgraded, but the cluster has not enabled its newest feature level.</summary>
    public bool CanFinishUpgrade => NewestEpoch?.Epoch is { IsJoint: false, Voters.Length: > 0 and var voters } newest
        && VotersOfOtherReleases is []
        && newest.Level < Epoch.HighestLevel && UpgradedVoters.Length == voters;

    public bool HasSeveralClusters => ClusterIds.Length > 1;

    /// <summary>Null if no replica reports a cluster ID, or if they report different ones.</summary>
    public string? ClusterId => ClusterIds is [var only] ? only : null;

    public int Answering => Replicas.Count(replica => replica.Status is not null);

    private string[] ClusterIds =>
        [.. Replicas.Select(static replica => replica.Epoch.ClusterId).OfType<string>().Distinct()];

    /// <summary>
    /// Whether the replica answers, but is not a voter of the newest epoch. False in a joint epoch, because the old
    /// voters are not reported.
    /// </summary>
    public bool LacksVote(ReplicaLine replica) => replica.Status is not null
        && NewestEpoch?.Epoch is { IsJoint: false, Voters.IsEmpty: false } newest
        && (replica.Epoch.ClusterId is null || replica.Epoch.ClusterId == newest.ClusterId)
        && !newest.Voters.Contains(replica.Id);

    public static async Task<ClusterStatus> ReadAsync(
        PaxiSettings settings, AdminClient admin, CancellationToken cancellation)
    {
        var answers = await admin.AskAllAsync(settings.Replicas, AdminCalls.Status, cancellation);
        return Combine(settings.Algorithm, settings.Replicas, answers);
    }

    /// <summary>The highest number of objects that any replica reports this one to own.</summary>
    public long SeenOwned(ReplicaId id) =>
        Replicas.Max(replica => replica.Ownership?.Owners.GetValueOrDefault(id.ToString()) ?? 0);

    /// <param name="algorithm">What the configuration says.</param>
    /// <param name="replicas">The replicas of the configuration.</param>
    /// <param name="answers">Their answers, in the same order.</param>
    public static ClusterStatus Combine(
        string algorithm, ImmutableArray<ReplicaAddress> replicas, ImmutableArray<ReplicaAnswer<NodeStatus>> answers)
    {
        var (unasked, unresolved) = (IdsOf(AnswerKind.Unsupported), IdsOf(AnswerKind.LookupTimedOut));
        var late = answers.Count(static answer => answer.IsLate) + unresolved.Length;
        return Of(algorithm, replicas, [.. answers.Select(Read)]) with
        {
            TimedOut = 2 * late > answers.Length - unasked.Length,
            Unasked = unasked,
            Unresolved = unresolved,
        };

        ReplicaId[] IdsOf(AnswerKind kind) => [.. answers.Where(one => one.Kind == kind).Select(static one => one.Id)];
    }

    public static ClusterStatus Of(
        string algorithm, ImmutableArray<ReplicaAddress> replicas,
        ImmutableArray<(NodeStatus? Status, string? Problem)> statuses)
    {
        var lines = replicas
            .Zip(statuses, static (replica, read) => new ReplicaLine(replica, read.Status, read.Problem))
            .Select(line => IsDisplaced(line, replicas) ? new(line.Replica, null, line.Health!.Message) : line)
            .ToArray();
        var newest = lines.Select(static line => line.Parsed.Gateway)
            .Where(static view => view is { Leader: not null, Ballot: not null }).MaxBy(static view => view.Ballot);

        // A node that was removed from Akka.Cluster has a stale view, so use that of the node that most see as up.
        var answers = statuses.Select(static read => read.Status).OfType<NodeStatus>().ToList();
        var witness = answers.MaxBy(one => (
            answers.Count(other => SeesUp(other, one)),
            one.Id == newest?.Leader.ToString()));
        var highest = lines.Max(static line => line.Executed);
        var compared = lines.Select(
            line => line with { Lag = highest - line.Executed, Cluster = Seen(witness, line.Status, line.Id) });
        return new ClusterStatus(witness?.Algorithm ?? algorithm, [.. compared], newest?.Leader, newest?.Ballot);
    }

    private static (NodeStatus? Status, string? Problem) Read(ReplicaAnswer<NodeStatus> answer) =>
        answer.Value is { } status ? (status, null)
        : (null, answer.Problem ?? ReplicaApi.NotAReplica);

    /// <summary>Whether the answer belongs to another listed replica, which has taken over the address.</summary>
    private static bool IsDisplaced(ReplicaLine line, ImmutableArray<ReplicaAddress> replicas) => replicas.Any(
        other => other.Id != line.Id && other.Id.ToString() == line.Status?.Id && other.Rest == line.Replica.Rest);

    private static bool SeesUp(NodeStatus observer, NodeStatus replica) =>
        observer.Members.Any(member => member is { Cluster: MemberState.Up } && member.Id == replica.Id);

    /// <summary>
    /// A replica's Akka.Cluster state as the witness sees it. The witness lists only the members in its own file, so a
    /// replica that joined later reports its own state, provided that it sees the witness as up.
    /// </summary>
    private static string Seen(NodeStatus? witness, NodeStatus? own, ReplicaId id)
    {
        if (witness is null)
        {
            return "?";
        }

        var text = id.ToString();
        var members = own is not null && SeesUp(own, witness) ? witness.Members.Concat(own.Members) : witness.Members;
        return members.FirstOrDefault(member => member.Id == text) switch
        {
            null => "absent",
            { Cluster: MemberState.Up, Reachable: false } => "unreachable",
            var member => member.Cluster,
        };
    }
}
