using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Paxi.Node.Hosting;

/// <summary>The kinds of lines in a node's log.</summary>
internal enum LineKind
{
    /// <summary>An informational message of Akka.NET or a role.</summary>
    Detail,
    News,
    Highlight,
    Example,
    Warning,
    Error,
}

/// <summary>A line of a node's log: an optional replica ID, an optional label of the level, and the message.</summary>
internal readonly partial record struct LogLine(LineKind Kind, string Text, DateTimeOffset Time)
{
    /// <summary>Starts the line for which scripts wait, so it must not change.</summary>
    public const string Ready = "ready";

    public const string WarningLabel = "warning: ";
    public const string ErrorLabel = "error: ";

    public LogLevel Level => Kind switch
    {
        LineKind.Detail => LogLevel.Debug,
        LineKind.Warning => LogLevel.Warning,
        LineKind.Error => LogLevel.Error,
        _ => LogLevel.Information,
    };

    /// <summary>The replica with which the text begins; null when it begins with none.</summary>
    public string? Replica => PrefixPattern().Match(Text).Groups["replica"] is { Success: true } id ? id.Value : null;

    /// <summary>The text without the word for its level.</summary>
    public string Message => PrefixPattern().Match(Text).Groups["level"] is { Success: true } word
        ? Text.Remove(word.Index, word.Length)
        : Text;

    public static LogLine Now(LineKind kind, string text) => new(kind, text, DateTimeOffset.UtcNow);

    [GeneratedRegex($@"^(?:(?<replica>\d+\.\d+) )?(?<level>{WarningLabel}|{ErrorLabel})?")]
    private static partial Regex PrefixPattern();
}
