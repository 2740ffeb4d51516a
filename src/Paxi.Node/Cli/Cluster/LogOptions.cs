using System.CommandLine;
using Microsoft.Extensions.Logging;

namespace Paxi.Node.Cli;

/// <summary>
/// The log options of <c>up</c> and <c>server</c>. They apply to one process, so they are not settings, which would be
/// sent to joining nodes.
/// </summary>
internal sealed class LogOptions
{
    private readonly Option<string?> _level = Inputs.Choice(
        "--log-level", "LEVEL", "the lowest level to log: error, warning, info or debug (default: info)", "error",
        "warning", "info", "debug");

    private readonly Option<string?> _time = Inputs.Choice(
        "--log-time",
        "WHEN",
        "when to prefix lines with the time and level: always, never, or file, which prefixes them only if the "
        + "output is redirected to a file (default: file)",
        "always", "never", "file");

    private readonly Option<bool> _json = Inputs.Json(
        "log only to standard output, one JSON object per line with time, level, replica and message");

    public Option[] All => [_level, _time, _json];

    public LogConsole Open(CliContext context, ParseResult parsed)
    {
        var level = parsed.GetValue(_level) switch
        {
            "error" => LogLevel.Error,
            "warning" => LogLevel.Warning,
            "debug" => LogLevel.Debug,
            _ => LogLevel.Information,
        };
        return new LogConsole(context, level, parsed.GetValue(_json), parsed.GetValue(_time) switch
        {
            "always" => true,
            "never" => false,
            _ => null,
        });
    }
}
