using System.Text.RegularExpressions;

namespace Paxi.Actors.Configuration;

/// <summary>Handles the comments that users write in JSON files. HOCON itself has only line comments.</summary>
internal static partial class JsonComments
{
    /// <summary>Removes the block comments from a file named <c>*.json</c>, and keeps its line numbers.</summary>
    public static string WithoutBlocks(string path, string text) =>
        path.EndsWith(".json", StringComparison.OrdinalIgnoreCase) ? Token().Replace(text, Blank) : text;

    /// <summary>Whether the text begins with a brace, after any comments.</summary>
    public static bool BeginsWithObject(string text) => ObjectStart().IsMatch(text);

    private static string Blank(Match token) =>
        token.Groups["end"].Success ? string.Concat(token.Value.Where(char.IsWhiteSpace).Prepend(' ')) : token.Value;

    /// <summary>Strings and line comments are matched too, so that no block comment begins inside them.</summary>
    [GeneratedRegex("""
        "(?>\\.|[^"\\\r\n])*"?|(//|\#)[^\r\n]*|/\*[\s\S]*?((?<end>\*/)|\z)
        """)]
    private static partial Regex Token();

    [GeneratedRegex(@"\A(?>\s+|(//|\#)[^\r\n]*|/\*[\s\S]*?\*/)*\{")]
    private static partial Regex ObjectStart();
}
