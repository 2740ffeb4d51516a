using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Film;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.CommandLine;

/// <summary>Writes the results of a simulation as text and as JSON.</summary>
internal sealed class SimulateReport(SimulateOptions options, SimulateTally tally, TimeSpan wall)
{
    /// <summary>The most failures to shrink. The others show only their seed and violation.</summary>
    private const int MaxShortened = 3;

    private const int MaxListed = 50;

    private const int MaxOperations = 25;

    public void Write(TextWriter output, IProtocol protocol, Func<RunReport, RunReport> shrink)
    {
        var zones = options.ZoneSizes.IsEmpty
            ? $"{options.Zones} zones of {options.Nodes}"
            : $"zones of {string.Join(", ", options.ZoneSizes)}";
        output.WriteLine($"{options.Algorithm}, {zones} replicas, {options.Clients} clients, "
            + $"{options.Operations} operations a seed, faults {options.Faults}, "
            + $"seeds {options.Seeds.First}..{options.Seeds.Last}"
            + (options.Workload == SimulateOptions.DefaultWorkload ? "" : $", workload {options.Workload}")
            + (options.Settings.Length == 0 ? "" : $", {options.Settings.ReplaceLineEndings("; ")}"));
        if (tally.Weaker is { } weaker)
        {
            output.WriteLine(weaker);
            WriteAnomaly(output);
        }

        var index = 0;
        foreach (var (seed, report) in tally.Failed.Take(MaxListed))
        {
            output.WriteLine();
            output.WriteLine(Text($"seed {seed} FAILED: {report.Violation}"));
            if (index++ < MaxShortened)
            {
                var shortest = shrink(report);
                var steps = FilmPage.OfRun(protocol, shortest.Options with { Steps = null }).Explanation;
                WriteFailure(output, report, shortest, steps);
            }

            output.WriteLine($"repeat it: {options.Reproduce(seed)}");
        }

        foreach (var (seed, reason) in tally.Undecided.Take(MaxListed))
        {
            output.WriteLine(Text($"seed {seed} undecided: {reason}"));
        }

        WriteSummary(output);
    }

    public string Json()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(
            buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        json.WriteStartObject();
        json.WriteString("algorithm", options.Algorithm);
        json.WriteNumber("seeds", tally.Done);
        json.WriteNumber("passed", tally.Passed);
        json.WriteStartArray("failed");
        foreach (var (seed, report) in tally.Failed)
        {
            json.WriteStartObject();
            json.WriteNumber("seed", seed);
            json.WriteString("violation", report.Violation!.ToString());
            json.WriteString("reproduce", options.Reproduce(seed));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (tally.Weaker is not null)
        {
            json.WriteBoolean("linearizable", false);
        }

        if (tally.SeedsWithoutVotes > 0)
        {
            json.WriteStartArray("skipped_checks");
            foreach (var check in tally.SkippedChecks)
            {
                json.WriteStringValue(check);
            }

            json.WriteEndArray();
        }

        json.WriteNumber("operations", tally.Operations);
        json.WriteNumber("messages", tally.Messages);
        json.WriteNumber("virtual_seconds", Math.Round(tally.Virtual.TotalSeconds, 3));
        json.WriteNumber("wall_seconds", Math.Round(wall.TotalSeconds, 3));
        json.WriteString("trace_hash", tally.TraceHash());
        json.WriteEndObject();
        json.Flush();
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    /// <summary>Shows the first non-linearizable history of a protocol that allows them, as an example.</summary>
    private void WriteAnomaly(TextWriter output)
    {
        var limits = new CheckLimits { Configurations = 200_000, Time = TimeSpan.FromSeconds(5), Parallelism = 1 };
        foreach (var (seed, history) in tally.Unchecked)
        {
            if (LinearizabilityChecker.Check(history, limits) is { Verdict: Verdict.No } anomaly)
            {
                output.WriteLine(
                    Text($"an anomaly (allowed by this protocol) in seed {seed}, key {anomaly.Key}: {anomaly.Reason}"));
                FragmentText.Write(output, anomaly);
                if (anomaly.FromAnyState)
                {
                    output.WriteLine("   (a value that none of these operations writes was written earlier)");
                }

                return;
            }
        }

        if (tally.Unchecked.Count > 0)
        {
            output.WriteLine(
                Text($"no anomaly was found up to seed {tally.Unchecked.Keys.Last()}; other seeds may have one"));
        }
    }

    /// <summary>The evidence comes first, because the faults and operations can fill a screen.</summary>
    private static void WriteFailure(TextWriter output, RunReport full, RunReport shortest, IEnumerable<string> steps)
    {
        output.WriteLine(
            $"shortened to {shortest.Operations} of {full.Operations} operations and {shortest.Plan.Events.Length} of "
                + $"{full.Plan.Events.Length} faults: {shortest.Violation}");
        var impossible = shortest.Linearizability is { Verdict: Verdict.No } result ? result : null;
        if (impossible is not null)
        {
            FragmentText.Write(output, impossible, isRelative: false);
        }

        foreach (var step in steps)
        {
            output.WriteLine(step);
        }

        output.WriteLine("the shortened run:");
        WriteFaults(output, shortest);
        if (impossible is null)
        {
            WriteOperations(output, shortest);
        }

        output.WriteLine("the complete run:");
        output.Write(full.Banner());
    }

    private static void WriteFaults(TextWriter output, RunReport shortest)
    {
        output.WriteLine($"links: {shortest.Plan.Conditions}");
        foreach (var fault in shortest.Plan.Events)
        {
            output.WriteLine($"fault: {fault}");
        }

        if (shortest.Plan.Lasting is { } lasting)
        {
            output.WriteLine($"permanent fault: {lasting}");
        }
    }

    private static void WriteOperations(TextWriter output, RunReport shortest)
    {
        string[] shown =
            [.. shortest.Calls, .. shortest.History.Operations.OrderBy(operation => operation.Start).Select(Line)];
        if (shown.Length > MaxOperations)
        {
            output.WriteLine(Text($"... {shown.Length - MaxOperations} earlier operations omitted"));
        }

        foreach (var line in shown.TakeLast(MaxOperations))
        {
            output.WriteLine(line);
        }
    }

    private static string Line(Operation operation)
    {
        var end = operation switch
        {
            { End: { } at } => Text($"{at / 1e6,10:0.000}"),
            _ => "         ?",
        };
        var outcome = operation.Ok switch { true => "", false => "  failed", null => "  unknown" };
        return Text($"{operation.Start / 1e6,10:0.000} to {end} ms  client {operation.Client}: ")
            + Text($"{operation.Describe()}{outcome}");
    }

    private void WriteSummary(TextWriter output)
    {
        if (tally.Failed.Count + tally.Undecided.Count > 0)
        {
            output.WriteLine();
        }

        var values = tally.Coverage.Values.Where(
            value => !value.Key.StartsWith(Coverage.PlannedPrefix, StringComparison.Ordinal) && value.Value > 0);
        output.WriteLine($"{SimulateLabels.Exercised} "
            + string.Join(", ", values.Select(value => Text($"{value.Key} {value.Value:N0}"))));
        foreach (var family in tally.NeverExercised())
        {
            output.WriteLine($"NEVER EXERCISED: {family}; these seeds prove nothing about it");
        }

        if (tally.SeedsWithoutVotes > 0)
        {
            output.WriteLine(Text($"SKIPPED in {tally.SeedsWithoutVotes} of {tally.Done} seeds, ")
                + $"because no vote was reported: {string.Join(", ", tally.SkippedChecks)}. "
                + "Report votes by Observer.Accepted, or set PaxosVotes = false in the ProtocolPromises.");
        }

        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{tally.Done} seeds: {tally.Passed} passed, {tally.Failed.Count} failed, "
            + $"{tally.Undecided.Count} undecided; "
            + $"{tally.Operations:N0} operations, {tally.Messages:N0} messages, "
            + $"{tally.Virtual.TotalSeconds:N0} s of virtual time in {wall.TotalSeconds:0.0} s"));
        output.WriteLine($"trace hash {tally.TraceHash()}");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
