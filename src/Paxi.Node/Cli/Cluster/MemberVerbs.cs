using System.CommandLine;
using Paxi.Actors;

namespace Paxi.Node.Cli;

/// <summary><c>members leave remove</c>: who votes, and how that changes. (A zone joins by starting its nodes, with <c>paxi server --join</c>.)</summary>
internal static class MemberVerbs
{
    private const string MayYet = "the change was asked for and may yet come into force; paxi members tells";

    /// <summary>How long a change is waited for; the replicas take it back after their own time (epochs.change-timeout).</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(70);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private static readonly string[] s_notes =
    [
        "One change at a time. Works on the machine of a replica that stays; from elsewhere when the cluster runs with paxi.epochs.changes = on, or admin = on as the samples do.",
        "Exit status: 0 in force, 1 not made, 3 not known: no answer in time, or interrupted after it was asked for.",
    ];

    public static IEnumerable<Verb> Create(CliContext context) => [Members(context), Leave(context), Remove(context)];

    private static Verb Members(CliContext context)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var verb = new Verb("members", VerbGroup.Inspect, "Who votes, and since which epoch", "paxi members");
        verb.Add(config);
        verb.Add(json);
        verb.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var answers = await cluster.Rest.GetAllAsync(cluster.Settings.Replicas, static _ => "/members", cancellation);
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
        var verb = new Verb("leave", VerbGroup.Run, "A zone gives up its votes and goes", "paxi leave 4") { Notes = s_notes };
        verb.Add(zone);
        return Changes(context, verb, (parsed, voters) =>
        {
            var left = parsed.GetRequiredValue(zone);
            ReplicaId[] members = [.. voters.Where(voter => voter.Zone == left)];
            return members.Length > 0 ? members : throw new UsageException($"zone {left} has no voter; the voters are {string.Join(", ", voters)}");
        });
    }

    private static Verb Remove(CliContext context)
    {
        var id = Inputs.Replica("ID", "the replica, which may be down for good");
        var verb = new Verb("remove", VerbGroup.Run, "Take a replica's vote", "paxi remove 4.1") { Notes = s_notes };
        verb.Add(id);
        return Changes(context, verb, (parsed, voters) =>
        {
            var removed = parsed.GetRequiredValue(id);
            return voters.Contains(removed) ? [removed] : throw new UsageException($"{removed} is no voter; the voters are {string.Join(", ", voters)}");
        });
    }

    private static Verb Changes(CliContext context, Verb verb, Func<ParseResult, ReplicaId[], ReplicaId[]> find)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        verb.Add(config);
        verb.Add(json);
        verb.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var answers = await cluster.Rest.GetAllAsync(cluster.Settings.Replicas, static _ => "/members", cancellation);
            if (Newest(answers) is not { } before)
            {
                context.Error.WriteLine($"{context.NameOf(verb.Name)}: no replica answers");
                return ExitStatus.Failed;
            }

            var removed = find(parsed, VotersOf(before));
            if (!VotersOf(before).Except(removed).Any())
            {
                throw new UsageException($"no voter would be left; the voters are {string.Join(", ", VotersOf(before))}");
            }

            var staying = answers.Where(answer => answer.Body is not null && VotersOf(answer.Body).Contains(answer.Id) && !removed.Contains(answer.Id)).ToArray();
            if (staying.Length == 0)
            {
                context.Error.WriteLine($"{context.NameOf(verb.Name)}: no voter that stays answers");
                return ExitStatus.Failed;
            }

            cancellation.ThrowIfCancellationRequested();
            try
            {
                var answer = await AskAsync(
                    cluster, [.. staying.Select(static voter => voter.Id)],
                    $"/members?remove={string.Join(',', removed)}", cancellation);
                if (answer.Problem is { } problem)
                {
                    context.Error.WriteLine($"{context.NameOf(verb.Name)}: {problem}{(answer.IsUndecided ? $"; {MayYet}" : "")}");
                    return answer.IsUndecided ? ExitStatus.Undecided : ExitStatus.Failed;
                }

                return await WaitAsync(context, verb, cluster, answer.Id, removed, parsed.GetValue(json), cancellation);
            }
            catch (OperationCanceledException)
            {
                context.Error.WriteLine($"{context.NameOf(verb.Name)}: interrupted; {MayYet}");
                return ExitStatus.Undecided;
            }
        });
        return verb;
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

    /// <summary>Asks for the change, one after the other until one does not forbid it: each takes it from its own machine, and which of them is here only they know.</summary>
    public static async Task<RestAnswer> AskAsync(
        IClusterAccess cluster, IReadOnlyList<ReplicaId> replicas, string path, CancellationToken cancellation)
    {
        for (var index = 0; ; index++)
        {
            var answer = await cluster.Rest.GetAsync(cluster.Settings.Find(replicas[index]), path, cancellation);
            if (!answer.IsForbidden || index == replicas.Count - 1)
            {
                return answer;
            }
        }
    }

    private static async Task<int> WaitAsync(
        CliContext context, Verb verb, IClusterAccess cluster, ReplicaId driver, ReplicaId[] removed, bool isJson, CancellationToken cancellation)
    {
        for (var until = DateTime.UtcNow + Patience; DateTime.UtcNow < until;)
        {
            var answer = await cluster.Rest.GetAsync(cluster.Settings.Find(driver), "/members", cancellation);
            if (answer.Body is { } now && !IsJoint(now) && !VotersOf(now).Intersect(removed).Any())
            {
                Print(context, now.Trim(), isJson);
                return ExitStatus.Good;
            }

            await Task.Delay(Pause, cancellation);
        }

        context.Error.WriteLine($"{context.NameOf(verb.Name)}: not in force after {Patience.TotalSeconds} s; paxi members tells");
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

    /// <summary>Of a line as "epoch 3: 1.1, 1.2"; in a joint one everybody who has a vote.</summary>
    private static ReplicaId[] VotersOf(string line) =>
    [
        .. line[(line.IndexOf(':') + 1)..].Split([' ', ',', ';', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(word => ReplicaId.TryParse(word, out var id) ? id : default).Where(id => id != default).Distinct(),
    ];
}
