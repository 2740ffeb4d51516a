using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Paxi.Bench.Papers;
using Paxi.Bench.Runs;
using Paxi.Node.Cli;
using Paxi.TestKit.World;
using Spectre.Console;

namespace Paxi.Bench.Cli;

/// <summary><c>paper</c>: compares simulations with published numbers, models and orderings.</summary>
internal static class PaperCommand
{
    private const int PlainWidth = 180;

    public static Command Create()
    {
        string[] names = [.. PaperSections.All.Select(static section => section.Name)];
        var quick = BenchOptions.Flag("--quick", "use shorter runs and fewer clients");
        var only = BenchOptions.Choice("--only", "run only this section (default: all)", names);
        var seed = BenchOptions.Integer("--seed", "the random seed", 1, 0, long.MaxValue);
        var output = new OutputOptions();
        const string Description = "Compare simulations with published numbers, models and expected orderings";
        var command = new Command("paper", Description) { quick, only, seed };
        output.AddTo(command);
        command.SetAction((parsed, cancellation) => Task.FromResult(Run(
            new PaperScale(parsed.GetValue(quick), (ulong)parsed.GetValue(seed)), parsed.GetValue(only), output.CreateFolder(parsed), output.Json(parsed), CommandWords.Of(parsed), cancellation)));
        return command;
    }

    private static int Run(PaperScale scale, string? only, RunFolder folder, TextWriter? json, IReadOnlyList<string> arguments, CancellationToken cancellation)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Out) });
        if (Console.IsOutputRedirected)
        {
            console.Profile.Width = PlainWidth;
        }

        var results = new List<PaperResult>();
        foreach (var section in PaperSections.All.Where(section => only is null || section.Name == only))
        {
            var started = Stopwatch.GetTimestamp();
            PaperFindings findings;
            try
            {
                findings = section.Run(scale, cancellation);
            }
            catch (Exception fault) when (fault is TestKit.Checks.ViolationException or WorldFailedException)
            {
                throw new Processes.BenchException($"{section.Name}: {fault.Message.ReplaceLineEndings(" ")}");
            }

            results.Add(new PaperResult(section, findings, Stopwatch.GetElapsedTime(started).TotalSeconds));
            console.Write(ToTable(section, findings.Rows));
            WriteLines(PaperSummary.Notes(findings.Rows));
            Console.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{section.Name}: {results[^1].Seconds:0.0} s"));

            // Save after each section, so that a later failure does not lose these results.
            folder.WriteText("paper.csv", PaperPage.Csv(results));
            folder.WriteText("curves.csv", PaperPage.CurvesCsv(results));
            RunFolder.Draw(() => PaperPage.Write(folder.Path, results, scale, arguments));
        }

        PaperRow[] all = [.. results.SelectMany(static result => result.Rows)];
        WriteLines(PaperSummary.Counts(all));
        Console.Out.WriteLine($"folder     {folder.Path}");
        json?.WriteLine(PaperSummary.Json(all).ToJsonString());
        return PaperSummary.HasFailed(all) ? ExitStatus.Failed : ExitStatus.Good;
    }

    private static void WriteLines(IEnumerable<string> lines)
    {
        foreach (var line in lines)
        {
            Console.Out.WriteLine(line);
        }
    }

    private static Table ToTable(PaperSection section, IReadOnlyList<PaperRow> rows)
    {
        var table = new Table { Title = new TableTitle(Markup.Escape(section.Title)), Border = TableBorder.Simple };
        string[] names = ["kind", "source", "what", "expected", "measured", "difference", "tolerance", "verdict"];
        foreach (var name in names)
        {
            var column = new TableColumn(name) { NoWrap = name is not ("source" or "what" or "verdict") };
            table.AddColumn(name is "kind" or "source" or "what" or "verdict" ? column : column.RightAligned());
        }

        foreach (var row in rows)
        {
            var color = row.Verdict switch
            {
                PaperVerdict.Agrees => "green",
                PaperVerdict.Differs => "yellow",
                _ => "red",
            };
            table.AddRow(
                PaperSummary.Name(row.Kind), Markup.Escape(row.Source), Markup.Escape(row.What),
                $"{PaperPage.Sign(row.Relation)}{PaperPage.Number(row.Expected)} {row.Unit}",
                PaperPage.Number(row.Measured),
                PaperPage.Difference(row), PaperPage.Number(row.Tolerance), $"[{color}]{PaperSummary.Verdict(row)}[/]");
        }

        return table;
    }
}
