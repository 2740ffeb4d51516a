using System.Globalization;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>
/// Reads and writes <c>paxi.access.users.NAME.keys</c>. It rejects what may be a mistake that widens access, such as an
/// empty variable in place of a prefix.
/// </summary>
internal static class KeyGrantsSetting
{
    private const string Example = "{ prefix = \"shop/\", may = [read, write] }";

    /// <param name="onAllKeys">The user's setting <c>may</c>.</param>
    /// <exception cref="FormatException">The setting is invalid. The message quotes no value.</exception>
    public static KeyGrants Read(HoconValue value, Permissions onAllKeys)
    {
        List<KeyGrant> grants = HoconValues.ItemsOf(value) is [_, ..] items
            ? [.. items.Select((item, index) => ReadEntry(item, index + 1, onAllKeys))]
            : throw new FormatException($"it must be a list with at least one entry, such as [{Example}]");
        return KeyGrants.ExceedLimits(grants)
            ? throw new FormatException($"a user has at most {LeaseScope.MaxRanges} entries, whose bounds have "
                + $"at most {LeaseScope.MaxBoundBytes} bytes together; use fewer or shorter prefixes")
            : new KeyGrants(grants);
    }

    /// <summary>Writes an entry whose range is not empty. Returns null if the setting cannot express it.</summary>
    public static string? Write(KeyGrant grant)
    {
        var range = grant.Range;
        var (start, end) = (KeyEncoding.GetString(range.Start.Span), KeyEncoding.GetString(range.End.Span));
        var bounds = range.IsSingle ? $"key = {Quote(start)}"
            : range.IsEndless ? $"from = {Quote(range == KeyRange.All ? "" : start)}"
            : range == KeyRange.Prefix(start) ? $"prefix = {Quote(start)}"
            : $"from = {Quote(start)}, to = {Quote(end)}";

        // Akka's parser reads this string as a missing value.
        return bounds.Contains("\"null\"", StringComparison.Ordinal)
            ? null
            : $"{{ {bounds}, may = [{grant.Permissions.ToString().ToLowerInvariant()}] }}";
    }

    /// <summary>A HOCON string that consists of visible ASCII characters.</summary>
    public static string Quote(string text) => '"' + string.Concat(text.Select(static next =>
        next is >= ' ' and <= '~' and not ('"' or '\\' or '$')
            ? next.ToString()
            : string.Create(CultureInfo.InvariantCulture, $"\\u{(int)next:X4}"))) + '"';

    private static KeyGrant ReadEntry(HoconValue item, int number, Permissions onAllKeys)
    {
        var fields = item.GetObject()?.Items ?? throw Invalid("is not an object");
        var range = fields.Keys.Order(StringComparer.Ordinal).ToArray() switch
        {
            ["may", "prefix"] => KeyRange.Prefix(Bound("prefix")),
            ["key", "may"] => KeyRange.Of(Bound("key")),
            ["from", "may"] => KeyRange.From(Bound("from")),
            ["from", "may", "to"] => KeyRange.Between(Bound("from"), Bound("to")) is var between
                && between.Start.Span.SequenceCompareTo(between.End.Span) < 0
                ? between
                : throw Invalid("has no keys, because 'to' is not greater than 'from'"),
            _ => throw Invalid("must have 'may', and either 'prefix', 'key', or 'from' with an optional 'to'"),
        };
        var permissions = (HoconValues.ItemsOf(fields["may"]) ?? [fields["may"]])
            .Aggregate(Permissions.None, (all, word) => all | word.GetString()?.Trim() switch
            {
                "read" => Permissions.Read,
                "write" => Permissions.Write,
                _ => throw Invalid("can grant only read and write"),
            });
        return permissions == Permissions.None ? throw Invalid("grants nothing")
            : onAllKeys.HasFlag(permissions) ? throw new FormatException($"entry {number} limits nothing, because the "
                + "user's own 'may' grants the same for all keys; remove the permission there")
            : new KeyGrant(range, permissions);

        string Bound(string name) => HoconValues.ExactString(fields[name]) switch
        {
            null or "null" => throw Invalid($"needs a string as '{name}'"),
            "" when name != "from" => throw Invalid($"has an empty '{name}' (for all keys, write from = \"\")"),
            var text when !KeyEncoding.IsWellFormed(text) => throw Invalid($"has a stray surrogate in '{name}'"),
            var text => text,
        };

        FormatException Invalid(string problem) => new($"entry {number} {problem}; an entry looks like {Example}");
    }
}
