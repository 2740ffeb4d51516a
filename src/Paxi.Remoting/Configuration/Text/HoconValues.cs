using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>Reads and writes single HOCON values.</summary>
internal static class HoconValues
{
    /// <summary>Whether a key was given HOCON's null.</summary>
    public static bool IsNull(HoconValue value) => value.IsString() && value.GetString() is null;

    /// <summary>
    /// Null if the value is not a list. The parser does not report an empty list as an array, and gives it an empty
    /// item if it has a line break.
    /// </summary>
    public static List<HoconValue>? ItemsOf(HoconValue value) =>
        value.IsObject() || value.IsString() ? null : [.. value.GetArray().Where(static item => item.Values.Count > 0)];

    public static bool IsBlank(IHoconElement part) =>
        part is HoconLiteral text && string.IsNullOrWhiteSpace(text.Value);

    /// <summary>Akka reads such a value as its lists alone.</summary>
    public static bool HasTextBesideList(HoconValue value) =>
        value.Values.Exists(static part => part is HoconArray)
        && value.Values.Exists(static part => part is HoconLiteral && !IsBlank(part));

    /// <summary>The start of a key or value, on one line, for a message.</summary>
    public static string Excerpt(string text) =>
        text.Length > 100 ? text[..100].ReplaceLineEndings(" ") + "…" : text.ReplaceLineEndings(" ");

    /// <summary>Returns the value as a quoted string on one line.</summary>
    public static string Quote(string value)
    {
        var escaped = value.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{escaped.ReplaceLineEndings(" ")}\"";
    }

    /// <summary>
    /// GetString trims even a quoted string, which would widen a prefix that ends with a space. The spaces after a
    /// value are a part of their own.
    /// </summary>
    internal static string? ExactString(HoconValue? value) => value?.IsString() != true ? null : string.Concat(value
        .Values.Select(static part => part.GetString())
        .Where((part, at) => at == 0 || at < value.Values.Count - 1 || !string.IsNullOrWhiteSpace(part)));
}
