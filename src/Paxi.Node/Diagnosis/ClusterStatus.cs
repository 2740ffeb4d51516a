using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Core.Status;
using Paxi.Node.Cli;
using Paxi.Node.Rest;

namespace Paxi.Node.Diagnosis;

/// <summary>A replica as <c>status</c> shows it.</summary>
/// <param name="Status">The status that it reports; null if it does not answer.</param>
/// <param name="Problem">Why it does not answer; null when it does.</param>
/// <param name="Executed">The last executed slot, if it reports one.</param>
/// <param name="Lag">How many slots it is behind the one that executed most.</param>
/// <param name="Cluster">
/// Its state in Akka.Cluster as seen by one of the members: <c>up</c>, <c>unreachable</c>
/// or <c>absent</c>. It is <c>?</c> if no replica answers.
/// </param>
internal sealed record ReplicaLine(
    ReplicaAddress Replica, NodeStatus? Status, string? Problem, long? Executed, long? Lag, string Cluster)
{
    public const string GroupsRole = "groups";

    public ReplicaId Id => Replica.Id;

    /// <summary>
    /// <c>leader</c>, <c>follower</c>, <c>leads</c> with the groups that it leads, <c>joining</c> or <c>left</c>
    /// without a vote, its place in a chain, or null while it knows no leader or does not answer.
    /// </summary>
    public string? Role => Status switch
    {
        null => null,
        _ when !HasVote => Of("synced") == "yes" ? "caught up" : "joining",
        _ when Place is { } place => ValueText.Escape(place),
        { Leader: null } => RoleInGroups,
        { Leader: var leader } when leader == Status.Id => "leader",
        _ => "follower",
    };

    /// <summary>
    /// Its position, if a role reports one: <c>head</c>, <c>middle</c>, <c>tail</c> or <c>left out</c> in a chain.
    /// </summary>
    private string? Place =>
        Status?.Roles.Values.Select(static role => role.GetValueOrDefault("place"))
            .FirstOrDefault(static place => place is not null);

    /// <summary>For example <c>leads 0 3</c> or <c>follower</c>; null if there are no groups.</summary>
    private string? RoleInGroups => Status?.Roles.GetValueOrDefault(GroupsRole)?.GetValueOrDefault("leads") is { } led
        ? led.Length == 0 ? "follower" : $"leads {ValueText.Escape(led)}"
        : null;

    /// <summary>The newest epoch that it knows; null if it reports none.</summary>
    public long? Epoch =>
        long.TryParse(Of("epoch"), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Null if it does not answer, or if objects do not have their own owners.</summary>
    public OwnershipStatus? Ownership => Status?.Ownership;

    /// <summary>The number of objects whose state it holds, if it reports that.</summary>
    public long? Held =>
        long.TryParse((Status?.Roles.GetValueOrDefault("learner") ?? Status?.Roles.GetValueOrDefault("registers")
            ?? Status?.Roles.GetValueOrDefault("owners"))?.GetValueOrDefault("objects"), NumberStyles.None,
                CultureInfo.InvariantCulture, out var held)
                ? held
                : null;

    /// <summary>Its cluster ID; null if it reports none.</summary>
    public string? Deployment => Of("deployment") is { } id and not "none" ? id : null;

    /// <summary>The level of that epoch; null in a protocol without levels, and up to release 0.4.0.</summary>
    public int? Level =>
        int.TryParse(Of(UpgradeFinisher.StatusKey), CultureInfo.InvariantCulture, out var level) ? level : null;

    public bool IsJoint => Of("joint") == "yes";

    /// <summary>The voters of that epoch, as this replica reports them.</summary>
    public ImmutableArray<string> Voters => Of("voters")?.Split(' ') is { } voters ? [.. voters] : [];

    /// <summary>The in-sync replica set of that epoch, as in a chain; empty if a quorum is enough.</summary>
    public ImmutableArray<string> Needed => Of("take_part")?.Split(' ') is { } needed ? [.. needed] : [];

    /// <summary>The voters that it has heard from recently, including itself; empty if it reports none.</summary>
    public ImmutableArray<string> Heard => OfLinks(LinksActor.Hears) is { } hears ? [.. hears]
        : Of("heard")?.Split(' ') is { } heard ? [.. heard.Union(OfLinks(LinksActor.Active) ?? [])]
        : [];

    /// <summary>False up to release 0.4.0, which may not hear an idle peer for seconds after a restart.</summary>
    public bool HasKeepalives => OfLinks(LinksActor.Hears) is not null;

    /// <summary>The other processes with a peer's ID that it hears. An address is null if it is not known.</summary>
    public IEnumerable<(string Id, string? Address)> Duplicates => (OfLinks(LinksActor.Duplicates) ?? [])
        .Select(static text => text.Split('=', 2)).Select(static parts => (parts[0], parts.ElementAtOrDefault(1)));

    /// <summary>Why its own health check fails; null if it is ready.</summary>
    public HealthProblem? Health
    {
        get
        {
            if (Status is null || !Enum.TryParse<ReplicaState>(Status.State, ignoreCase: true, out var state))
            {
                return new(ProblemKind.NotRunning, Problem ?? "it does not answer");
            }

            RoleStatus[] roles =
            [
                .. Status.Roles.Select(static role => new RoleStatus(role.Key, [.. role.Value])),
                new(KernelRoles.Gateway, [new("leader", Status.Leader ?? "none")]),
            ];
            var needsLeader = KnownProtocols.Named(Status.Algorithm) is { NeedsLeader: true };
            return Status.Id != Id.ToString() ? new(ProblemKind.Faulty, $"replica {Status.Id} answers at its address")
                : state == ReplicaState.Running && OfLinks("diverged") is not null
                    ? new(ProblemKind.Faulty, "it may have diverged")
                : HealthProblem.Of(new ReplicaStatus(Id, state, Status.Reason, roles), needsLeader);
        }
    }

    /// <summary>Whether it runs and reports no problem of its own, such as a stalled disk or a divergence.</summary>
    public bool IsIntact => Health is not { IsFault: true };

    private bool HasVote => Status is not null && (Voters.IsEmpty || Voters.Contains(Id.ToString()));

    private string[]? OfLinks(string name) =>
        Status?.Roles.GetValueOrDefault(ReplicaHandle.LinksName)?.GetValueOrDefault(name)?.Split(' ');

    private string? Of(string name) => Status?.Roles.GetValueOrDefault(KernelRoles.Epochs)?.GetValueOrDefault(name);
}

/// <summary>The status of all replicas of a cluster at about the same time.</summary>
/// <param name="Leader">The leader with the highest ballot that any replica reports; null if none reports one.</param>
internal sealed record ClusterStatus(
    string Algorithm, ImmutableArray<ReplicaLine> Replicas, string? Leader, Ballot? Ballot)
{
    private static readonly JsonSerializerOptions Json =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    /// <summary>The replicas that have no port for the request.</summary>
    public IReadOnlyList<ReplicaId> Unasked { get; init; } = [];

    /// <summary>Whether most requests timed out, which may be a fault of the asking machine.</summary>
    public bool TimedOut { get; init; }

    /// <summary>The replicas that were not asked, because the name server did not answer.</summary>
    public IReadOnlyList<ReplicaId> Unresolved { get; init; } = [];

    /// <summary>The replica that knows the newest epoch; null if none reports an epoch.</summary>
    public ReplicaLine? NewestEpoch =>
        Replicas.Where(replica => replica.Epoch is not null).MaxBy(replica => replica.Epoch);

    /// <summary>Whether each object has an owner of its own.</summary>
    public bool HasOwners => Replicas.Any(static replica => replica.Ownership is not null);

    /// <summary>Whether the protocol is leaderless, so that any replica serves requests.</summary>
    public bool HasEqualReplicas =>
        ClusterOrder.IsLeaderless(Algorithm) || Replicas.Any(static replica => replica.Status?.Leaderless == true);

    /// <summary>The voters that answer and can raise the level of the epochs.</summary>
    public ReplicaId[] UpgradedVoters =>
        [.. Replicas.Where(line => line.Level is not null && !LacksVote(line)).Select(static line => line.Id)];

    /// <summary>Whether all voters are upgraded, but the cluster still uses only the earlier formats.</summary>
    public bool CanFinishUpgrade => NewestEpoch is { Level: < Epoch.NewestLevel, IsJoint: false } newest
        && UpgradedVoters.Length == newest.Voters.Length;

    public int Answering => Replicas.Count(replica => replica.Status is not null);

    /// <summary>
    /// Whether the replica answers, but is not a voter of the newest epoch. False in a joint epoch, because the old
    /// voters are not reported.
    /// </summary>
    public bool LacksVote(ReplicaLine replica) => replica.Status is not null
        && NewestEpoch is { IsJoint: false, Voters.IsEmpty: false } newest
        && (replica.Deployment is null || replica.Deployment == newest.Deployment)
        && !newest.Voters.Contains(replica.Id.ToString());

    public static async Task<ClusterStatus> ReadAsync(
        PaxiSettings settings, ReplicaApi rest, CancellationToken cancellation)
    {
        var answers = await rest.GetAllAsync(settings.Replicas, static _ => "/status", cancellation);
        return Combine(settings.Algorithm, settings.Replicas, answers);
    }

    /// <summary>The highest number of objects that any replica reports this one to own.</summary>
    public long SeenOwned(ReplicaId id) =>
        Replicas.Max(replica => replica.Ownership?.Owners.GetValueOrDefault(id.ToString()) ?? 0);

    /// <param name="algorithm">What the configuration says.</param>
    /// <param name="replicas">The replicas of the configuration.</param>
    /// <param name="answers">Their answers to <c>/status</c>, in the same order.</param>
    public static ClusterStatus Combine(
        string algorithm, ImmutableArray<ReplicaAddress> replicas, ImmutableArray<RestAnswer> answers) =>
        Of(algorithm, replicas, [.. answers.Select(Read)]) with
        {
            TimedOut = 2 * answers.Count(static answer => answer.IsLate || answer.IsLookupLate)
                > answers.Count(static answer => !answer.IsUnsupported),
            Unasked = [.. answers.Where(static answer => answer.IsUnsupported).Select(static answer => answer.Id)],
            Unresolved = [.. replicas.Where((_, index) => answers[index].IsLookupLate).Select(static one => one.Id)],
        };

    public static ClusterStatus Of(
        string algorithm, ImmutableArray<ReplicaAddress> replicas,
        ImmutableArray<(NodeStatus? Status, string? Problem)> statuses)
    {
        var (leader, ballot) = FindLeader(statuses.Select(read => read.Status));

        // A node that was removed from Akka.Cluster sees no members, or outdated ones.
        var answers = statuses.Select(static read => read.Status).OfType<NodeStatus>().ToList();
        var witness = answers.MaxBy(one => (
            answers.Count(other => other.Members.Any(member => (member?.Id, member?.Cluster) == (one.Id, "up"))),
            one.Id == leader));
        var executed = statuses.Select(read => Executed(read.Status)).ToImmutableArray();
        var most = executed.Max();
        return new ClusterStatus(
            witness?.Algorithm ?? algorithm,
            [.. replicas.Select((replica, index) => new ReplicaLine(
                replica, statuses[index].Status, statuses[index].Problem, executed[index], most - executed[index],
                Seen(witness, statuses[index].Status, replica.Id)))],
            leader, ballot);
    }

    private static (NodeStatus? Status, string? Problem) Read(RestAnswer answer)
    {
        if (answer.Body is null)
        {
            return (null, answer.Problem);
        }

        try
        {
            return JsonSerializer.Deserialize<NodeStatus>(answer.Body, Json)
                is { Id: not null, Members: not null, Roles: not null } status
                ? (status, null)
                : (null, "the server at this address is not a Paxi replica");
        }
        catch (JsonException)
        {
            return (null, "the server at this address is not a Paxi replica");
        }
    }

    private static (string? Leader, Ballot? Ballot) FindLeader(IEnumerable<NodeStatus?> statuses)
    {
        (string? Leader, Ballot? Ballot) best = (null, null);
        foreach (var status in statuses)
        {
            if (status?.Leader is { } leader && Actors.Ballot.TryParse(status.Ballot, out var ballot)
                && (best.Ballot is null || ballot > best.Ballot))
            {
                best = (leader, ballot);
            }
        }

        return best;
    }

    private static long? Executed(NodeStatus? status)
    {
        foreach (var role in status?.Roles.Values ?? [])
        {
            if (role.TryGetValue("executed", out var text)
                && long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var slot))
            {
                return slot;
            }
        }

        return null;
    }

    /// <summary>
    /// The observing replica lists only the members in its own file. A replica that joined later reports its own state,
    /// if it is in one cluster with the observer.
    /// </summary>
    private static string Seen(NodeStatus? witness, NodeStatus? own, ReplicaId id)
    {
        if (witness is null)
        {
            return "?";
        }

        var text = id.ToString();
        var members = own?.Members.Any(member => member.Id == witness.Id && member.Cluster == "up") == true
            ? witness.Members.Concat(own.Members)
            : witness.Members;
        return members.FirstOrDefault(member => member.Id == text) switch
        {
            null => "absent",
            { Cluster: "up", Reachable: false } => "unreachable",
            var member => member.Cluster,
        };
    }
}
