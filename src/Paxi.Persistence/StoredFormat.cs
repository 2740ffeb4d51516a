using System.Globalization;
using Paxi.Actors.Wire;

namespace Paxi.Persistence;

/// <summary>What the stored forms of events and snapshots share.</summary>
internal static class StoredFormat
{
    /// <summary>The first byte of an event record and of a snapshot.</summary>
    public const byte Number = 1;

    public const int Digits = 19;

    /// <summary>Formats a number so that text order is numeric order. A negative bound counts as 0.</summary>
    public static string Sortable(long number) => Math.Max(number, 0).ToString("D19", CultureInfo.InvariantCulture);

    /// <summary>Sorts after all text that starts with this number, and before the next number.</summary>
    public static string After(long number) => $"{Sortable(number)}~";

    /// <param name="key">The key that holds the text, for the error message.</param>
    public static long ParseNumber(ReadOnlySpan<char> text, string key) =>
        text.Length == Digits && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Unreadable(key, "a number is malformed");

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
