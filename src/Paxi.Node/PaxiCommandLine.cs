using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Node.Cli;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node;

/// <summary>
/// The program <c>paxi</c>: all subcommands, parsed by System.CommandLine, with custom help and errors.
/// </summary>
internal static class PaxiCommandLine
{
    private static readonly ParserConfiguration Parsing = new()
    {
        // A key or value may begin with @ or -, so response files and option bundling are off.
        ResponseFileTokenReplacer = null,
        EnablePosixBundling = false,
    };

    private static readonly InvocationConfiguration Invocation = new()
    {
        EnableDefaultExceptionHandler = false,
        ProcessTerminationTimeout = Hangup.StopTimeout,
    };

    private static readonly InvocationConfiguration Uninterrupted =
        new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };

    public static string Version => ProgramVersion.Paxi;

    public static string? AkkaVersion => ProgramVersion.Akka;

    /// <summary>Runs one command line.</summary>
    /// <returns>The exit status.</returns>
    public static Task<int> RunAsync(
        IReadOnlyList<string> arguments, CliContext context, CancellationToken cancellation = default) =>
        RunAsync(CreateFor(arguments, context), arguments, context, cancellation);

    /// <inheritdoc cref="RunAsync(IReadOnlyList{string}, CliContext, CancellationToken)"/>
    public static async Task<int> RunAsync(
        RootCommand root, IReadOnlyList<string> arguments, CliContext context, CancellationToken cancellation = default)
    {
        context.BeginCommand();
        var isJson = JsonLine.IsAskedFor(arguments);
        var written = HelpRequest.AsOption(root, arguments);
        var hasCluster = context.InShell || !string.IsNullOrWhiteSpace(context.At);
        var flags = OriginalFlags.Translate(written, root.Parse(written, Parsing), hasCluster);
        var parsed = root.Parse(flags.Arguments, Parsing);
        var subcommand = parsed.CommandResult.Command as Subcommand;
        var name = subcommand is null ? "paxi" : context.NameOf(subcommand.Name);
        var mayBeJsonHelp = isJson && UsageErrors.FindAmbiguousOption(parsed, context) is null;
        var status = arguments.Count == 0 ? PrintHelp(context, root)
            : mayBeJsonHelp && HelpRequest.TryPrintJson(context.Out, "paxi", root, arguments, Parsing) ? ExitStatus.Good
            : await RunAsync(parsed, flags, name, context, cancellation);
        if (isJson && status != ExitStatus.Good && !context.HasPrinted)
        {
            JsonLine.PrintFailure(context.Out, name, status, context.Error.LastLine);
        }

        var problem = context.TakeUnprinted();
        return StandardStreams.Finish(name, status, problem, context.Error);
    }

    private static async Task<int> RunAsync(
        ParseResult parsed, OriginalFlags flags, string name, CliContext context, CancellationToken cancellation)
    {
        if (!flags.Report(name, context.Error))
        {
            return ExitStatus.Usage;
        }

        if (UsageErrors.Find(parsed, context) is { } error)
        {
            context.Error.WriteLine(error);
            return ExitStatus.Usage;
        }

        try
        {
            var subcommand = parsed.CommandResult.Command as Subcommand;
            if (subcommand is { KeepsInterrupts: true } || context.InShell)
            {
                return await parsed.InvokeAsync(Uninterrupted, cancellation);
            }

            return subcommand is { KeepsHangups: true }
                ? await parsed.InvokeAsync(Invocation, cancellation)
                : await Hangup.InterruptsAsync(parsed, Invocation, cancellation);
        }
        catch (UsageException problem)
        {
            context.Error.WriteLine($"{name}: {problem.Message}; see {name} --help");
            return ExitStatus.Usage;
        }
        catch (Exception problem) when (problem is ConfigurationException or JournalException)
        {
            context.Error.WriteLine($"{name}: {problem.Message.ReplaceLineEndings(" ")}");
            return ExitStatus.Usage;
        }
        catch (DeniedException denied)
        {
            context.Error.WriteLine($"{name}: {denied.Message}");
            return ExitStatus.Failed;
        }
        catch (OperationCanceledException)
        {
            context.Error.WriteLine($"{name}: interrupted");
            return ExitStatus.Interrupted;
        }
    }

    private static int PrintHelp(CliContext context, RootCommand root)
    {
        HelpScreen.Print(context, root);
        return ExitStatus.Good;
    }

    public static RootCommand Create(CliContext context) => Create(
        context,
        [
            .. RunSubcommands.Create(context), .. StoreSubcommands.Create(context),
            ExportSubcommands.Export(context), ImportSubcommand.Create(context),
            ShellSubcommand.Create(context, new ShellCommands(Create, RunAsync)), .. StatusSubcommands.Create(context),
            .. HistorySubcommands.Create(context),
            .. MemberSubcommands.Create(context), TransferLeaderSubcommand.Create(context),
            .. FaultSubcommands.Create(context),
            .. CheckSubcommands.Create(context),
            BackupSubcommands.Backup(context), BackupSubcommands.Restore(context), RevisionBump.Create(context),
            QuotaSubcommand.Create(context), PlacementSubcommand.Create(context), UpgradeSubcommand.Create(context),
        ]);

    /// <summary>Scripts run these subcommands often, and creating the others loads every protocol.</summary>
    private static RootCommand CreateFor(IReadOnlyList<string> arguments, CliContext context) => arguments switch
    {
        [var name, ..] when StoreSubcommands.Has(name) => Create(context, StoreSubcommands.Create(context)),
        ["backup", ..] => Create(context, [BackupSubcommands.Backup(context)]),
        _ => Create(context),
    };

    private static RootCommand Create(CliContext context, IEnumerable<Subcommand> subcommands)
    {
        var root = new RootCommand("Replication protocols and a strongly consistent store on Akka.NET.");
        root.Options.Clear();
        root.Options.Add(new HelpOption("--help", "-h") { Action = new HelpAction(context) });
        root.Options.Add(new VersionOption { Action = new VersionAction(context) });
        foreach (var subcommand in subcommands)
        {
            if (subcommand.InShell || !context.InShell)
            {
                root.Add(subcommand);
            }
        }

        return root;
    }

    private sealed class HelpAction(CliContext context) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            if (parseResult.CommandResult.Command is Subcommand subcommand)
            {
                HelpScreen.Print(context, subcommand);
            }
            else
            {
                HelpScreen.Print(context, parseResult.RootCommandResult.Command);
            }

            return ExitStatus.Good;
        }
    }

    private sealed class VersionAction(CliContext context) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            context.Out.WriteLine($"paxi {Version} (Akka.NET {AkkaVersion}, .NET {Environment.Version})");
            return ExitStatus.Good;
        }
    }
}
