using System.Globalization;
using Paxi.Actors.Administration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>The output of <c>status</c>.</summary>
internal static class StatusScreen
{
    private const string None = "-";
    private const string NoVote = ReasonMarkers.NoVote;

    private const string FinishUpgrade = "Every voter is upgraded. When you no longer need a rollback, run "
        + "`paxi upgrade finish`. Until then, some features are unavailable.";

    public static void Print(CliContext context, ClusterStatus status)
    {
        var replicas = status.Replicas.Length;
        context.Out.WriteLine(Styled.Wrap(context, string.Create(CultureInfo.InvariantCulture,
            $"{Styled.Text(context, status.Algorithm, "bold")}, {status.Answering} of {replicas} replicas answer, "
                + $"{Leader(context, status)}{Epoch(status)}")));
        if (status.ClusterId is { } clusterId)
        {
            context.Out.WriteLine($"cluster ID {ValueText.Escape(clusterId)}");
        }

        context.Out.WriteLine();
        if (status.HasOwners)
        {
            OwnershipScreen.Print(context, status);
        }
        else if (status.HasEqualReplicas)
        {
            PrintEqual(context, status);
        }
        else
        {
            PrintLeader(context, status);
        }

        if (ReplicaQuota.Fullest(status) is { } quota)
        {
            context.Out.WriteLine($"\n{Styled.Wrap(context, quota.Summary)}");
        }

        PrintClusterIdConflicts(context, status);
        PrintAwaited(context, status);
        PrintReasons(context, status);
        if (status.Replicas.Where(status.LacksVote).Select(static replica => replica.Id).ToArray() is [_, ..] ids)
        {
            context.Out.WriteLine($"\n{Styled.Wrap(context, $"{string.Join(' ', ids)}: {NoVote}")}");
        }

        // A voter lists only the replicas that have asked it so far.
        if (status.Replicas.Select(static replica => replica.Epoch.DeferredJoins).MaxBy(static text => text?.Length)
            is { } deferred)
        {
            context.Out.WriteLine(Styled.Wrap(context, ValueText.Escape(deferred)));
        }

        if (status.CanFinishUpgrade)
        {
            context.Out.WriteLine($"\n{Styled.Wrap(context, FinishUpgrade)}");
        }
    }

    private static void PrintAwaited(CliContext context, ClusterStatus status)
    {
        var needed = status.NewestEpoch?.Epoch.InSync ?? [];
        var silent = status.Replicas.Where(static replica => replica.Status is null)
            .Select(static replica => replica.Id).Intersect(needed).ToArray();
        if (silent.Length > 0)
        {
            var until = silent.Length == needed.Length
                ? "to return: no other replica is known to have all data"
                : "to answer or to be removed from the chain";
            context.Out.WriteLine($"\n{Styled.Wrap(context, $"writes wait for {string.Join(", ", silent)} {until}")}");
            context.Out.WriteLine(Styled.Wrap(
                context,
                "the last replica with all data is never removed from the chain: start it, "
                + "with --join ADDRESS if its disk is lost"));
        }
    }

    /// <summary>
    /// More than one cluster ID indicates an error in the configuration or a data directory, and each cluster may have
    /// a leader.
    /// </summary>
    private static void PrintClusterIdConflicts(CliContext context, ClusterStatus status)
    {
        var deployments = status.Replicas.Where(static replica => replica.Epoch.ClusterId is not null)
            .GroupBy(static replica => replica.Epoch.ClusterId!, static replica => replica.Id).ToArray();
        if (deployments.Length > 1)
        {
            var each = deployments.Select(
                static group => $"{string.Join(' ', group)} in {ValueText.Escape(group.Key)}");
            var warning =
                $"cluster ID mismatch: these replicas form {deployments.Length} clusters, which share no data: "
                + $"{string.Join(", ", each)}";
            context.Out.WriteLine($"\n{Styled.Wrap(context, warning)}");
        }
    }

    private static void PrintLeader(CliContext context, ClusterStatus status)
    {
        var table = new TextTable("id", "state", "role", "ballot", "executed", "lag", "cluster", "address");
        foreach (var replica in status.Replicas)
        {
            table.Add(
                replica.Id.ToString(), State(replica), Role(replica), Ballot(replica), Number(replica.Executed),
                Lag(replica.Lag),
                Cluster(replica.Cluster), Address(replica));
        }

        table.Print(context);
    }

    private static void PrintEqual(CliContext context, ClusterStatus status)
    {
        var executes = status.Replicas
            .Any(static replica => replica.Parsed.Protocol is { Executed: not null, StoredObjects: null });
        var table = new TextTable("id", "state", executes ? "executed" : "holds", "cluster", "address");
        foreach (var replica in status.Replicas)
        {
            var state = replica is { Parsed.State: ReplicaState.Running, Role: { } role }
                ? new Cell(role, "yellow")
                : State(replica);
            table.Add(replica.Id.ToString(), state,
                Number(executes ? replica.Executed : replica.Parsed.Protocol.StoredObjects),
                Cluster(replica.Cluster), Address(replica));
        }

        table.Print(context);
    }

    /// <summary>One replica with every value of every role.</summary>
    public static void PrintOne(CliContext context, ReplicaLine replica, bool lacksVote)
    {
        var state = State(replica);
        var styled = Styled.Text(context, state.Text, state.Style);
        var reason = ReasonOf(replica);
        context.Out.WriteLine($"{replica.Id}  {styled}  {Address(replica)}  {reason}".TrimEnd());
        if (lacksVote && replica.Parsed.Reason?.Kind != ProblemKind.NoVote)
        {
            context.Out.WriteLine(NoVote);
        }

        foreach (var (role, values) in replica.Status?.Roles
            ?? new Dictionary<string, IReadOnlyDictionary<string, string>>())
        {
            context.Out.WriteLine();
            context.Out.WriteLine(Styled.Text(context, role, "bold"));
            var width = values.Keys.Select(name => name.Length).DefaultIfEmpty().Max();
            foreach (var (name, value) in values)
            {
                context.Out.WriteLine(
                    $"  {Styled.Text(context, name.PadRight(width), "dim")}  {ValueText.Escape(value)}");
            }
        }
    }

    public static void PrintJson(
        CliContext context, ClusterStatus status, bool hasRoles, QuorumCheck? check, bool? accessRulesDiffer,
        StatusRemarks? remarks) =>
        JsonLine.Print(context.Out, json =>
        {
            json.WriteString("algorithm", status.Algorithm);
            json.WriteString("cluster_id", status.ClusterId);
            json.WriteString("leader", status.Leader?.ToString());
            json.WriteString("ballot", status.Ballot?.ToString());
            GroupsScreen.WriteJson(json, status);
            JsonLine.WriteNumber(json, "epoch", status.NewestEpoch?.Epoch.Number);
            json.WritePropertyName("access_rules_differ");
            System.Text.Json.JsonSerializer.Serialize(json, accessRulesDiffer);
            if (status.CanFinishUpgrade)
            {
                json.WriteBoolean("can_finish_upgrade", true);
            }

            if (check is not null)
            {
                json.WritePropertyName("quorum");
                System.Text.Json.JsonSerializer.Serialize(json, check.HasQuorum);
                if (status.NewestEpoch?.Status?.Placement is { Rules.Length: > 0 })
                {
                    json.WritePropertyName("prefixes_without_quorum");
                    System.Text.Json.JsonSerializer.Serialize(json, check.Prefixes);
                }
            }

            remarks?.WriteJson(json);
            json.WriteStartArray("replicas");
            foreach (var replica in status.Replicas)
            {
                json.WriteStartObject();
                json.WriteString("id", replica.Id.ToString());
                json.WriteString("state", replica.Status?.State ?? "unreachable");
                json.WriteString("role", replica.Role);
                json.WriteString("leader", replica.Status?.Leader);
                json.WriteString("ballot", replica.Status?.Ballot);
                JsonLine.WriteNumber(json, "executed", replica.Executed);
                JsonLine.WriteNumber(json, "lag", replica.Lag);
                if (status.HasOwners)
                {
                    OwnershipScreen.WriteJson(json, replica);
                }

                ReplicaQuota.WriteJson(json, replica);
                json.WriteString("release", replica.Release);
                json.WriteString("cluster", replica.Cluster);
                json.WriteString("address", replica.Replica.Remote.ToString());
                json.WriteString("http_address", replica.Replica.Rest?.GetLeftPart(UriPartial.Authority));
                json.WriteString(
                    "reason", replica.Problem ?? (replica.Status?.Reason is { Length: > 0 } reason ? reason : null));
                if (hasRoles)
                {
                    json.WritePropertyName("roles");
                    System.Text.Json.JsonSerializer.Serialize(json, replica.Status?.Roles);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
            if (status.HasOwners)
            {
                OwnershipScreen.WriteZones(json, status);
            }
        });

    private static string Leader(CliContext context, ClusterStatus status) => status.HasOwners
        ? OwnershipScreen.Headline(status)
        : status.HasEqualReplicas
        ? "leaderless"
        : status.Leader is { } leader
        ? $"leader {Styled.Text(context, leader.ToString(), "bold green")}"
        : GroupsScreen.Headline(context, status) ?? Styled.Text(context, "no leader", "yellow");

    private static string ReasonOf(ReplicaLine replica) => replica.Health is { Kind: ProblemKind.CatchingUp } copy
        ? copy.Message
        : replica.Problem ?? replica.Status?.Reason ?? "";

    private static void PrintReasons(CliContext context, ClusterStatus status)
    {
        var reasons = status.Replicas
            .Where(replica => !status.LacksVote(replica) || replica.Health?.Kind != ProblemKind.NoVote)
            .GroupBy(ReasonOf, replica => replica.Id)
            .Where(group => group.Key.Length > 0)
            .ToArray();
        foreach (var (index, group) in reasons.Index())
        {
            var text = Styled.Wrap(context, $"{string.Join(' ', group)}: {ValueText.Escape(group.Key)}");
            context.Out.WriteLine($"{(index == 0 ? "\n" : "")}{text}");
        }
    }

    /// <summary>The replica's state, taking into account whether it is joining or has left.</summary>
    internal static Cell State(ReplicaLine replica) => replica switch
    {
        { Status: null } => new Cell("no answer", "red"),
        { Parsed.State: ReplicaState.Running, Ownership: not null, Role: { } role } => new Cell(role, "yellow"),
        { Parsed.State: ReplicaState.Running } => new Cell("running", "green"),
        { Parsed.State: ReplicaState.Failed } => new Cell("failed", "red"),
        _ => new Cell(ValueText.Escape(replica.Status.State ?? None), "yellow"),
    };

    private static Cell Role(ReplicaLine replica) =>
        replica is { IsLeader: true, Role: { } role } ? new Cell(role, "bold green") : replica.Role ?? None;

    private static string Ballot(ReplicaLine replica) =>
        replica.Parsed.Gateway.Ballot is { IsZero: false } ballot ? ballot.ToString() : None;

    private static Cell Lag(long? lag) => lag is > 0 ? new Cell(Number(lag), "yellow") : Number(lag);

    public static Cell Cluster(string cluster) =>
        cluster is MemberState.Up ? cluster : new Cell(ValueText.Escape(cluster), "yellow");

    public static string Address(ReplicaLine replica) =>
        replica.Replica.Rest?.GetLeftPart(UriPartial.Authority) ?? replica.Replica.Remote.ToString();

    private static string Epoch(ClusterStatus status) => status.NewestEpoch?.Epoch is { } newest
        ? string.Create(
            CultureInfo.InvariantCulture,
            $", epoch {newest.Number}{(newest.IsJoint ? " (joint)" : "")} with {newest.Voters.Length} voters")
        : "";

    private static string Number(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? None;
}
