using System.Text;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The name of an object, which is the unit that has its own owner and log in WPaxos and related protocols. For the
/// key-value store it is the key in UTF-8. Names are compared byte by byte, so that all replicas sort them identically.
/// </summary>
public readonly struct ObjectKey : IEquatable<ObjectKey>, IComparable<ObjectKey>
{
    private readonly byte[]? _bytes;

    /// <param name="bytes">The name. It is not copied, so the caller must not change it.</param>
    public ObjectKey(byte[] bytes) => _bytes = bytes;

    /// <param name="bytes">The name, which is copied.</param>
    public ObjectKey(ReadOnlySpan<byte> bytes) => _bytes = bytes.ToArray();

    /// <param name="text">The name, which is encoded as UTF-8.</param>
    public ObjectKey(string text) => _bytes = Encoding.UTF8.GetBytes(text);

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Span => _bytes;

    /// <summary>The underlying array, which must not be changed.</summary>
    public byte[] Bytes => _bytes ?? [];

    /// <summary>The length in bytes.</summary>
    public int Length => _bytes?.Length ?? 0;

    public bool Equals(ObjectKey other) => ReferenceEquals(_bytes, other._bytes) || Span.SequenceEqual(other.Span);

    public override bool Equals(object? obj) => obj is ObjectKey other && Equals(other);

    /// <summary>
    /// The hash differs between processes, like that of a string, so nothing may depend on the order of a dictionary.
    /// </summary>
    public override int GetHashCode() => KeyHash.Of(Span);

    public int CompareTo(ObjectKey other) => Span.SequenceCompareTo(other.Span);

    public override string ToString() => Encoding.UTF8.GetString(Span);

    public static bool operator ==(ObjectKey left, ObjectKey right) => left.Equals(right);

    public static bool operator !=(ObjectKey left, ObjectKey right) => !left.Equals(right);

    public static bool operator <(ObjectKey left, ObjectKey right) => left.CompareTo(right) < 0;

    public static bool operator >(ObjectKey left, ObjectKey right) => left.CompareTo(right) > 0;

    public static bool operator <=(ObjectKey left, ObjectKey right) => left.CompareTo(right) <= 0;

    public static bool operator >=(ObjectKey left, ObjectKey right) => left.CompareTo(right) >= 0;
}
