using System.CommandLine;
using Microsoft.Extensions.Logging;

namespace Paxi.Node.Cli;

/// <summary>How <c>up</c> and <c>server</c> write their log. It is a matter of one process, so no setting, which would be handed out.</summary>
internal sealed class LogOptions
{
    private readonly Option<string?> _level = Inputs.Choice(
        "--log-level", "LEVEL", "the least that is logged: error, warning, info or debug (default: info)", "error", "warning", "info", "debug");

    private readonly Option<string?> _time = Inputs.Choice(
        "--log-time", "WHEN", "whether lines begin with time and level: always, never, or file, where they go to one (default: file)",
        "always", "never", "file");

    private readonly Option<bool> _json = Inputs.Json("log to standard output alone, a JSON object a line: time, level, replica, message");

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
