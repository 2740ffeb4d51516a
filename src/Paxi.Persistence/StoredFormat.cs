using System.Globalization;
using System.Text.RegularExpressions;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Persistence;

/// <summary>The key names and encodings that stored events, tags and snapshots share.</summary>
internal static partial class StoredFormat
{
    /// <summary>The format version: the first byte of an event record, its tags, a pointer and a snapshot.</summary>
    public const byte Number = 1;

    public const int Digits = 19;

    public delegate T Parser<out T>(ref WireReader reader);

    [GeneratedRegex("%(?:u(?<code>[0-9A-F]{4})|(?<code>[0-9A-F]{2}))")]
    private static partial Regex Escapes { get; }

    /// <summary>A safe name has no slash, so the prefix of one ID is never the start of another's.</summary>
    public static string EntityPrefix(string root, string persistenceId) => $"{root}{SafeName.Of(persistenceId)}/";

    public static string EventKey(string entity, long last) => $"{entity}events/{Sortable(last)}";

    /// <summary>The records that end between two sequence numbers, both inclusive.</summary>
    public static KeyRange EventKeys(string entity, long from, long to) =>
        KeyRange.Between(EventKey(entity, from), $"{entity}events/{After(to)}");

    /// <summary>Reverses <see cref="SafeName.Escape"/>.</summary>
    public static string Unescape(string text) =>
        Escapes.Replace(text, static escape => $"{(char)Convert.ToUInt16(escape.Groups["code"].Value, 16)}");

    /// <summary>Formats a number so that text order is numeric order. A negative bound counts as 0.</summary>
    public static string Sortable(long number) => Math.Max(number, 0).ToString("D19", CultureInfo.InvariantCulture);

    /// <summary>Sorts after all text that starts with this number, and before the next number.</summary>
    public static string After(long number) => $"{Sortable(number)}~";

    /// <param name="key">The key that holds the text, for the error message.</param>
    public static long ParseNumber(ReadOnlySpan<char> text, string key) =>
        text.Length == Digits && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Unreadable(key, "a number is malformed");

    /// <summary>The number that a scan of one key has found, or 0.</summary>
    public static long NumberIn(ScanResult page) =>
        page.Entries is [var entry] ? ParseNumber(entry.Text, entry.Key) : 0;

    /// <exception cref="InvalidDataException">The value has another format, or is too short or too long.</exception>
    public static T Decode<T>(string key, ReadOnlyMemory<byte> value, Parser<T> parse)
    {
        try
        {
            var reader = Open(value);
            var parsed = parse(ref reader);
            return reader.End ? parsed : throw new WireFormatException("bytes follow the end of its content");
        }
        catch (WireFormatException fault)
        {
            throw Unreadable(key, fault.Message);
        }
    }

    /// <exception cref="WireFormatException">The value is empty or has another format.</exception>
    public static WireReader Open(ReadOnlyMemory<byte> value)
    {
        var reader = new WireReader(value);
        var format = reader.Byte();
        return format == Number
            ? reader
            : throw new WireFormatException($"it has format {format}, but this release reads format {Number}");
    }

    public static InvalidDataException Unreadable(string key, string reason) => new(
        $"Paxi.Persistence cannot read the key '{key}': {reason}. "
        + "Check whether a later release or another program has changed the keys below this prefix.");
}
