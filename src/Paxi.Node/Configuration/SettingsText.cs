using System.Text.RegularExpressions;

namespace Paxi.Node.Configuration;

/// <summary>
/// The HOCON of <c>--set</c>, in which each setting may have the prefix <c>paxi.</c> or omit it. Only the text is
/// rewritten, so that includes, substitutions and errors are left to the parser.
/// </summary>
internal static partial class SettingsText
{
    /// <summary>The settings as lines of a configuration file. Those of <c>akka</c> are unchanged.</summary>
    public static string WithPrefix(string text) =>
        string.Concat(Split(text).Select(static setting => BareKey().IsMatch(setting) ? $"paxi.{setting}" : setting));

    /// <summary>The settings as the content of the section <c>paxi</c>.</summary>
    public static string WithoutPrefix(string text) =>
        string.Concat(Split(text).Select(static setting => Section().Match(setting) is { Success: true } section
            ? $"{section.Groups["content"].Value.Trim()}\n{setting[section.Length..]}"
            : Prefix().Replace(setting, ""))).Trim();

    /// <summary>Cuts the text before each key that is not inside an object or a list.</summary>
    private static IEnumerable<string> Split(string text)
    {
        var (start, depth, previous, expectsKey) = (0, 0, ',', true);
        foreach (Match token in Token().Matches(text))
        {
            var first = token.Value[0];
            if (token.Groups["blank"].Success)
            {
                expectsKey |= first == '\n' && depth == 0 && previous is not ('=' or ':');
                continue;
            }

            if (expectsKey && (first == '"' || char.IsLetterOrDigit(first)))
            {
                yield return text[start..token.Index];
                start = token.Index;
            }

            depth += first switch { '{' or '[' => 1, '}' or ']' => -1, _ => 0 };
            (previous, expectsKey) = (first, first == ',' && depth == 0);
        }

        yield return text[start..];
    }

    /// <summary>A space or a comment, a quoted string, or any other character.</summary>
    [GeneratedRegex("""(?<blank>\s|(#|//)[^\n]*)|"{3}.*?("{3}|\z)|"(\\.|[^"\\])*"?|.""", RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex("""^(?!"?(paxi|akka)"?\s*[.={:]|include\b)["\w]""")]
    private static partial Regex BareKey();

    [GeneratedRegex("""^"?paxi"?\.""")]
    private static partial Regex Prefix();

    [GeneratedRegex("""^"?paxi"?(?>\s*[=:]?\s*)\{(?<content>.*)\}(?>\s*,?\s*)(?=#|//|\z)""", RegexOptions.Singleline)]
    private static partial Regex Section();
}
