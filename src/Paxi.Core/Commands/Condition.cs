using System.Text;

namespace Paxi.Actors.Store;

/// <summary>A part of a <see cref="StoreEntry"/>, to sort by or to compare.</summary>
public enum EntryField : byte
{
    /// <summary>For sorting alone.</summary>
    Key,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='Version']"/>
    Version,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='CreateRevision']"/>
    CreateRevision,

    /// <inheritdoc cref="StoreEntry" path="/param[@name='ModRevision']"/>
    ModRevision,

    /// <summary>By its bytes.</summary>
    Value,

    /// <summary>For conditions alone.</summary>
    Lease,
}

/// <summary>How what the store holds must stand to what a <see cref="Condition"/> names.</summary>
public enum Relation : byte
{
    /// <summary>The same.</summary>
    Equal,

    /// <summary>What the store holds is greater.</summary>
    Greater,

    /// <summary>What the store holds is less.</summary>
    Less,

    /// <summary>Not the same.</summary>
    NotEqual,
}

/// <summary>
/// Holds when it does for every key of the range. Where the range has none, all numbers count as 0, and no condition on
/// the value holds.
/// </summary>
public sealed record Condition(KeyRange Range, EntryField Field, Relation Relation)
{
    /// <summary>What a field that is a number is compared with.</summary>
    public long Number { get; init; }

    /// <summary>What <see cref="EntryField.Value"/> is compared with.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The key is absent.</summary>
    public static Condition Absent(string key) => new(KeyRange.Of(key), EntryField.Version, Relation.Equal);

    /// <summary>The key is there.</summary>
    public static Condition Present(string key) => new(KeyRange.Of(key), EntryField.Version, Relation.Greater);

    /// <summary>The key has this value.</summary>
    public static Condition Holds(string key, ReadOnlyMemory<byte> value) =>
        new(KeyRange.Of(key), EntryField.Value, Relation.Equal) { Value = value };

    /// <summary>The key has this value, in UTF-8.</summary>
    public static Condition Holds(string key, string value) => Holds(key, Encoding.UTF8.GetBytes(value));

    /// <summary>The key was last written in that revision.</summary>
    public static Condition ModifiedAt(string key, long revision) =>
        new(KeyRange.Of(key), EntryField.ModRevision, Relation.Equal) { Number = revision };

    /// <summary>The key was created in that revision, and is still there.</summary>
    public static Condition CreatedAt(string key, long revision) =>
        new(KeyRange.Of(key), EntryField.CreateRevision, Relation.Equal) { Number = revision };
}
