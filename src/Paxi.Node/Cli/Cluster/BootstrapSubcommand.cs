using System.CommandLine;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary><c>paxi bootstrap</c> creates a cluster of running, empty replicas.</summary>
internal static class BootstrapSubcommand
{
    private const string Name = "bootstrap";

    public static Subcommand Create(CliContext context)
    {
        var (config, at, json) = (Inputs.Config(), AtOption.Create(), Inputs.Json());
        var timeout = Inputs.Timeout("how many seconds to wait for the initial voters (default: 60)");
        var singleVoter = Inputs.SingleVoter();
        var credentials = new CredentialOptions();
        var subcommand = new Subcommand(
            Name, HelpGroup.Run, "Create a cluster of running, empty replicas", $"paxi {Name}")
        {
            InShell = false,
            Notes =
            [
                "The initial voters are the seed nodes, the replicas of paxi.address, or those of "
                + "paxi.initial-voters. The command waits until all of them are running and empty. "
                + "If the cluster exists, it changes nothing.",
                "A single initial voter with seed nodes cannot know whether it has lost its disk while other members "
                + "still run, so it needs --single-voter. Never put that option into a script that may run again.",
                "Run it once. It needs the permission members. Without users, run it on the machine of an initial "
                + "voter. Never put it into the start command of a service: after a start without the volumes, it "
                + "would create an empty store.",
                "Exit status: 0 the cluster exists, 1 none was created, 3 unknown; the command can be repeated.",
            ],
        };
        foreach (var option in (Option[])[config, at, timeout, singleVoter, json, .. credentials.All])
        {
            subcommand.Add(option);
        }

        subcommand.SetAction(async (parsed, cancellation) =>
        {
            try
            {
                var outcome = await RunAsync(
                    context, parsed.GetValue(at), parsed.GetValue(config),
                    credentials.Read(parsed, context.Credentials),
                    new BootstrapRequest { ConfirmsSingleVoter = parsed.GetValue(singleVoter) },
                    parsed.GetValue(timeout) ?? BootstrapCall.DefaultTimeout, cancellation);
                return Report(context, outcome, parsed.GetValue(json));
            }
            catch (DeniedException denied)
            {
                context.Error.WriteLine($"{context.NameOf(Name)}: {denied.Message}");
                return ExitStatus.Failed;
            }
        });
        return subcommand;
    }

    private static async Task<BootstrapOutcome> RunAsync(
        CliContext context, string? at, string? config, SettingsOverrides credentials, BootstrapRequest request,
        TimeSpan timeout, CancellationToken cancellation)
    {
        if (await Files.LoadAsync(() => AtOption.Choose(at, config, context.At, null, credentials), cancellation)
            is { } nodes)
        {
            return await BootstrapClient.RunAsync(nodes, request, timeout, cancellation);
        }

        if (config is null && !Path.Exists(PaxiSettings.DefaultFile))
        {
            throw new UsageException($"{PaxiSettings.DefaultFile} was not found; name an initial voter with "
                + $"{AtOption.Name} ADDRESS, or its file with --config FILE");
        }

        var settings = await Files.LoadAsync(
            () => SettingsLoader.Load(config, credentials, anySystem: true), cancellation);
        return settings.IsNodeFile
            ? await BootstrapClient.RunAsync(AtOption.ForNodeFile(settings, null), request, timeout, cancellation)
            : await BootstrapClient.RunAsync(settings, request, timeout, cancellation);
    }

    private static int Report(CliContext context, BootstrapOutcome outcome, bool isJson)
    {
        if (!outcome.Exists)
        {
            context.Error.WriteLine($"{context.NameOf(Name)}: {ValueText.Escape(outcome.Problem)}");
            return outcome.MayExist ? ExitStatus.Undecided : ExitStatus.Failed;
        }

        var cluster = ValueText.Escape(outcome.Last.Text);
        if (outcome.Last.IsOutside)
        {
            context.Error.WriteLine($"{context.NameOf(Name)}: no cluster was created, because the replica that "
                + $"answered knows of {cluster}, in which it does not serve. Its log says why. If that cluster is "
                + "lost, stop all initial voters, empty their data directories, and start them again");
            return ExitStatus.Failed;
        }

        if (isJson)
        {
            JsonLine.Print(context.Out, json =>
            {
                json.WriteString("outcome", "done");
                json.WriteNull("error");
                json.WriteBoolean("created", outcome.IsCreated);
                json.WriteString("cluster_id", DeploymentIdentity.Show(outcome.Last.ClusterId));
            });
            return ExitStatus.Good;
        }

        context.Out.WriteLine(outcome switch
        {
            { IsCreated: true } => $"Created {cluster}.",
            { LacksAnswer: true } => $"A request got no answer, so it is unknown whether it has created {cluster}, "
                + "which exists.",
            _ => $"Nothing was changed: {cluster} exists.",
        });
        return ExitStatus.Good;
    }
}
