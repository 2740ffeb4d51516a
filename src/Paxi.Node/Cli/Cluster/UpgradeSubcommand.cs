using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>paxi upgrade</c> checks that all voters run this release, and <c>finish</c> then lets them use its formats.
/// </summary>
internal static class UpgradeSubcommand
{
    private const string Name = "upgrade";
    private const string Finish = "finish";

    public static Subcommand Create(CliContext context)
    {
        var action = Inputs.OptionalText("ACTION", "finish; without it, the command only shows what is left to do");
        action.CompletionSources.Add(Finish);
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(Name, HelpGroup.Run, "Finish a rolling upgrade", $"paxi {Name} {Finish}")
        {
            Notes =
            [
                "Every voter must be running the release of this command, or all the same later patch of it. "
                + "It names those that do not.",
                "An upgraded cluster of paxos, raft or wpaxos keeps the earlier formats until you "
                + "finish. Afterwards, no replica can be rolled back. Other protocols have nothing to finish.",
                "It needs the permission members. Without users, run it on a voter's machine.",
                "Exit status: 0 every voter runs this release and nothing is left to finish, 1 the upgrade is not "
                + "finished or a voter does not answer, 3 unknown whether it is finished.",
            ],
            Arguments = { action },
            Options = { config, json },
        };
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var word = parsed.GetValue(action);
            if (word is not (null or Finish))
            {
                throw new UsageException($"ACTION must be {Finish}; got {Inputs.Quote(word)}");
            }

            var result = await RunAsync(cluster, finishes: word is not null, cancellation);
            return result.Report(
                context, Name, "run the command again", text => Print(context, text, parsed.GetValue(json)));
        });
        return subcommand;
    }

    private static async Task<ChangeResult<string>> RunAsync(
        IClusterAccess cluster, bool finishes, CancellationToken cancellation)
    {
        var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
        var hidden = status.VoterReleases.Where(static voter => voter.Release is null)
            .Select(static voter => voter.Id).ToHashSet();
        status = hidden.Count == 0 ? status : await ReadWithoutRestAsync(cluster, hidden, cancellation);
        if (status.VotersOfOtherReleases is [_, ..] others)
        {
            return new(ChangeOutcome.Refused, $"every voter must run {Releases.Own}, the release of this command: "
                + $"{Describe(others)}. Start them with this release, or use the command of the new release");
        }

        var upgraded = $"Every voter runs {status.ExpectedRelease}";
        if (status.NewestEpoch?.Epoch.Level >= Epoch.HighestLevel)
        {
            return Done($"{upgraded} at the newest feature level, so there is nothing to finish.");
        }

        var drivers = status.UpgradedVoters;
        if (drivers is [])
        {
            return KnownProtocols.Named(status.Algorithm) is { Promises.HasLevels: true }
                ? new(ChangeOutcome.Refused, "no voter reports its feature level yet; wait until they have started")
                : Done($"{upgraded}, and {ValueText.Escape(status.Algorithm)} has nothing to finish.");
        }

        if (!finishes)
        {
            return new(ChangeOutcome.Refused, $"every voter runs {status.ExpectedRelease}, but the upgrade is not "
                + $"finished. When you no longer need a rollback, run `paxi {Name} {Finish}`");
        }

        // The request needs the REST port of a driver that has one, so those whose port was silent come last.
        drivers = [.. drivers.OrderBy(hidden.Contains)];
        var result =
            await new ChangeRequest<Epoch>(cluster, AdminCalls.FinishUpgrade).SendAsync(drivers, cancellation);
        return result.Reason is null ? Done("The upgrade is finished.") : new(result.Outcome, result.Reason);
    }

    /// <summary>A voter's machine reaches the Akka.Remote port of every peer, but maybe not its REST port.</summary>
    private static Task<ClusterStatus> ReadWithoutRestAsync(
        IClusterAccess cluster, HashSet<ReplicaId> hidden, CancellationToken cancellation)
    {
        var replicas = cluster.Settings.Replicas
            .Select(replica => hidden.Contains(replica.Id) ? replica with { Rest = null } : replica);
        return ClusterStatus.ReadAsync(cluster.Settings with { Replicas = [.. replicas] }, cluster.Admin, cancellation);
    }

    private static ChangeResult<string> Done(string text) => new(ChangeOutcome.Done, null, text);

    private static string Describe((ReplicaId Id, string? Release)[] voters) => string.Join(
        "; ",
        voters.GroupBy(static voter => voter.Release, static voter => voter.Id).Select(static same =>
            $"{(same.Key is null ? "no answer from" : $"{same.Key} runs on")} {string.Join(", ", same)}"));

    private static void Print(CliContext context, string text, bool isJson)
    {
        if (!isJson)
        {
            context.Out.WriteLine(text);
            return;
        }

        JsonLine.Print(context.Out, static json =>
        {
            json.WriteString("outcome", "done");
            json.WriteNull("error");
        });
    }
}
