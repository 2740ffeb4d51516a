using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// Keys that follow each other in the order of their UTF-8 bytes. The bounds are bytes, and need not be keys.
/// </summary>
/// <param name="Start">The first that belongs to it.</param>
/// <param name="End">
/// The first that does not. As in etcd: empty for <paramref name="Start"/> alone, one byte 0 for no end.
/// </param>
public readonly record struct KeyRange(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)
{
    private static readonly byte[] NoEnd = [0];

    /// <summary>Every key.</summary>
    public static KeyRange All { get; } = new(NoEnd, NoEnd);

    /// <summary>Whether it names one key.</summary>
    public bool IsSingle => End.IsEmpty;

    /// <summary>Whether every key from <see cref="Start"/> on belongs to it.</summary>
    public bool IsEndless => End.Span is [0];

    /// <summary>That key alone.</summary>
    public static KeyRange Of(string key) => new(Encoding.UTF8.GetBytes(key), default);

    /// <summary>The keys that begin so; all for an empty prefix.</summary>
    public static KeyRange Prefix(string prefix)
    {
        if (prefix.Length == 0)
        {
            return All;
        }

        // No byte of UTF-8 is 255, so there is nothing to carry.
        var end = Encoding.UTF8.GetBytes(prefix);
        end[^1]++;
        return new KeyRange(Encoding.UTF8.GetBytes(prefix), end);
    }

    /// <summary>That key and all behind it.</summary>
    public static KeyRange From(string key) => key.Length == 0 ? All : new(Encoding.UTF8.GetBytes(key), NoEnd);

    /// <summary>From <paramref name="start"/> up to <paramref name="end"/>, without that.</summary>
    /// <exception cref="ArgumentException">The end is empty.</exception>
    public static KeyRange Between(string start, string end)
    {
        ArgumentException.ThrowIfNullOrEmpty(end);
        return From(start) with { End = Encoding.UTF8.GetBytes(end) };
    }

    /// <summary>Whether the key, in UTF-8, belongs to it.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => IsSingle
        ? key.SequenceEqual(Start.Span)
        : key.SequenceCompareTo(Start.Span) >= 0 && (IsEndless || key.SequenceCompareTo(End.Span) < 0);

    /// <summary>What is left behind one of its keys: the range of the next page.</summary>
    public KeyRange After(string key)
    {
        var next = Encoding.UTF8.GetBytes(key + '\0');
        return new KeyRange(next, IsSingle ? next : End);
    }

    /// <summary>By the bytes of the bounds.</summary>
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
        ? Encoding.UTF8.GetString(Start.Span)
        : $"[{Encoding.UTF8.GetString(Start.Span)}, {(IsEndless ? "" : Encoding.UTF8.GetString(End.Span))})";
}
