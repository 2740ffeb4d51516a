using System.CommandLine;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary><c>paxi placement</c> shows the rules, and <c>paxi placement apply FILE</c> changes them.</summary>
internal static class PlacementSubcommand
{
    public const string Name = "placement";

    private const string Apply = "apply";

    private static readonly string[] s_notes =
    [
        "Placement rules need the protocol wpaxos. For each prefix, the command shows what a write and the creation "
        + "of a key wait for, and which zones may be down or lost. It also shows the home zones (steal.homes).",
        "apply changes the rules, grid.fz and grid.fn while clients keep running. A setting that the file omits keeps "
        + "its value. A list such as placement = [{ prefix = \"ca/\", zones = [1], fz = 0 }] replaces all rules.",
        "apply needs the permission members. Without users, run it on a voter's machine.",
        "Exit status: 0 success, 1 not changed, 2 the file is invalid, 3 unknown whether the change will complete.",
    ];

    public static Subcommand Create(CliContext context)
    {
        var action = Inputs.OptionalText("ACTION", "apply; without it, the command shows the rules");
        action.CompletionSources.Add(Apply);
        var file = Inputs.OptionalText("FILE", "a cluster's configuration file, or one with only placement or grid.fz");
        var dryRun = Flag("--dry-run", "check the file and show the result, but change nothing");
        var weaker = Flag(PlacementApply.WeakerOption, "allow a lower fz for a prefix whose rule or fz the file omits");
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(
            Name, HelpGroup.Inspect, "Show or set which zones vote on which keys", "paxi placement")
        {
            Notes = s_notes,
            Arguments = { action, file },
            Options = { dryRun, weaker, config, json },
        };
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            if (parsed.GetValue(action) is not { } word)
            {
                return parsed.GetValue(dryRun) || parsed.GetValue(weaker)
                    ? throw new UsageException($"{dryRun.Name} and {weaker.Name} need apply FILE")
                    : await ShowAsync(context, cluster, parsed.GetValue(json), cancellation);
            }

            var path = word != Apply ? throw new UsageException($"ACTION must be apply; got {Inputs.Quote(word)}")
                : parsed.GetValue(file) ?? throw new UsageException("apply needs a FILE with the rules");
            context.CheckInput(path);
            var rules = await Files.LoadAsync(() => PlacementFile.Load(path), cancellation);
            var apply = new PlacementApply(context, cluster, rules)
            {
                IsDryRun = parsed.GetValue(dryRun),
                AllowsWeaker = parsed.GetValue(weaker),
                IsJson = parsed.GetValue(json),
            };
            return await apply.RunAsync(cancellation);
        });
        return subcommand;
    }

    private static Option<bool> Flag(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    private static async Task<int> ShowAsync(
        CliContext context, IClusterAccess cluster, bool isJson, CancellationToken cancellation)
    {
        var found = await ClusterPlacement.ReadAsync(cluster, cancellation);
        if (isJson)
        {
            JsonLine.Print(context.Out, json =>
            {
                PlacementScreen.WriteJson(json, found.Status);
                found.Homes.WriteJson(json);
            });
        }
        else
        {
            PlacementScreen.Print(context, found.Status);
            found.Homes.Print(context);
        }

        foreach (var warning in found.Homes.Warnings())
        {
            context.Error.WriteLine($"warning: {warning}");
        }

        return ExitStatus.Good;
    }
}
