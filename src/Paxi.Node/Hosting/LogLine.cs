using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Paxi.Node.Hosting;

/// <summary>What a line of a node is.</summary>
internal enum LineKind
{
    /// <summary>What Akka and the roles tell of their work.</summary>
    Detail,
    News,
    Highlight,
    Example,
    Warning,
    Error,
}

/// <summary>Something that a node has said, and when.</summary>
internal readonly partial record struct LogLine(LineKind Kind, string Text, DateTimeOffset Time)
{
    public LogLevel Level => Kind switch
    {
        LineKind.Detail => LogLevel.Debug,
        LineKind.Warning => LogLevel.Warning,
        LineKind.Error => LogLevel.Error,
        _ => LogLevel.Information,
    };

    /// <summary>The replica with which the text begins; null when it begins with none.</summary>
    public string? Replica => Start().Match(Text).Groups["replica"] is { Success: true } id ? id.Value : null;

    /// <summary>The text without the word for its level.</summary>
    public string Message => Start().Match(Text).Groups["level"] is { Success: true } word ? Text.Remove(word.Index, word.Length) : Text;

    /// <summary>An error whose text calls itself a warning is one.</summary>
    public static LogLine Now(LineKind kind, string text) => new(
        kind == LineKind.Error && Start().Match(text).Groups["level"].Value == "warning: " ? LineKind.Warning : kind, text, DateTimeOffset.UtcNow);

    [GeneratedRegex(@"^(?:(?<replica>\d+\.\d+) )?(?<level>warning: |error: )?")]
    private static partial Regex Start();
}
