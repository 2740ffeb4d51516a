using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The new state of an object, as a delta that a protocol replicates instead of the command. It omits the old versions
/// of a key, which every replica has already.
/// <code>
/// state := machine version varint, head bytes, added varint, values bytes, skipped varint, kept varint
/// </code>
/// A key that has a value always gets at least its newest one. So the result is a valid key whatever the old state is,
/// which a recovery without a quorum needs, because it may have executed other votes before.
/// </summary>
/// <param name="Head">What precedes the versions of a key. It is the whole state of any other object.</param>
internal sealed record StateChange(ReadOnlyMemory<byte> Head)
{
    /// <summary>As in <see cref="ObjectStateCodec"/>; 0 for none.</summary>
    public int MachineVersion { get; init; }

    /// <summary>The number of <see cref="Values"/>; 0 if the object has no versions.</summary>
    private long Added { get; init; }

    /// <summary>The newest versions, each with its length.</summary>
    private ReadOnlyMemory<byte> Values { get; init; }

    /// <summary>How many of the old state's newest versions are replaced.</summary>
    private long Skipped { get; init; }

    /// <summary>How many of its versions follow those.</summary>
    private long Kept { get; init; }

    /// <param name="state">The new state.</param>
    /// <param name="versions">The end of that state: a count and the values, the newest first. It may be empty.</param>
    /// <param name="oldVersions">The same for the old state.</param>
    public static StateChange Of(
        ReadOnlyMemory<byte> state, ReadOnlyMemory<byte> versions, ReadOnlyMemory<byte> oldVersions)
    {
        var change = new StateChange(state[..^versions.Length]);
        var (count, values) = Slice(versions, skipped: 0, long.MaxValue);
        if (count == 0)
        {
            return change;
        }

        var reader = new WireReader(values);
        reader.Bytes();
        var older = Slice(oldVersions, skipped: 1, long.MaxValue).Values.Span;
        var skipped = older.StartsWith(values.Span[reader.Position..]) ? 1 : 0;
        var old = Slice(oldVersions, skipped, long.MaxValue).Values.Span;
        var added = 1;
        for (; !old.StartsWith(values.Span[reader.Position..]); added++)
        {
            reader.Bytes();
        }

        values = values[..reader.Position];
        return change with { Added = added, Values = values, Skipped = skipped, Kept = count - added };
    }

    /// <exception cref="WireFormatException">The bytes are not such a state.</exception>
    public static StateChange Read(ref WireReader reader)
    {
        var version = reader.VarInt();
        return new StateChange(reader.Bytes())
        {
            MachineVersion = version <= int.MaxValue
                ? (int)version
                : throw new WireFormatException($"{version} is no version of a state machine"),
            Added = reader.VarInt(),
            Values = reader.Bytes(),
            Skipped = reader.VarInt(),
            Kept = reader.VarInt(),
        };
    }

    public void Write(WireWriter writer)
    {
        writer.VarInt(MachineVersion);
        writer.Bytes(Head.Span);
        writer.VarInt(Added);
        writer.Bytes(Values.Span);
        writer.VarInt(Skipped);
        writer.VarInt(Kept);
    }

    /// <summary>Returns the new state.</summary>
    /// <param name="oldVersions">Returns the versions of the old state. It is called only if some are kept.</param>
    public ReadOnlyMemory<byte> Apply(Func<ReadOnlyMemory<byte>> oldVersions)
    {
        if (Added == 0)
        {
            return Head;
        }

        var (kept, values) = Slice(Kept == 0 ? default : oldVersions(), Skipped, Kept);
        var writer = new WireWriter(Head.Length + sizeof(long) + Values.Length + values.Length);
        writer.Raw(Head.Span);
        writer.VarInt(Added + kept);
        writer.Raw(Values.Span);
        writer.Raw(values.Span);
        return writer.WrittenMemory;
    }

    /// <summary>The values after the skipped ones, as far as there are any, and their number.</summary>
    private static (long Count, ReadOnlyMemory<byte> Values) Slice(
        ReadOnlyMemory<byte> versions, long skipped, long limit)
    {
        var reader = new WireReader(versions);
        var left = versions.IsEmpty ? 0 : reader.VarInt();
        for (; skipped > 0 && left > 0; skipped--, left--)
        {
            reader.Bytes();
        }

        var (start, count) = (reader.Position, Math.Min(left, limit));
        for (var index = 0; index < count; index++)
        {
            reader.Bytes();
        }

        return (count, versions[start..reader.Position]);
    }
}
