using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <summary>One of an object's concurrent versions: a write that no other has replaced.</summary>
/// <param name="Command">A copy of the command, never a slice of a network frame; empty for a deletion.</param>
internal readonly record struct Sibling(Dot Dot, byte[] Command);

/// <summary>
/// The immutable state of an object: a version vector of the known writes, and the siblings among them.
/// DynamoMessages.cs explains plain writes and writes with a context.
/// </summary>
internal sealed class Versions : IFormattable
{
    /// <summary>The maximum number of siblings after a write with a context. Further writes are refused.</summary>
    public const int MaxWritten = 32;

    /// <summary>The maximum total size of the siblings after such a write.</summary>
    public const int MaxWrittenBytes = 256 << 10;

    /// <summary>The most vector entries without a sibling. The oldest are pruned (Dynamo, section 4.4).</summary>
    public const int MaxIdleWriters = 64;

    /// <summary>
    /// A merge cannot be refused but must fit a network frame, so it drops the oldest siblings beyond these limits.
    /// They leave room for a plain value and for all writes that seven isolated coordinators can accept.
    /// </summary>
    public const int MaxMerged = 256, MaxMergedBytes = (3 << 20) - (64 << 10);

    public static readonly Versions None = new(VersionVector.Empty, []);

    public Versions(VersionVector seen, Sibling[] siblings)
    {
        (Seen, Siblings) = (seen, siblings);
        var hash = seen.MixInto(0);
        foreach (var sibling in siblings)
        {
            hash = sibling.Dot.MixInto(hash);
            CommandBytes += sibling.Command.Length;
        }

        Digest = new Digest(hash);
    }

    public VersionVector Seen { get; }

    /// <summary>The concurrent versions, newest first.</summary>
    public Sibling[] Siblings { get; }

    public Digest Digest { get; }

    public int CommandBytes { get; }

    /// <summary>An upper bound of the encoded size in bytes.</summary>
    public int Size => CommandBytes + ((Dot.MaxBytes + 4) * (1 + Seen.Entries.Length + Siblings.Length));

    /// <summary>The newest sibling's command; empty if it is a deletion, or if there is no sibling.</summary>
    public byte[] Winner => Siblings.Length == 0 ? [] : Siblings[0].Command;

    /// <summary>The siblings' version IDs, for the simulator's checks.</summary>
    public RegisterVersion[] Names => Array.ConvertAll(Siblings, static sibling => sibling.Dot.Version);

    /// <summary>The state after a plain write, which replaces all earlier writes.</summary>
    public static Versions Plain(Sibling write) => new(new VersionVector(write.Dot, []), [write]);

    public static Versions Read(ref WireReader reader)
    {
        var (seen, siblings) = (VersionVector.Read(ref reader), new Sibling[reader.Count(Dot.MinBytes)]);
        for (var index = 0; index < siblings.Length; index++)
        {
            var dot = Dot.Read(ref reader);
            if (index == MaxMerged || !seen.Covers(dot) || (index > 0 && dot.CompareTo(siblings[index - 1].Dot) >= 0))
            {
                throw new WireFormatException($"up to {MaxMerged} siblings are in their vector, the latest first");
            }

            siblings[index] = new Sibling(dot, reader.Bytes().ToArray());
        }

        return new Versions(seen, siblings);
    }

    public void Write(WireWriter writer)
    {
        Seen.Write(writer);
        writer.VarInt(Siblings.Length);
        foreach (var sibling in Siblings)
        {
            sibling.Dot.Write(writer);
            writer.Bytes(sibling.Command);
        }
    }

    /// <summary>Adds a write that replaces the siblings that the context covers.</summary>
    /// <param name="write">
    /// A write that is newer than this state and the context. This state must include its writer's earlier writes.
    /// </param>
    public Versions With(Sibling write, VersionVector context) => Pruned(
        Seen.Union(context).Union(new VersionVector(default, [write.Dot])),
        [write, .. Siblings.Where(sibling => !context.Covers(sibling.Dot))]);

    /// <summary>Merges two states. A sibling is kept unless the other side has seen and replaced it.</summary>
    public Versions Merge(Versions other)
    {
        if (Digest == other.Digest || Seen.Floor.Time > other.Seen.LastTime)
        {
            return this;
        }

        if (other.Seen.Floor.Time > Seen.LastTime)
        {
            return other;
        }

        var bytes = 0L;
        var kept = Siblings
            .Where(own => !other.Seen.Covers(own.Dot) || Array.Exists(other.Siblings, theirs => theirs.Dot == own.Dot))
            .Concat(other.Siblings.Where(theirs => !Seen.Covers(theirs.Dot)))
            .OrderByDescending(static sibling => sibling.Dot)
            .TakeWhile((sibling, index) => (bytes += sibling.Command.Length) <= MaxMergedBytes || index == 0)
            .Take(MaxMerged);
        return Pruned(Seen.Union(other.Seen), [.. kept]);
    }

    public string ToString(string? format, IFormatProvider? formatProvider)
    {
        var siblings = Siblings.Select(static sibling =>
            $"{sibling.Dot} {(sibling.Command.Length == 0 ? "deleted" : KeyValueText.Describe(sibling.Command))}");
        var seen = Seen.Entries.Length == 0 ? "" : $" seen {string.Join(' ', Seen.Entries)}";
        return $"[{string.Join(", ", siblings)}]{seen}";
    }

    /// <summary>Prunes the vector. A replaced version may then return as a sibling, but none is lost.</summary>
    private static Versions Pruned(VersionVector seen, Sibling[] siblings)
    {
        if (seen.Entries.Length > MaxIdleWriters)
        {
            var idle = seen.Entries.Where(entry => !Array.Exists(siblings, one => one.Dot.Writer == entry.Writer));
            seen = seen with { Entries = [.. seen.Entries.Except(idle.OrderDescending().Skip(MaxIdleWriters))] };
        }

        return new Versions(seen, siblings);
    }
}
