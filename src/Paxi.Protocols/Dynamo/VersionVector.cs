using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Dynamo;

/// <summary>Identifies one write of an object in a dotted version vector (see DynamoMessages.cs).</summary>
/// <param name="Time">The coordinator's clock in microseconds, raised above the object's known writes.</param>
/// <param name="Writer">The coordinator's ID in the upper half, and its writer number in the lower half.</param>
internal readonly record struct Dot(long Time, ulong Writer) : IComparable<Dot>
{
    // The encoded size: a varint of 1 to 9 bytes for the time, and 8 bytes for the writer.
    public const int MinBytes = 9;
    public const int MaxBytes = 17;

    /// <summary>The highest valid time, which leaves room to increment it without overflow.</summary>
    private const long MaxTime = 1L << 62;

    public RegisterVersion Version => new(Time, Writer);

    public static Dot Read(ref WireReader reader) => reader.VarInt() is <= MaxTime and var time
        ? new Dot(time, reader.UInt64())
        : throw new WireFormatException("the time of a version is out of range");

    public void Write(WireWriter writer)
    {
        writer.VarInt(Time);
        writer.UInt64(Writer);
    }

    public int CompareTo(Dot other) => (Time, Writer).CompareTo((other.Time, other.Writer));

    public ulong MixInto(ulong hash) => StableHash.Mix(StableHash.Mix(hash + (ulong)Time) + Writer);

    /// <summary>Formats the time within its hour, and the coordinator.</summary>
    public override string ToString() =>
        $"{Time % TimeSpan.MicrosecondsPerHour}@{ReplicaId.FromPacked((uint)(Writer >> 32))}";
}

/// <summary>A version vector: the writes of an object that are known, including the replaced ones.</summary>
/// <param name="Floor">The last write without a context. It covers all earlier writes of every writer.</param>
/// <param name="Entries">The last write of each writer above the floor, sorted by writer.</param>
internal sealed record VersionVector(Dot Floor, Dot[] Entries)
{
    public static readonly VersionVector Empty = new(default, []);

    public long LastTime => Entries.Length == 0 ? Floor.Time : Entries.Max().Time;

    /// <summary>Parses the result of <see cref="ToContext"/>. An empty string is the empty vector.</summary>
    /// <param name="context">Untrusted input from a client.</param>
    public static bool TryParse(string context, ObjectKey key, [NotNullWhen(true)] out VersionVector? vector)
    {
        vector = context.Length == 0 ? Empty : null;
        if (context.Length is > 0 and <= SiblingsCodec.MaxContextLength)
        {
            try
            {
                var reader = new WireReader(Base64Url.DecodeFromChars(context));
                vector = Read(ref reader) is var read && read.ToContext(key) == context ? read : null;
            }
            catch (Exception fault) when (fault is WireFormatException or FormatException)
            {
                return false;
            }
        }

        return vector is not null;
    }

    public static VersionVector Read(ref WireReader reader)
    {
        var (floor, count) = (Dot.Read(ref reader), reader.Count(Dot.MinBytes));
        var entries = count == 0 ? [] : new Dot[count];
        for (var index = 0; index < count; index++)
        {
            var entry = entries[index] = Dot.Read(ref reader);
            if (entry.CompareTo(floor) <= 0 || (index > 0 && entry.Writer <= entries[index - 1].Writer))
            {
                throw new WireFormatException("a vector has each writer once, in their order, and above its floor");
            }
        }

        return new VersionVector(floor, entries);
    }

    public void Write(WireWriter writer)
    {
        Floor.Write(writer);
        writer.VarInt(Entries.Length);
        foreach (var entry in Entries)
        {
            entry.Write(writer);
        }
    }

    /// <summary>
    /// Encodes the vector as the context that a client passes from a read to a write. Its checksum includes the key,
    /// because the context of another key would replace versions that nobody has read.
    /// </summary>
    public string ToContext(ObjectKey key)
    {
        var writer = new WireWriter();
        Write(writer);
        writer.UInt64(MixInto(StableHash.Of(key)));
        return Base64Url.EncodeToString(writer.WrittenSpan);
    }

    public bool Covers(Dot dot)
    {
        foreach (var entry in Entries)
        {
            if (entry.Writer == dot.Writer)
            {
                return dot.Time <= entry.Time;
            }
        }

        return dot.CompareTo(Floor) <= 0;
    }

    public VersionVector Union(VersionVector other)
    {
        var floor = Floor.CompareTo(other.Floor) >= 0 ? Floor : other.Floor;
        return new VersionVector(floor,
        [
            .. Entries.Concat(other.Entries).Where(entry => entry.CompareTo(floor) > 0)
                .OrderBy(static entry => (entry.Writer, -entry.Time)).DistinctBy(static entry => entry.Writer),
        ]);
    }

    public ulong MixInto(ulong hash) => Entries.Aggregate(
        Floor.MixInto(hash + (ulong)Entries.Length * 0x9E3779B97F4A7C15UL), static (sum, entry) => entry.MixInto(sum));
}
