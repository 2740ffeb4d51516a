using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Paxi.Node.Common;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.Node.Cli;

/// <summary>Implements <c>paxi check FILE [--json]</c>, which checks a history file for linearizability.</summary>
internal static class CheckCommand
{
    /// <summary>The history is linearizable.</summary>
    public const int Linearizable = 0;

    /// <summary>The history is not linearizable.</summary>
    public const int Violation = 1;

    /// <summary>The file is missing, malformed or without a successful operation.</summary>
    public const int BadFile = 2;

    /// <summary>A limit was reached first, or the verdict depends on keys that the file does not name.</summary>
    public const int Undecided = 3;

    /// <summary>How long a signal waits for the picture, whose disk or pipe may be blocked.</summary>
    private static readonly TimeSpan PictureTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Checks the file. For a violation, it prints the fragment and writes a picture of it to FILE.html.
    /// </summary>
    /// <param name="file">The history, as CSV or in a format that <see cref="HistoryFile"/> reads.</param>
    /// <param name="json">Whether the last line of output is one JSON object.</param>
    /// <param name="output">Receives the verdict.</param>
    /// <param name="error">Receives a one-line error if the file is invalid.</param>
    /// <param name="limits">The time and memory limits of the check.</param>
    /// <returns>The exit status.</returns>
    public static int Run(string file, bool json, TextWriter output, TextWriter error, CheckLimits? limits = null) =>
        Run(file, json, oneKey: false, output, error, limits);

    /// <summary>
    /// Checks the file. A file without keys is treated as a history of one key, and a violation in it counts only if
    /// <paramref name="oneKey"/> confirms that there was only one.
    /// </summary>
    /// <returns>The exit status.</returns>
    public static int Run(
        string file, bool json, bool oneKey, TextWriter output, TextWriter error, CheckLimits? limits = null)
    {
        History history;
        bool hasKeys;
        try
        {
            (history, hasKeys) = HistoryFile.ReadAny(file, HistoryCsv.Read);
        }
        catch (Exception problem) when (problem is HistoryException or IOException or UnauthorizedAccessException)
        {
            var reason = Directory.Exists(file) ? "is a directory; name a history file"
                : !File.Exists(file) ? "there is no such file"
                : problem.Message;
            PrintLine(error, $"{file}: {reason}");
            return BadFile;
        }
        catch (OutOfMemoryException)
        {
            PrintLine(error, $"{file}: the history does not fit in memory; split it by key, and check each part");
            return Undecided;
        }

        CheckReport report = LinearizabilityChecker.Check(history, limits);
        if (!hasKeys && !oneKey && report.Verdict == Verdict.No)
        {
            report = report with
            {
                Verdict = Verdict.Unknown,
                Key = null,
                Reason = "the file has no keys, and is not linearizable if all operations used the same key; "
                    + "if the run had one key (K = 1), use --one-key",
            };
        }

        if (report.Verdict == Verdict.No && InitialValue.MayExplain(history, report))
        {
            report = report with { Reason = $"{report.Reason}; {InitialValue.Assumption}" };
        }

        string? picture = report.Verdict == Verdict.No ? TryPicture(file + ".html", report, error) : null;
        Print(file, report, picture, output);
        if (json)
        {
            output.WriteLine(Json(file, report, picture));
        }

        return report.Verdict switch
        {
            Verdict.Yes => Linearizable,
            Verdict.No => Violation,
            _ => Undecided,
        };
    }

    private static void Print(string file, CheckReport report, string? picture, TextWriter output)
    {
        string size = string.Create(
            CultureInfo.InvariantCulture,
            $"{ValueText.Counted(report.Operations, "operation")}, "
                + $"{ValueText.Counted(report.Partitions, "partition")}, {report.Elapsed.TotalSeconds:0.00} s");
        switch (report.Verdict)
        {
            case Verdict.Yes:
                PrintLine(output, $"{file}: linearizable ({size})");
                break;
            case Verdict.Unknown:
                PrintLine(output, $"{file}: undecided ({size}): {report.Reason}");
                break;
            default:
                PrintLine(output, $"{file}: NOT linearizable ({size})");
                PrintLine(output, $"key {report.Key}: {report.Reason}");
                FragmentText.Write(output, report);
                PrintLine(output, picture is null ? "no picture written" : $"picture: {picture}");
                break;
        }
    }

    private static string? TryPicture(string path, CheckReport report, TextWriter error)
    {
        // A signal ends the process when its handler returns. Until the write ends, that would leave a temporary file.
        var ended = new TaskCompletionSource();
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP, PosixSignal.SIGQUIT];
        var handlers = Array.ConvertAll(
            signals, signal => PosixSignalRegistration.Create(signal, _ => ended.Task.Wait(PictureTimeout)));
        try
        {
            HtmlPicture.Write(path, report, []);
            return path;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            PrintLine(error, $"{path}: the picture was not written: {problem.Message}");
            return null;
        }
        finally
        {
            ended.SetResult();
            Array.ForEach(handlers, static handler => handler.Dispose());
        }
    }

    private static string Json(string file, CheckReport report, string? picture)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var options = new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        using var writer = new Utf8JsonWriter(buffer, options);
        writer.WriteStartObject();
        writer.WriteString("file", file);
        writer.WriteNumber("operations", report.Operations);
        writer.WritePropertyName("linearizable");
        switch (report.Verdict)
        {
            case Verdict.Unknown: writer.WriteNullValue(); break;
            default: writer.WriteBooleanValue(report.Verdict == Verdict.Yes); break;
        }

        writer.WriteString("key", report.Key);
        writer.WriteString("reason", report.Reason);
        writer.WriteString("picture", picture);
        writer.WriteEndObject();
        writer.Flush();
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    /// <summary>Keys, values and file names must not control the terminal, or begin a line of their own.</summary>
    private static void PrintLine(TextWriter writer, string line) => writer.WriteLine(Operation.Visible(line));
}
