using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>members leave remove</c>: shows and changes the voters. A zone joins by starting its nodes with
/// <c>paxi server --join</c>.
/// </summary>
internal static class MemberSubcommands
{
    private static readonly string[] s_notes =
    [
        "Only one membership change can run at a time. It needs the permission members. Without users, run the "
        + "command on the machine of a replica that remains a voter.",
        "Exit status: 0 the change is complete, 1 it was not made, 3 the outcome is unknown because the command timed "
        + "out or was interrupted.",
    ];

    public static IEnumerable<Subcommand> Create(CliContext context) =>
        [Members(context), Leave(context), Remove(context)];

    private static Subcommand Members(CliContext context)
    {
        var subcommand =
            new Subcommand("members", HelpGroup.Inspect, "Show the voters and the current epoch", "paxi members");
        return WithSurvey(context, subcommand, (_, found, _) =>
        {
            Print(context, found.Epoch, found.IsJson);
            return Task.FromResult(ExitStatus.Good);
        });
    }

    private static Subcommand Leave(CliContext context)
    {
        var zone = Inputs.Zone();
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "with wpaxos: remove a zone that is lost for good, and give up the writes that only it has",
            Arity = ArgumentArity.Zero,
        };
        var lockTtl = Inputs.Optional<double>(
            "--lock-ttl", "S",
            "required with --accept-loss: the longest TTL of any lock or lease; keys that may lose writes stay "
            + "unavailable for this long",
            $"a number of seconds, 0 to {RemoveLostZone.MaxSeconds}, or a duration such as 2m",
            static (string text, out double seconds) =>
                Durations.TryParse(text, 0, RemoveLostZone.MaxSeconds, out seconds));
        var subcommand = new Subcommand(
            "leave", HelpGroup.Run, "Remove all replicas of a zone from the voters", "paxi leave 4")
        {
            Notes = ["If the zone is lost, run the command without --accept-loss to see what may be lost.", .. s_notes],
        };
        subcommand.Add(zone);
        subcommand.Add(acceptLoss);
        subcommand.Add(lockTtl);
        return WithSurvey(context, subcommand, async (parsed, found, cancellation) =>
        {
            var (left, voters) = (parsed.GetRequiredValue(zone), found.Epoch.Members);
            ReplicaId[] members = [.. voters.Where(voter => voter.Zone == left)];
            var lost = new LostZoneRemoval(context, found.Cluster, (ushort)left, found.Answers, [.. voters]);
            if (parsed.GetValue(acceptLoss))
            {
                // Only the lost zone may know a lock, so no default and no survivor can tell how long it lasts.
                var seconds = parsed.GetValue(lockTtl)
                    ?? throw new UsageException($"--accept-loss needs --lock-ttl. {LostZoneRemoval.LockTtlAdvice}");
                return await WithWarningAsync(context, found, members, () => RemoveLostAsync(seconds), cancellation);
            }

            if (parsed.GetValue(lockTtl) is not null || members.Length == 0)
            {
                throw new UsageException(members.Length == 0
                    ? $"zone {left} has no voter; the voters are {string.Join(", ", voters)}"
                    : "--lock-ttl needs --accept-loss");
            }

            var status = await RemoveAsync(context, subcommand, found, members, cancellation);
            if (status != ExitStatus.Good && !cancellation.IsCancellationRequested)
            {
                await lost.SuggestAsync(cancellation);
            }

            return status;

            Task<int> RemoveLostAsync(double lockSeconds) => lost.RunAsync(
                (int)Math.Ceiling(lockSeconds), found.Epoch,
                epoch => Print(context, epoch, found.IsJson), cancellation);
        });
    }

    private static Subcommand Remove(CliContext context)
    {
        var id = Inputs.Replica("ID", "the replica to remove; it does not have to be running");
        var subcommand = new Subcommand(
            "remove", HelpGroup.Run, "Remove one replica from the voters", "paxi remove 4.1")
        {
            Notes = s_notes,
        };
        subcommand.Add(id);
        return WithSurvey(context, subcommand, (parsed, found, cancellation) =>
        {
            var (removed, voters) = (parsed.GetRequiredValue(id), found.Epoch.Members);
            return voters.Contains(removed)
                ? RemoveAsync(context, subcommand, found, [removed], cancellation)
                : throw new UsageException($"{removed} is not a voter; the voters are {string.Join(", ", voters)}");
        });
    }

    private static Subcommand WithSurvey(
        CliContext context, Subcommand subcommand, Func<ParseResult, Survey, CancellationToken, Task<int>> run)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var answers = await cluster.Admin.AskAllAsync(cluster.Settings.Replicas, AdminCalls.Members, cancellation);
            AdminClient.RequireSupport(answers);
            if (Newest(answers) is not { } before)
            {
                context.Error.WriteLine($"{context.NameOf(subcommand.Name)}: no replica answers");
                return ExitStatus.Failed;
            }

            return await run(parsed, new Survey(cluster, answers, before, parsed.GetValue(json)), cancellation);
        });
        return subcommand;
    }

    private static async Task<int> RemoveAsync(
        CliContext context, Subcommand subcommand, Survey found, ReplicaId[] removed, CancellationToken cancellation)
    {
        var (cluster, _, before, isJson) = found;
        if (!before.Members.Except(removed).Any())
        {
            throw new UsageException(
                $"no voter would be left; the voters are {string.Join(", ", before.Members)}");
        }

        var staying = found.AnsweringVoters.Except(removed).ToArray();
        if (staying.Length == 0)
        {
            context.Error.WriteLine($"{context.NameOf(subcommand.Name)}: none of the remaining voters answers");
            return ExitStatus.Failed;
        }

        var request = new ChangeRequest<Epoch>(cluster, AdminCalls.Remove(removed))
        {
            ResultIn = epoch => epoch.Voters.Intersect(removed).Any() ? null : epoch,
        };
        return await WithWarningAsync(context, found, removed, SendAsync, cancellation);

        async Task<int> SendAsync() => (await request.SendAsync(staying, cancellation)).Report(
            context, subcommand.Name, "run `paxi members` to check", epoch => Print(context, epoch, isJson));
    }

    private static Task<int> WithWarningAsync(
        CliContext context, Survey found, ReplicaId[] removed, Func<Task<int>> remove, CancellationToken cancellation)
    {
        var staying = found.AnsweringVoters.Except(removed).Select(found.Cluster.Settings.Find);
        return new ToleranceWarning(context, found.Cluster.Admin, [.. staying])
            .AroundAsync(found.Epoch.Members, removed, remove, cancellation);
    }

    private static void Print(CliContext context, Epoch epoch, bool isJson)
    {
        if (!isJson)
        {
            context.Out.WriteLine(MembersLine.Format(epoch));
            return;
        }

        JsonLine.Print(context.Out, json =>
        {
            json.WriteString("outcome", "done");
            json.WriteNull("error");
            json.WriteNumber("epoch", epoch.Number);
            json.WriteBoolean("joint", epoch.IsJoint);
            json.WriteStartArray("voters");
            foreach (var voter in epoch.Members)
            {
                json.WriteStringValue(voter.ToString());
            }

            json.WriteEndArray();
        });
    }

    /// <inheritdoc cref="AdminClient.AskUntilAllowedAsync"/>
    public static Task<ReplicaAnswer<T>> AskAsync<T>(
        IClusterAccess cluster, IReadOnlyList<ReplicaId> ids, AdminCall<T> request, CancellationToken cancellation)
        where T : class => AdminClient.AskUntilAllowedAsync(
        ids, id => cluster.Admin.AskAsync(cluster.Settings.Find(id), request, cancellation));

    private static Epoch? Newest(IEnumerable<ReplicaAnswer<Epoch>> answers) =>
        answers.Select(static answer => answer.Value).MaxBy(static epoch => epoch?.Number ?? 0);

    /// <summary>What the replicas report about the members, before any change.</summary>
    /// <param name="Epoch">The newest epoch among the answers.</param>
    private sealed record Survey(
        IClusterAccess Cluster, IReadOnlyList<ReplicaAnswer<Epoch>> Answers, Epoch Epoch, bool IsJson)
    {
        public IEnumerable<ReplicaId> AnsweringVoters => Answers
            .Where(static answer => answer.Value?.Members.Contains(answer.Id) == true)
            .Select(static answer => answer.Id);
    }
}
