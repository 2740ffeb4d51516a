using System.CommandLine;
using Paxi.TestKit.Linearizability;

namespace Paxi.Node.Cli;

/// <summary><c>simulate</c> and <c>check</c>.</summary>
internal static class ProofVerbs
{
    public static IEnumerable<Verb> Create(CliContext context) => [SimulateVerb.Create(context), Check(context)];

    private static Verb Check(CliContext context)
    {
        var (file, json) = (Inputs.Text("FILE", "the history: JSON Lines, or Paxi's key,input,output,start,end"), Inputs.Json());
        var verb = new Verb("check", VerbGroup.Break, "Judge whether a history is linearizable", "paxi check history.jsonl")
        {
            InShell = false,
            // The checker looks at nothing but its own limits: a signal ends the process at once, as that of any program that has nothing to put in order.
            KeepsInterrupts = true,
            Notes =
            [
                "On a no, prints the shortest impossible fragment found and writes a picture of it beside the file, as FILE.html.",
                "Exit status: 0 linearizable, 1 not, 2 the file is missing, malformed or empty, 3 undecided: a limit was reached, or keys are lacking.",
            ],
        };
        verb.Add(file);
        var oneKey = new Option<bool>("--one-key")
        {
            Description = "all operations of a file without keys (history.csv of Paxi's benchmark) had the same key",
            Arity = ArgumentArity.Zero,
        };
        verb.Add(oneKey);
        verb.Add(json);
        verb.SetAction((parsed, _) => Task.Run(() =>
        {
            using var report = new StringWriter { NewLine = "\n" };
            var status = CheckCommand.Run(parsed.GetRequiredValue(file), parsed.GetValue(json), parsed.GetValue(oneKey), report, context.Error);
            context.Out.Write(parsed.GetValue(json) ? JsonLine.Split(report.ToString()).Json : report.ToString());
            return status;
        }));
        return verb;
    }
}
