using System.CommandLine;
using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>members leave remove</c>: shows and changes the voters. A zone joins by starting its nodes with
/// <c>paxi server --join</c>.
/// </summary>
internal static class MemberSubcommands
{
    /// <summary>Three times the default TTL of a lock.</summary>
    private const int DefaultLockSeconds = 30;

    private const string MayComplete = "the change was requested and may still complete; run `paxi members` to check";

    /// <summary>
    /// How long to wait for a change. The replicas roll it back after their own timeout (epochs.change-timeout).
    /// </summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(70);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private static readonly string[] s_notes =
    [
        "Only one membership change can run at a time. Run the command on the machine of a replica that remains a "
        + "voter. It also works from other machines if the cluster sets paxi.epochs.changes = on or "
        + "paxi.admin = on.",
        "Exit status: 0 the change is complete, 1 it was not made, 3 the outcome is unknown because the command timed "
        + "out or was interrupted.",
    ];

    public static IEnumerable<Verb> Create(CliContext context) => [Members(context), Leave(context), Remove(context)];

    private static Verb Members(CliContext context)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var verb = new Verb("members", VerbGroup.Inspect, "Show the voters and the current epoch", "paxi members");
        verb.Add(config);
        verb.Add(json);
        verb.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var answers = await cluster.Rest.GetAllAsync(
                cluster.Settings.Replicas, static _ => "/members", cancellation);
            if (Newest(answers) is not { } newest)
            {
                context.Error.WriteLine($"{context.NameOf("members")}: no replica answers");
                return ExitStatus.Failed;
            }

            Print(context, newest, parsed.GetValue(json));
            return ExitStatus.Good;
        });
        return verb;
    }

    private static Verb Leave(CliContext context)
    {
        var zone = Inputs.Zone();
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "with wpaxos: remove a zone that is lost for good, and give up the writes that only it has",
            Arity = ArgumentArity.Zero,
        };
        var lockTtl = Inputs.Optional<double>(
            "--lock-ttl", "S",
            "with --accept-loss: the longest TTL of any lock or lease; keys that may lose writes stay unavailable "
            + $"for this long (default: {DefaultLockSeconds})",
            $"a number of seconds, 0 to {RemoveLostZone.MaxSeconds}, or a duration such as 2m",
            static (string text, out double seconds) =>
                Durations.TryParse(text, 0, RemoveLostZone.MaxSeconds, out seconds));
        var verb = new Verb("leave", VerbGroup.Run, "Remove all replicas of a zone from the voters", "paxi leave 4")
        {
            Notes = ["If the zone is lost, run the command without --accept-loss to see what may be lost.", .. s_notes],
        };
        verb.Add(zone);
        verb.Add(acceptLoss);
        verb.Add(lockTtl);
        return Changes(context, verb, async (parsed, found, cancellation) =>
        {
            var (left, voters) = (parsed.GetRequiredValue(zone), VotersOf(found.Epoch));
            ReplicaId[] members = [.. voters.Where(voter => voter.Zone == left)];
            var lost = new LostZoneRemoval(context, found.Cluster, left, found.Answers, voters);
            if (parsed.GetValue(acceptLoss))
            {
                return await lost.RunAsync(
                    (int)Math.Ceiling(parsed.GetValue(lockTtl) ?? DefaultLockSeconds), found.Epoch,
                    epoch => Print(context, epoch, found.IsJson), cancellation);
            }

            if (parsed.GetValue(lockTtl) is not null || members.Length == 0)
            {
                throw new UsageException(members.Length == 0
                    ? $"zone {left} has no voter; the voters are {string.Join(", ", voters)}"
                    : "--lock-ttl needs --accept-loss");
            }

            var status = await RemoveAsync(context, verb, found, members, cancellation);
            if (status != ExitStatus.Good && !cancellation.IsCancellationRequested)
            {
                await lost.SuggestAsync(cancellation);
            }

            return status;
        });
    }

    private static Verb Remove(CliContext context)
    {
        var id = Inputs.Replica("ID", "the replica to remove; it does not have to be running");
        var verb = new Verb("remove", VerbGroup.Run, "Remove one replica from the voters", "paxi remove 4.1")
        {
            Notes = s_notes,
        };
        verb.Add(id);
        return Changes(context, verb, (parsed, found, cancellation) =>
        {
            var (removed, voters) = (parsed.GetRequiredValue(id), VotersOf(found.Epoch));
            return voters.Contains(removed)
                ? RemoveAsync(context, verb, found, [removed], cancellation)
                : throw new UsageException($"{removed} is not a voter; the voters are {string.Join(", ", voters)}");
        });
    }

    private static Verb Changes(
        CliContext context, Verb verb, Func<ParseResult, Survey, CancellationToken, Task<int>> change)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        verb.Add(config);
        verb.Add(json);
        verb.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var answers = await cluster.Rest.GetAllAsync(
                cluster.Settings.Replicas, static _ => "/members", cancellation);
            if (Newest(answers) is not { } before)
            {
                context.Error.WriteLine($"{context.NameOf(verb.Name)}: no replica answers");
                return ExitStatus.Failed;
            }

            return await change(parsed, new Survey(cluster, answers, before, parsed.GetValue(json)), cancellation);
        });
        return verb;
    }

    private static async Task<int> RemoveAsync(
        CliContext context, Verb verb, Survey found, ReplicaId[] removed, CancellationToken cancellation)
    {
        var (cluster, answers, before, isJson) = found;
        if (!VotersOf(before).Except(removed).Any())
        {
            throw new UsageException(
                $"no voter would be left; the voters are {string.Join(", ", VotersOf(before))}");
        }

        var staying = answers.Where(answer => answer.Body is not null && VotersOf(answer.Body).Contains(answer.Id)
            && !removed.Contains(answer.Id)).ToArray();
        if (staying.Length == 0)
        {
            context.Error.WriteLine($"{context.NameOf(verb.Name)}: none of the remaining voters answers");
            return ExitStatus.Failed;
        }

        cancellation.ThrowIfCancellationRequested();
        try
        {
            // Only this response carries the reason for a refusal, so the replica must hold it until the change ends.
            var clock = Stopwatch.StartNew();
            using var api = new ReplicaApi(cluster.CreateHttpClient(), ChangeTimeout + ReplicaApi.CallTimeout);
            var path = FormattableString.Invariant(
                $"/members?remove={string.Join(',', removed)}&wait={ChangeTimeout.TotalSeconds}");
            var answer = await ReplicaApi.AskUntilAllowedAsync(
                [.. staying.Select(static voter => voter.Id)],
                voter => api.GetAsync(cluster.Settings.Find(voter), path, cancellation));
            if (answer.Problem is { } problem)
            {
                context.Error.WriteLine(
                    $"{context.NameOf(verb.Name)}: {problem}{(answer.IsUndecided ? $"; {MayComplete}" : "")}");
                return answer.IsUndecided ? ExitStatus.Undecided : ExitStatus.Failed;
            }

            return await WaitAsync(context, verb, cluster, answer.Id, removed, isJson, clock, cancellation);
        }
        catch (OperationCanceledException)
        {
            context.Error.WriteLine($"{context.NameOf(verb.Name)}: interrupted; {MayComplete}");
            return ExitStatus.Undecided;
        }
    }

    private static void Print(CliContext context, string epoch, bool isJson)
    {
        if (!isJson)
        {
            context.Out.WriteLine(epoch);
            return;
        }

        JsonLine.Print(context.Out, json =>
        {
            json.WriteString("outcome", "done");
            json.WriteNull("error");
            json.WriteNumber("epoch", NumberOf(epoch));
            json.WriteBoolean("joint", IsJoint(epoch));
            json.WriteStartArray("voters");
            foreach (var voter in VotersOf(epoch).Order())
            {
                json.WriteStringValue(voter.ToString());
            }

            json.WriteEndArray();
        });
    }

    private static bool IsJoint(string line) => line.Contains("jointly", StringComparison.Ordinal);

    /// <summary>
    /// Sends the request to one replica after another until one does not forbid it. Each accepts it from its own
    /// machine, and only the replicas know which of them is local.
    /// </summary>
    public static Task<RestAnswer> AskAsync(
        IClusterAccess cluster, IReadOnlyList<ReplicaId> replicas, string path, CancellationToken cancellation) =>
        ReplicaApi.AskUntilAllowedAsync(
            replicas, replica => cluster.Rest.GetAsync(cluster.Settings.Find(replica), path, cancellation));

    /// <summary>Polls the voters, because a replica of release 0.3.0 or earlier ignores <c>wait</c>.</summary>
    private static async Task<int> WaitAsync(
        CliContext context, Verb verb, IClusterAccess cluster, ReplicaId driver, ReplicaId[] removed, bool isJson,
        Stopwatch clock, CancellationToken cancellation)
    {
        do
        {
            var answer = await cluster.Rest.GetAsync(cluster.Settings.Find(driver), "/members", cancellation);
            if (answer.Body is { } now && !IsJoint(now) && !VotersOf(now).Intersect(removed).Any())
            {
                Print(context, now.Trim(), isJson);
                return ExitStatus.Good;
            }

            await Task.Delay(Pause, cancellation);
        }
        while (clock.Elapsed < ChangeTimeout);

        context.Error.WriteLine(
            $"{context.NameOf(verb.Name)}: the membership change timed out after {ChangeTimeout.TotalSeconds} s "
            + "and may still complete; run `paxi members` to check");
        return ExitStatus.Undecided;
    }

    /// <summary>The line of the highest epoch among the answers.</summary>
    private static string? Newest(IEnumerable<RestAnswer> answers) => answers
        .Where(answer => answer.Body is not null)
        .Select(answer => answer.Body!.Trim())
        .OrderByDescending(NumberOf)
        .FirstOrDefault();

    private static long NumberOf(string line) =>
        line.Split(' ', ':') is [_, var number, ..] && long.TryParse(number, out var value) ? value : 0;

    /// <summary>
    /// Parses a line such as "epoch 3: 1.1, 1.2". For a joint epoch, it returns the old and the new voters.
    /// </summary>
    public static ReplicaId[] VotersOf(string line) =>
    [
        .. line[(line.IndexOf(':') + 1)..].Split([' ', ',', ';', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(word => ReplicaId.TryParse(word, out var id) ? id : default).Where(id => id != default).Distinct(),
    ];

    /// <summary>What a subcommand knows before it requests a change.</summary>
    /// <param name="Epoch">The line of the newest epoch among the answers.</param>
    private sealed record Survey(IClusterAccess Cluster, IReadOnlyList<RestAnswer> Answers, string Epoch, bool IsJson);
}
