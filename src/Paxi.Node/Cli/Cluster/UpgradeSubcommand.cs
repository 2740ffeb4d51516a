using System.CommandLine;
using Paxi.Actors.Epochs;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli.Cluster;

/// <summary><c>paxi upgrade finish</c> lets an upgraded cluster use the formats of this release.</summary>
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
                "An upgraded cluster of wpaxos, m2paxos or kpaxos keeps the earlier formats until you finish. "
                + "Every voter must be running this release. Afterwards, no replica can be rolled back. "
                + "Other protocols have nothing to finish.",
                "Run it on a voter's machine, unless the cluster sets paxi.epochs.changes = on or paxi.admin = on.",
                "Exit status: 0 nothing is left to finish, 1 the upgrade is not finished, 3 unknown whether it is.",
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
                context, Name, "run the command again", static text => text,
                text => Print(context, text, parsed.GetValue(json)));
        });
        return subcommand;
    }

    private static async Task<ChangeResult> RunAsync(
        IClusterAccess cluster, bool finishes, CancellationToken cancellation)
    {
        var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Rest, cancellation);
        var unfinished = status.VotersWithoutWriteLimits;
        if (unfinished is [] && status.NewestEpoch?.Epoch.Level >= Epoch.NewestLevel)
        {
            // Several releases can have the same level, and the status does not name a replica's release.
            return new(ChangeOutcome.Done, "The cluster already has the newest feature level, so there is nothing to "
                + "finish. To see which release a replica runs, run `paxi --version` on its machine.");
        }

        var drivers = unfinished is [] ? status.UpgradedVoters : unfinished;
        if (drivers is [])
        {
            var hasLevels = KnownProtocols.Named(status.Algorithm) is { Promises.PlacementRules: true };
            return status.Answering > 0 && !hasLevels
                ? new(ChangeOutcome.Done, $"{ValueText.Escape(status.Algorithm)} has nothing to finish.")
                : new(ChangeOutcome.Refused, "no upgraded voter answers; start every voter with this release first");
        }

        if (!finishes)
        {
            return new(ChangeOutcome.Refused, "the upgrade is not finished; this release runs on "
                + $"{string.Join(", ", drivers)}. When that is every voter, run `paxi {Name} {Finish}`");
        }

        var result = await new ChangeRequest(cluster, $"upgrade={Finish}") { Body = "" }
            .SendAsync(drivers, cancellation);
        return result.Outcome == ChangeOutcome.Done ? new(ChangeOutcome.Done, "The upgrade is finished.") : result;
    }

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
