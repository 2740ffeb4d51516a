using System.CommandLine;

namespace Paxi.Node.Cli;

/// <summary><c>simulate</c> and <c>check</c>.</summary>
internal static class CheckSubcommands
{
    public static IEnumerable<Subcommand> Create(CliContext context) =>
        [SimulateSubcommand.Create(context), Check(context)];

    private static Subcommand Check(CliContext context)
    {
        var (file, json) =
            (Inputs.Text("FILE",
                "the history, as JSON Lines, Jepsen's EDN or the original Paxi's CSV "
                + "(key,input,output,start,end)"), Inputs.Json());
        var subcommand = new Subcommand(
            "check", HelpGroup.Break, "Check whether a history is linearizable", "paxi check history.jsonl")
        {
            InShell = false,
            // The checker ignores cancellation, so a signal ends the process.
            KeepsInterrupts = true,
            Notes =
            [
                "If the history is not linearizable, the command prints the shortest violation that it finds, "
                + "and writes a diagram of it to FILE.html.",
                "Exit status: 0 linearizable, 1 not linearizable, 2 the file is missing or malformed, or no operation "
                + "succeeded, 3 undecided because a limit was reached or the operations have no keys.",
            ],
        };
        subcommand.Add(file);
        var oneKey = new Option<bool>("--one-key")
        {
            Description =
                "assume that all operations used the same key, for a file without keys such as the original Paxi's "
                + "history.csv",
            Arity = ArgumentArity.Zero,
        };
        subcommand.Add(oneKey);
        subcommand.Add(json);
        subcommand.SetAction((parsed, _) => Task.Run(() =>
        {
            using var report = new StringWriter { NewLine = "\n" };
            var status = CheckCommand.Run(
                parsed.GetRequiredValue(file), parsed.GetValue(json), parsed.GetValue(oneKey), report, context.Error);
            context.Out.Write(parsed.GetValue(json) ? JsonLine.Split(report.ToString()).Json : report.ToString());
            return status;
        }));
        return subcommand;
    }
}
