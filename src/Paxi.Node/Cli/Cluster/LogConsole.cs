using System.Globalization;
using Microsoft.Extensions.Logging;
using Paxi.Node.Hosting;

namespace Paxi.Node.Cli;

/// <summary>Writes a node's log lines to a terminal, a file or a log collector.</summary>
/// <param name="hasTimes">
/// Null to add timestamps only in a file. A terminal is read live, and the reader of a pipe, such as journald, adds its
/// own.
/// </param>
internal sealed class LogConsole(CliContext context, LogLevel level, bool isJson, bool? hasTimes) : NodeConsole
{
    private readonly Lock _lock = new();

    internal override LogLevel Level => level;

    public override void Line(string text) => Write(LogLine.Now(LineKind.News, text));

    public override void Highlight(string text) => Write(LogLine.Now(LineKind.Highlight, text));

    public override void Example(string text) => Write(LogLine.Now(LineKind.Example, text));

    public override void Error(string text) => Write(LogLine.Now(LineKind.Error, text));

    internal override void Write(LogLine line)
    {
        var (output, isFile) = line.Level >= LogLevel.Warning
            ? (context.Error, context.ErrorIsFile)
            : (context.Out, context.OutIsFile);
        var isTimed = isJson || (hasTimes ?? isFile);
        if (line.Level < level || (isTimed && line.Text.Length == 0))
        {
            return;
        }

        lock (_lock)
        {
            if (isJson)
            {
                PrintJson(line);
            }
            else
            {
                output.WriteLine(isTimed ? Timed(line) : Plain(line));
            }
        }
    }

    /// <summary>
    /// Scripts wait for a line that begins with <c>ready</c>, so that line has its timestamp at the end.
    /// </summary>
    private static string Timed(LogLine line) =>
        line.Kind == LineKind.Highlight && line.Text.StartsWith(LogLine.Ready, StringComparison.Ordinal)
            ? $"{line.Text} ({TimeOf(line)})"
            : $"{TimeOf(line)} {LevelOf(line),-7} {line.Message}";

    private static string TimeOf(LogLine line) =>
        line.Time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static string LevelOf(LogLine line) => line.Level switch
    {
        LogLevel.Error => "error",
        LogLevel.Warning => "warning",
        LogLevel.Debug => "debug",
        _ => "info",
    };

    private string Plain(LogLine line) => line.Kind switch
    {
        LineKind.Highlight => Styled.Text(context, line.Text, "bold green"),
        LineKind.Example => Styled.Text(context, line.Text, "aqua"),
        _ => line.Text,
    };

    private void PrintJson(LogLine line) => JsonLine.Print(context.Out, json =>
    {
        json.WriteString("time", TimeOf(line));
        json.WriteString("level", LevelOf(line));
        json.WriteString("replica", line.Replica);
        json.WriteString("message", line.Message.Trim());
    });
}
