using System.Text;

namespace Paxi.Actors.Store;

/// <summary>A field of a <see cref="StoreEntry"/> that a scan can sort by or a condition can compare.</summary>
public enum EntryField : byte
{
    /// <summary>The key. It can be used only for sorting.</summary>
    Key,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='Version']"/>
    Version,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='CreateRevision']"/>
    CreateRevision,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='ModRevision']"/>
    ModRevision,

    /// <summary>The value, compared byte by byte.</summary>
    Value,

    /// <summary>The lease ID. It can be used only in conditions.</summary>
    Lease,
}

/// <summary>How a <see cref="Condition"/> compares the stored field with its operand.</summary>
public enum Relation : byte
{
    /// <summary>The stored field equals the operand.</summary>
    Equal,

    /// <summary>The stored field is greater than the operand.</summary>
    Greater,

    /// <summary>The stored field is less than the operand.</summary>
    Less,

    /// <summary>The stored field differs from the operand.</summary>
    NotEqual,
}

/// <summary>
/// A comparison in a transaction. It holds if it is true for every key in the range. If the range has no keys, all
/// numeric fields count as 0, and every comparison of the value is false.
/// </summary>
public sealed record Condition(KeyRange Range, EntryField Field, Relation Relation)
{
    /// <summary>The operand for a numeric field.</summary>
    public long Number { get; init; }

    /// <summary>The operand for <see cref="EntryField.Value"/>.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The key is absent.</summary>
    public static Condition Absent(string key) => new(KeyRange.Of(key), EntryField.Version, Relation.Equal);

    /// <summary>The key exists.</summary>
    public static Condition Present(string key) => new(KeyRange.Of(key), EntryField.Version, Relation.Greater);

    /// <summary>The key has this value.</summary>
    public static Condition Holds(string key, ReadOnlyMemory<byte> value) =>
        new(KeyRange.Of(key), EntryField.Value, Relation.Equal) { Value = value };

    /// <summary>The key has this value, in UTF-8.</summary>
    public static Condition Holds(string key, string value) => Holds(key, Encoding.UTF8.GetBytes(value));

    /// <summary>The key was last written in that revision.</summary>
    public static Condition ModifiedAt(string key, long revision) =>
        new(KeyRange.Of(key), EntryField.ModRevision, Relation.Equal) { Number = revision };

    /// <summary>The key was created in that revision and still exists. With revision 0, it is absent.</summary>
    /// <remarks>With the key of a leader and a fencing token, it holds while that leadership lasts.</remarks>
    public static Condition CreatedAt(string key, long revision) =>
        new(KeyRange.Of(key), EntryField.CreateRevision, Relation.Equal) { Number = revision };
}
