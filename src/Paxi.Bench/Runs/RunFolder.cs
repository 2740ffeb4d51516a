using System.Globalization;
using System.Text;
using System.Text.Json;
using HdrHistogram;
using Paxi.Actors.Journal;
using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;
using Paxi.Node.Common;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Runs;

/// <summary>
/// A run's results folder: <c>run.json</c> (arguments, versions, host, figures), <c>configuration.hocon</c>,
/// <c>latency.hgrm</c> and <c>latency.hlog</c> (as HdrHistogram writes them), <c>seconds.csv</c>, <c>ticks.csv</c>,
/// <c>history.jsonl</c> when it was recorded, <c>report.html</c> with its charts, the <c>logs</c> of replicas that the
/// benchmark started, and <c>invalid.txt</c> if the run is invalid.
/// </summary>
internal sealed class RunFolder
{
    public const string DefaultParent = "paxi-bench-results";

    /// <summary>The file that explains why a run is invalid.</summary>
    public const string InvalidName = "invalid.txt";

    private const string HistoryName = "history.jsonl";
    private const string TicksName = "ticks.csv";

    internal const string AnomalyName = ReportPage.AnomalyName;

    private const double NanosecondsPerMillisecond = 1e6;
    private const int TicksPerHalfDistance = 5;

    private static readonly JsonWriterOptions Json = new() { Indented = true };

    private bool _isInvalid;

    private RunFolder(string path) => Path = path;

    /// <summary>The absolute path.</summary>
    public string Path { get; }

    /// <summary>Creates the folder and tests that it is writable, so a run does not fail only at its end.</summary>
    /// <param name="given">The user's path; null for a new folder under <see cref="DefaultParent"/>.</param>
    /// <param name="command">The command's name, which becomes part of a new folder's name.</param>
    /// <exception cref="UsageException">The folder cannot be created or is not writable.</exception>
    public static RunFolder Create(string? given, string command)
    {
        try
        {
            var path = System.IO.Path.GetFullPath(given ?? UnusedPath(command));
            Directory.CreateDirectory(path);
            var probe = System.IO.Path.Combine(path, ".writable");
            File.WriteAllText(probe, "");
            File.Delete(probe);
            return new RunFolder(path);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new UsageException($"--out {given ?? DefaultParent} is not writable: {fault.Message.ReplaceLineEndings(" ")}");
        }
    }

    /// <summary>Creates a subfolder for one run of a sweep or a comparison.</summary>
    public RunFolder Inside(string name) => new(Directory.CreateDirectory(System.IO.Path.Combine(Path, name)).FullName);

    public void WriteText(string name, string text)
    {
        ReplacedFile.WriteText(System.IO.Path.Combine(Path, name), text);
        _isInvalid |= name == InvalidName;
        DeleteUnless(_isInvalid, InvalidName);
    }

    /// <summary>Saves the output of each process as <c>logs/NAME.log</c>.</summary>
    public void WriteLogs(ILookup<string, string> lines)
    {
        var logs = Directory.CreateDirectory(System.IO.Path.Combine(Path, "logs")).FullName;
        foreach (var log in lines)
        {
            ReplacedFile.WriteText(
                System.IO.Path.Combine(logs, $"{log.Key}.log"), file => log.ToList().ForEach(file.WriteLine));
        }
    }

    /// <param name="history">Null when none was recorded.</param>
    public void Write(RunResult result, History? history)
    {
        ReplacedFile.Write(System.IO.Path.Combine(Path, "run.json"), file => WriteRun(file, result));
        DeleteUnless(history is not null, HistoryName);
        DeleteUnless(result.Ticks.Count > 0, TicksName);
        DeleteUnless(result.Report.Anomaly is not null, AnomalyName);
        if (result.Configuration.Length > 0)
        {
            WriteText("configuration.hocon", result.Configuration);
        }

        ReplacedFile.WriteText(System.IO.Path.Combine(Path, "latency.hgrm"), distribution =>
        {
            result.Latencies.OutputPercentileDistribution(distribution, TicksPerHalfDistance, NanosecondsPerMillisecond);
            if (result.Report.Missed > 0)
            {
                distribution.WriteLine($"#[Latencies{result.Report.Omitted}]");
            }
        });

        WriteLog(result.Latencies, TimeSpan.FromSeconds(result.Report.Seconds));
        WriteText("seconds.csv", Seconds(result.Seconds));
        if (result.Ticks.Count > 0)
        {
            WriteText(TicksName, Ticks(result.Ticks));
        }

        if (history is not null)
        {
            HistoryFile.Write(System.IO.Path.Combine(Path, HistoryName), history);
        }

        Draw(() => ReportPage.Write(Path, result));
        if (result.Report.Anomaly is { } anomaly)
        {
            Draw(() => HtmlPicture.Write(System.IO.Path.Combine(Path, AnomalyName), anomaly, []));
        }
    }

    /// <summary>Writes the report page of a sweep or a comparison.</summary>
    public void Write(SweepResult sweep) => Draw(() => SweepPage.Write(Path, sweep));

    /// <summary>Formats one CSV row for each second.</summary>
    public static string Seconds(IReadOnlyList<SecondSample> seconds)
    {
        var text = new StringBuilder("second,operations,errors,unknown,p50_ms,p99_ms,missed\n");
        foreach (var second in seconds)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"{second.Second},{second.Operations},{second.Errors},{second.Unknown},{second.P50:0.###},{second.P99:0.###},");
            text.Append(CultureInfo.InvariantCulture, $"{second.Missed}\n");
        }

        return text.ToString();
    }

    private static string Ticks(IReadOnlyList<long> ticks) => "second,operations\n" + string.Concat(
        ticks.Select(static (count, tick) =>
            FormattableString.Invariant($"{tick * LoadMeter.TickLength.TotalSeconds:0.0},{count}\n")));

    private static string UnusedPath(string command)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:yyyyMMdd-HHmmss}-{command}");
        var path = System.IO.Path.Combine(DefaultParent, name);
        for (var number = 2; Directory.Exists(path); number++)
        {
            path = System.IO.Path.Combine(DefaultParent, string.Create(CultureInfo.InvariantCulture, $"{name}-{number}"));
        }

        return path;
    }

    private void WriteLog(LongHistogram latencies, TimeSpan window)
    {
        // The log writer requires the histogram's start and end timestamps.
        var copy = (LongHistogram)latencies.Copy();
        copy.EndTimeStamp = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        copy.StartTimeStamp = copy.EndTimeStamp - (long)window.TotalMilliseconds;
        using var log = new MemoryStream();
        HistogramLogWriter.Write(log, DateTime.UtcNow - window, copy);
        // The writer writes UTF-16, which HdrHistogram's tools for other platforms do not read.
        WriteText("latency.hlog", Encoding.Unicode.GetString(log.ToArray()).TrimStart('\uFEFF'));
    }

    /// <summary>Draws a page. A failure only prints a warning, because the measurements are already saved.</summary>
    internal static void Draw(Action page)
    {
        try
        {
            page();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or TypeInitializationException or DllNotFoundException)
        {
            Console.Error.WriteLine($"paxi-bench: {ReportPage.FileName} could not be drawn: {(fault.InnerException ?? fault).Message.ReplaceLineEndings(" ")}");
        }
    }

    /// <summary>Deletes an optional file of an earlier run, which could be mistaken for this run's.</summary>
    private void DeleteUnless(bool isOfThisRun, string name)
    {
        if (!isOfThisRun)
        {
            File.Delete(System.IO.Path.Combine(Path, name));
        }
    }

    private static void WriteRun(Stream file, RunResult result)
    {
        using var json = new Utf8JsonWriter(file, Json);
        json.WriteStartObject();
        json.WriteString("title", result.Title);
        json.WriteString("invalid", result.Invalid);
        json.WriteStartArray("arguments");
        foreach (var argument in result.Arguments)
        {
            json.WriteStringValue(argument);
        }

        json.WriteEndArray();
        json.WriteStartObject("host");
        foreach (var (name, value) in result.Host)
        {
            json.WriteString(name, value);
        }

        json.WriteEndObject();
        json.WritePropertyName("report");
        json.WriteRawValue(ReportWriter.Json(result.Report));
        WriteZones(json, result.Zones);
        WriteFaults(json, result.Faults);
        json.WriteStartArray("ownership");
        foreach (var sample in result.Ownership)
        {
            json.WriteStartObject();
            json.WriteNumber("at", Math.Round(sample.At, 3));
            json.WriteNumber("zone", sample.Zone);
            json.WriteNumber("objects", sample.Objects);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteZones(Utf8JsonWriter json, IReadOnlyList<ZoneLatency> zones)
    {
        json.WriteStartArray("zones");
        foreach (var zone in zones)
        {
            json.WriteStartObject();
            json.WriteNumber("zone", zone.Zone);
            json.WriteString("name", zone.Name);
            json.WriteNumber("operations", zone.Latencies.TotalCount);
            json.WriteNumber("missed", zone.Missed);
            json.WritePropertyName("latency_ms");
            ReportWriter.WriteLatency(json, LatencySummary.Of(zone.Latencies));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteFaults(Utf8JsonWriter json, IReadOnlyList<FaultMark> faults)
    {
        json.WriteStartArray("faults");
        foreach (var fault in faults)
        {
            json.WriteStartObject();
            json.WriteString("fault", fault.Text);
            json.WriteNumber("from", Math.Round(fault.From, 3));
            WriteNumber(json, "to", fault.To);
            WriteNumber(json, "recovery_seconds", fault.Recovery);
            WriteNumber(json, "lowest_throughput", fault.Lowest);
            WriteNumber(json, "silence_seconds", fault.Silence);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteNumber(Utf8JsonWriter json, string name, double? value)
    {
        if (value is { } number)
        {
            json.WriteNumber(name, Math.Round(number, 3));
        }
        else
        {
            json.WriteNull(name);
        }
    }
}
