using Paxi.Actors.Gateway;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary><c>paxi quota</c> shows how full the store is, and <c>paxi quota SIZE</c> changes the quota.</summary>
internal static class QuotaSubcommand
{
    private const string Name = "quota";
    private const string MayComplete = "the change may still complete; run `paxi quota` to check";
    private const int MaxPolls = 40;
    private const int MinFreeBytes = 1024;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public static Subcommand Create(CliContext context)
    {
        var size = Inputs.OptionalText(
            "SIZE",
            "the new quota for every replica, such as 512m or 1.5 GB; the word 'default' returns each "
            + "replica to its configured or automatic quota");
        var unit = Inputs.OptionalText("UNIT", "the unit of SIZE, if a space separates them");
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(
            Name, HelpGroup.Inspect, "Show or set the size limit of the store", "paxi quota")
        {
            Notes =
            [
                "A change needs a majority of the voters, and the permission members. Without users, run the command "
                + "on a replica's machine.",
                "Exit status: 0 success, 1 not changed, 3 unknown whether the change will complete.",
            ],
        };
        subcommand.Add(size);
        subcommand.Add(unit);
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var wanted = ReadSize(parsed.GetValue(size), parsed.GetValue(unit));
            var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
            return wanted is { } bytes
                ? await ChangeAsync(context, cluster, status, bytes, parsed.GetValue(json), cancellation)
                : Print(context, status, parsed.GetValue(json));
        });
        return subcommand;
    }

    private static long? ReadSize(string? size, string? unit) =>
        (unit is null ? size : $"{size} {unit}") is not { } text ? null
        : QuotaEndpoint.TryParseSize(text, out var bytes) ? bytes
        : throw new UsageException($"SIZE must be a size such as 512m or 20g, or default; got {Inputs.Quote(text)}");

    /// <summary>
    /// Reads the version from a majority and waits until a majority has stored the next one. Any two majorities share a
    /// replica, so a later change always replaces an earlier one.
    /// </summary>
    private static async Task<int> ChangeAsync(
        CliContext context, IClusterAccess cluster, ClusterStatus status, long bytes, bool isJson,
        CancellationToken cancellation)
    {
        if (!HoldsForMajority(status, static _ => true))
        {
            return Fail(context, ExitStatus.Failed,
                "nothing was changed: a majority of the voters must run and report a quota, which a custom state "
                + "machine lacks; run `paxi status`");
        }

        var replicas = ReplicaQuota.All(status);
        var version = replicas.Max(static replica => replica.Version) + 1;
        var request = AdminCalls.ChangeQuota(version, bytes);
        try
        {
            var answer = await MemberSubcommands.AskAsync(
                cluster, [.. replicas.Select(static replica => replica.Id)], request, cancellation);
            if (answer.Problem is { } problem)
            {
                return answer.IsUndecided ? Fail(context, ExitStatus.Undecided, $"{problem}; {MayComplete}")
                    : Fail(context, ExitStatus.Failed, problem);
            }

            for (var poll = 0; poll < MaxPolls; poll++)
            {
                await Task.Delay(PollInterval, cancellation);
                status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
                if (HoldsForMajority(status, replica => replica.Version >= version && replica.Set == bytes))
                {
                    WarnAboveDefault(context, status);
                    WarnIfFull(context, status);
                    return Print(context, status, isJson);
                }
            }

            return Fail(context, ExitStatus.Undecided, $"a majority has not confirmed it in time; {MayComplete}");
        }
        catch (OperationCanceledException)
        {
            return Fail(context, ExitStatus.Undecided, $"interrupted; {MayComplete}");
        }
    }

    private static bool HoldsForMajority(ClusterStatus status, Func<ReplicaQuota, bool> condition) =>
        status.NewestEpoch?.Epoch.Voters is { } voters && voters.Length < 2 * ReplicaQuota.All(status)
            .Count(replica => voters.Contains(replica.Id) && condition(replica));

    private static void WarnAboveDefault(CliContext context, ClusterStatus status)
    {
        if (ReplicaQuota.All(status).MinBy(static replica => replica.Default) is { } min && min.Set > min.Default)
        {
            context.Error.WriteLine(
                $"warning: the default of replica {min.Id} is {StoreQuota.Format(min.Default)}; "
                + "make sure that it has the memory for more");
        }
    }

    /// <summary>A forgotten unit, as in <c>paxi quota 20</c>, must not stop all writes silently.</summary>
    private static void WarnIfFull(CliContext context, ClusterStatus status)
    {
        if (ReplicaQuota.All(status).MaxBy(static replica => replica.Used) is { Set: > 0 } max
            && max.Set - max.Used < MinFreeBytes)
        {
            context.Error.WriteLine(
                $"warning: a quota of {StoreQuota.Format(max.Set)} leaves no room for writes; "
                + "a SIZE without a unit, such as m or g, is in bytes");
        }
    }

    private static int Print(CliContext context, ClusterStatus status, bool isJson)
    {
        if (ReplicaQuota.All(status).Length == 0)
        {
            return Fail(context, ExitStatus.Failed,
                "no replica reports a quota, which a custom state machine lacks; run `paxi status`");
        }

        if (isJson)
        {
            PrintJson(context, status);
            return ExitStatus.Good;
        }

        var table = new TextTable("id", "used", "quota", "full", "source");
        foreach (var replica in status.Replicas)
        {
            if (ReplicaQuota.Of(replica) is { } quota)
            {
                table.Add(replica.Id.ToString(), StoreQuota.Format(quota.Used), StoreQuota.Format(quota.Quota),
                    quota.Percent, quota.Source);
            }
            else
            {
                table.Add(replica.Id.ToString(), "-", "-", "-", replica.Status is null ? "no answer" : "none");
            }
        }

        table.Print(context);
        if (ReplicaQuota.Fullest(status) is { } fullest)
        {
            context.Out.WriteLine(
                StoreQuota.DescribeUsage(fullest.Id, fullest.Used, fullest.Live, fullest.OldVersions));
        }

        return ExitStatus.Good;
    }

    private static void PrintJson(CliContext context, ClusterStatus status) => JsonLine.Print(context.Out, json =>
    {
        json.WriteString("outcome", "done");
        json.WriteNull("error");
        json.WriteStartArray("replicas");
        foreach (var replica in status.Replicas)
        {
            json.WriteStartObject();
            json.WriteString("id", replica.Id.ToString());
            ReplicaQuota.WriteJson(json, replica);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    private static int Fail(CliContext context, int status, string reason)
    {
        context.Error.WriteLine($"{context.NameOf(Name)}: {reason}");
        return status;
    }
}
