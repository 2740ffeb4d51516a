using System.Text;
using Microsoft.Extensions.Logging;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The forms of a node's log.</summary>
public sealed class LogConsoleTests
{
    private const string Time = "2026-01-02T03:04:05.000Z";

    [Fact]
    public void A_pipe_gets_the_lines_as_they_are() =>
        Assert.Equal(("ready after 1 s\n\n1.1 leads\n", "1.1 warning: slow\nbroken\n"), Log(LogLevel.Information));

    [Fact]
    public void A_file_gets_times_and_levels_and_ready_stays_in_front() => Assert.Equal(
        ($"ready after 1 s ({Time})\n{Time} info    1.1 leads\n", $"{Time} warning 1.1 slow\n{Time} error   broken\n"),
        Log(LogLevel.Information, isFile: true));

    [Fact]
    public void The_level_sets_what_is_shown()
    {
        Assert.Equal(("", "broken\n"), Log(LogLevel.Error));
        Assert.EndsWith("1.1 a detail\n", Log(LogLevel.Debug).Out, StringComparison.Ordinal);
    }

    [Fact]
    public void Json_is_an_object_a_line_on_standard_output() => Assert.Equal(
        ($$"""
        {"time":"{{Time}}","level":"warning","replica":"1.1","message":"1.1 slow"}
        {"time":"{{Time}}","level":"error","replica":null,"message":"broken"}

        """.ReplaceLineEndings("\n"), ""),
        Log(LogLevel.Warning, isJson: true));

    private static (string Out, string Error) Log(LogLevel level, bool isFile = false, bool isJson = false)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter { NewLine = "\n" };
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = static _ => throw new InvalidOperationException(),
            OutIsFile = isFile,
            ErrorIsFile = isFile,
        };
        var console = new LogConsole(context, level, isJson, hasTimes: null);
        (LineKind, string)[] lines =
        [
            (LineKind.Highlight, "ready after 1 s"), (LineKind.News, ""), (LineKind.News, "1.1 leads"), (LineKind.Detail, "1.1 a detail"),
            (LineKind.Warning, "1.1 warning: slow"), (LineKind.Error, "broken"),
        ];
        foreach (var (kind, text) in lines)
        {
            console.Write(LogLine.Now(kind, text) with { Time = new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero) });
        }

        return (Encoding.UTF8.GetString(output.ToArray()), error.ToString());
    }
}
