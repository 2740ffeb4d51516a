using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Bench.Processes;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>Parses and runs the commands of <c>paxi-bench</c>, and reports each error in one line.</summary>
internal static class BenchCommandLine
{
    private const string Program = "paxi-bench";

    /// <summary>The time allowed for stopping child processes after Ctrl-C, SIGTERM or SIGHUP.</summary>
    private static readonly TimeSpan Termination = TimeSpan.FromSeconds(20);

    /// <summary>Disables response files, because @FILE names a saved candidate here.</summary>
    private static readonly ParserConfiguration Parser = new() { ResponseFileTokenReplacer = null };

    public static RootCommand Create() => new("Benchmarks replication protocols and compares them with other systems.")
    {
        LocalCommand.Create(),
        WanCommand.Create(),
        PaperCommand.Create(),
        RunCommand.Create(),
        SweepCommand.Create(),
        CompareCommand.Create(),
        ChaosCommand.Create(),
        EchoCommand.Create(),
        MicroCommand.Create(),
        EtcdCommand.Create(),
        VersusEtcdCommand.Create(),
        JobsCommand.Create(),
        RegionsCommand.Create(),
        QueueCommand.Create(),
        EmbeddedCommand.Create(),
        RestCommand.Create(),
        EchoCommand.CreateServer(),
        EmbeddedCommand.CreateNode(),
        RestCommand.CreateServer(),
    };

    /// <summary>False for a hidden command, which uses standard output to talk to its parent process.</summary>
    public static bool PrintsJsonAlone(RootCommand root, IReadOnlyList<string> arguments) =>
        JsonLine.IsAskedFor(arguments) && !root.Subcommands.Any(command => command.Hidden && command.Name == arguments[0]);

    /// <summary>Runs one command line.</summary>
    /// <param name="output">Receives the help and the output of <c>--json</c>; null for the console.</param>
    /// <returns>The exit status.</returns>
    public static async Task<int> RunAsync(RootCommand root, IReadOnlyList<string> arguments, TextWriter error, TextWriter? output = null)
    {
        output ??= Console.Out;
        if (arguments.Count > 0 && arguments[0].Split('=')[0] is "-id" or "-config" or "-bconfig")
        {
            // The original Paxi's client has no subcommands.
            arguments = ["run", .. arguments];
        }

        var written = arguments.Count == 0 ? ["--help"] : HelpRequest.AsOption(root, arguments);
        var hasCluster = !string.IsNullOrWhiteSpace(Environment.GetEnvironmentVariable(AtOption.Variable));
        var flags = OriginalFlags.Translate(written, root.Parse(written, Parser), hasCluster);
        var parsed = root.Parse(flags.Arguments, Parser);
        var name = parsed.CommandResult.Command is RootCommand ? Program : $"{Program} {parsed.CommandResult.Command.Name}";
        if (!JsonLine.IsAskedFor(arguments))
        {
            return await RunAsync(parsed, flags, name, output, error);
        }

        if (HelpRequest.TryPrintJson(output, Program, root, arguments, Parser))
        {
            return ExitStatus.Good;
        }

        using var answer = new StringWriter { NewLine = "\n" };
        using var said = new ErrorWriter(error);
        var status = await RunAsync(parsed, flags, name, answer, said);
        if (status != ExitStatus.Good && answer.GetStringBuilder().Length == 0)
        {
            JsonLine.PrintFailure(answer, name, status, said.LastLine);
        }

        output.Write(answer.ToString());
        return status;
    }

    private static async Task<int> RunAsync(
        ParseResult parsed, OriginalFlags flags, string name, TextWriter output, TextWriter error)
    {
        if (!flags.Report(name, error))
        {
            return ExitStatus.Usage;
        }

        if (parsed.Errors.Count > 0)
        {
            error.WriteLine($"{name}: {Describe(parsed).TrimEnd('.')}; see {name} --help");
            return ExitStatus.Usage;
        }

        try
        {
            if (parsed.Action is HelpAction && parsed.CommandResult.Command is RootCommand root)
            {
                BenchOverview.Print(output, root);
                return ExitStatus.Good;
            }

            return await Hangup.InterruptsAsync(
                BenchHelp.WithoutGeneratedDefaults(parsed),
                new InvocationConfiguration
                {
                    EnableDefaultExceptionHandler = false,
                    ProcessTerminationTimeout = Termination,
                    Output = output,
                    Error = error,
                },
                CancellationToken.None);
        }
        catch (UsageException problem)
        {
            error.WriteLine($"{name}: {problem.Message}; see {name} --help");
            return ExitStatus.Usage;
        }
        catch (Exception problem) when (problem is ConfigurationException or JournalException)
        {
            error.WriteLine($"{name}: {problem.Message.ReplaceLineEndings(" ")}");
            return ExitStatus.Usage;
        }
        catch (BenchException problem)
        {
            error.WriteLine($"{name}: {problem.Message}");
            return ExitStatus.Failed;
        }
        catch (InterruptedException end)
        {
            error.WriteLine($"{name}: {end.Message}");
            return ExitStatus.Interrupted;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"{name}: {fault.Message.ReplaceLineEndings(" ")}");
            return ExitStatus.Failed;
        }
        catch (OperationCanceledException)
        {
            error.WriteLine($"{name}: interrupted");
            return ExitStatus.Interrupted;
        }
    }

    private static string Describe(ParseResult parsed)
    {
        var fault = parsed.Errors[0];
        return fault.SymbolResult switch
        {
            OptionResult { Tokens.Count: 0, IdentifierToken: not null } bare => $"{bare.Option.Name} needs a value: {bare.Option.Description}",
            CommandResult when parsed.UnmatchedTokens.Count > 0 && parsed.CommandResult.Command is RootCommand =>
                $"there is no command '{parsed.UnmatchedTokens[0]}'; the commands are {Names(parsed)}",
            CommandResult when parsed.UnmatchedTokens.Count > 0 =>
                $"unknown option or argument '{parsed.UnmatchedTokens[0]}'",
            CommandResult when parsed.CommandResult.Command is RootCommand =>
                $"a command is required; the commands are {Names(parsed)}",
            _ => fault.Message.ReplaceLineEndings(" "),
        };
    }

    private static string Names(ParseResult parsed) =>
        string.Join(", ", parsed.RootCommandResult.Command.Subcommands.Where(static command => !command.Hidden).Select(static command => command.Name));
}
