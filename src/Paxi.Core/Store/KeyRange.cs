namespace Paxi.Actors.Store;

/// <summary>
/// A range of keys, in the order of their bytes. Strings stand for bytes as in <see cref="KeyEncoding"/>.
/// </summary>
/// <param name="Start">The inclusive lower bound.</param>
/// <param name="End">
/// The exclusive upper bound. As in etcd, an empty end selects only the key <paramref name="Start"/>, and a single zero
/// byte means that there is no upper bound.
/// </param>
public readonly record struct KeyRange(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)
{
    private static readonly byte[] NoEnd = [0];

    /// <summary>Every key.</summary>
    public static KeyRange All { get; } = new(NoEnd, NoEnd);

    /// <summary>Whether the range selects a single key.</summary>
    public bool IsSingle => End.IsEmpty;

    /// <summary>Whether the range has no upper bound.</summary>
    public bool IsEndless => End.Span is [0];

    /// <summary>The range that contains only this key.</summary>
    public static KeyRange Of(string key) => new(KeyEncoding.GetBytes(key), default);

    /// <summary>The keys that start with the prefix. An empty prefix selects all keys.</summary>
    public static KeyRange Prefix(string prefix)
    {
        if (prefix.Length == 0)
        {
            return All;
        }

        var start = KeyEncoding.GetBytes(prefix);
        return new KeyRange(start, EndOfPrefix(start));
    }

    /// <summary>This key and all greater keys.</summary>
    public static KeyRange From(string key) => key.Length == 0 ? All : new(KeyEncoding.GetBytes(key), NoEnd);

    /// <summary>The keys from <paramref name="start"/> (inclusive) to <paramref name="end"/> (exclusive).</summary>
    /// <exception cref="ArgumentException">The end is empty.</exception>
    public static KeyRange Between(string start, string end)
    {
        ArgumentException.ThrowIfNullOrEmpty(end);
        return From(start) with { End = KeyEncoding.GetBytes(end) };
    }

    /// <summary>Whether the range contains the key with these bytes.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => IsSingle
        ? key.SequenceEqual(Start.Span)
        : key.SequenceCompareTo(Start.Span) >= 0 && (IsEndless || key.SequenceCompareTo(End.Span) < 0);

    /// <summary>The rest of the range after the given key. Use it to read the next page.</summary>
    public KeyRange After(string key)
    {
        var next = KeyEncoding.GetBytes(key + '\0');
        if (next.Length == StoreLimits.BoundBytes + 1)
        {
            // That bound would be too long. No key is longer than this one, so none lies before the next prefix.
            var last = next[..^1];
            next = EndOfPrefix(last);
            if (next is [0])
            {
                return new KeyRange(last, last);
            }
        }

        return new KeyRange(next, IsSingle ? next : End);
    }

    /// <summary>The part of the range before one of its keys. Use it to read the next descending page.</summary>
    public KeyRange Before(string key)
    {
        // As an end, the least key would mean that there is no upper bound.
        var end = KeyEncoding.GetBytes(key);
        return end is [] or [0] ? Between("\u0001", "\u0001") : this with { End = end };
    }

    /// <summary>Compares the bytes of both bounds.</summary>
    public bool Equals(KeyRange other) =>
        Start.Span.SequenceEqual(other.Start.Span) && End.Span.SequenceEqual(other.End.Span);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Start.Span);
        hash.AddBytes(End.Span);
        return hash.ToHashCode();
    }

    /// <inheritdoc/>
    public override string ToString() => IsSingle
        ? KeyEncoding.GetString(Start.Span)
        : $"[{KeyEncoding.GetString(Start.Span)}, {(IsEndless ? "" : KeyEncoding.GetString(End.Span))})";

    /// <summary>The least bound above all keys with the prefix; a single zero byte if there is none.</summary>
    internal static byte[] EndOfPrefix(ReadOnlySpan<byte> prefix) =>
        prefix.TrimEnd(byte.MaxValue) is [.. var head, var last] ? [.. head, (byte)(last + 1)] : NoEnd;
}
