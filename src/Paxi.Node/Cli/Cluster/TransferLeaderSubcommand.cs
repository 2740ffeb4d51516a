using Paxi.Actors;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary><c>paxi transfer-leader ID</c> makes another voter the leader.</summary>
internal static class TransferLeaderSubcommand
{
    private const string Name = "transfer-leader";
    private const string Check = "run `paxi status` to check";

    public static Subcommand Create(CliContext context)
    {
        var id = Inputs.Replica("ID", "the voter that becomes the leader");
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(Name, HelpGroup.Run, "Make another voter the leader", $"paxi {Name} 1.2")
        {
            Notes =
            [
                "The protocol must have one leader, as paxos and raft do. In wpaxos, each key has its own owner.",
                "The command finds the current leader and sends it the request. It needs the permission members. "
                + "Without users, run it on the leader's machine. A leader that gets SIGTERM transfers "
                + "its leadership automatically.",
                "Exit status: 0 the replica is the leader, 1 nothing was changed, 2 ID is not a voter, 3 unknown "
                + "whether the transfer will complete.",
            ],
        };
        subcommand.Add(id);
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var target = parsed.GetRequiredValue(id);
            var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
            if (status.Answering == 0)
            {
                return Fail(context, ExitStatus.Failed, "no replica answers");
            }

            RequireVoter(status, target);

            // If there is no leader, any replica can say why.
            var asked = status.Replicas.FirstOrDefault(
                replica => status.Leader is null ? replica.Status is not null : replica.Id == status.Leader);
            if (asked?.Status is null)
            {
                var problem = asked?.Problem ?? "it is not in the configuration file; use --at";
                return Fail(context, ExitStatus.Failed, $"the leader {status.Leader} cannot be asked: {problem}");
            }

            cancellation.ThrowIfCancellationRequested();
            try
            {
                var answer = await cluster.Admin.AskAsync(
                    asked.Replica, AdminCalls.TransferLeadership(target), cancellation);
                return answer.Kind == AnswerKind.Forbidden && status.Leader is not null
                    ? Fail(context, ExitStatus.Failed, $"the leader {status.Leader} refused: {answer.Problem}")
                    : Report(context, answer, target, parsed.GetValue(json));
            }
            catch (OperationCanceledException)
            {
                return Fail(context, ExitStatus.Undecided, $"interrupted; the transfer may still complete; {Check}");
            }
        });
        return subcommand;
    }

    private static void RequireVoter(ClusterStatus status, ReplicaId target)
    {
        if (status.NewestEpoch?.Epoch is { Voters.IsEmpty: false } newest && !newest.Voters.Contains(target))
        {
            var problem = status.Replicas.Any(replica => replica.Id == target) ? "a voter" : "a known replica";
            throw new UsageException($"{target} is not {problem}; the voters are {string.Join(", ", newest.Voters)}");
        }
    }

    private static int Report(CliContext context, ReplicaAnswer<LeaderMove> answer, ReplicaId target, bool isJson)
    {
        if (answer.Problem is { } problem)
        {
            return answer.IsUndecided
                ? Fail(context, ExitStatus.Undecided, $"{problem}; the transfer may still complete; {Check}")
                : Fail(context, ExitStatus.Failed, problem);
        }

        var (isDone, text) = answer.Value!;
        if (!isDone)
        {
            return Fail(context, ExitStatus.Undecided, $"{ValueText.Escape(text)}; {Check}");
        }

        if (isJson)
        {
            JsonLine.Print(context.Out, json =>
            {
                json.WriteString("outcome", "done");
                json.WriteNull("error");
                json.WriteString("leader", target.ToString());
            });
        }
        else
        {
            context.Out.WriteLine(text);
        }

        return ExitStatus.Good;
    }

    private static int Fail(CliContext context, int status, string reason)
    {
        context.Error.WriteLine($"{context.NameOf(Name)}: {reason}");
        return status;
    }
}
