using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <summary>A write that no other has replaced.</summary>
/// <param name="Command">An array of its own, never a slice of a frame; empty for a deletion.</param>
internal readonly record struct Sibling(Dot Dot, byte[] Command);

/// <summary>
/// All that somebody knows of an object: the writes that were seen, and those among them that still count. Immutable.
/// </summary>
internal sealed class Versions : IFormattable
{
    /// <summary>A coordinator refuses a write with a context that would leave more siblings.</summary>
    public const int MaxWritten = 32;

    /// <summary>Or more bytes in them.</summary>
    public const int MaxWrittenBytes = 256 << 10;

    /// <summary>Entries of a vector whose writers have no sibling; the oldest go (Dynamo, section 4.4).</summary>
    public const int MaxIdleWriters = 64;

    /// <summary>
    /// A merge cannot refuse, and must fit a frame: beyond these the earliest siblings go. There is room for a plain
    /// value and for all that seven coordinators take who hear nothing of each other.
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

    /// <summary>The latest first.</summary>
    public Sibling[] Siblings { get; }

    public Digest Digest { get; }

    public int CommandBytes { get; }

    /// <summary>On the wire, at most.</summary>
    public int Size => CommandBytes + ((Dot.MostBytes + 4) * (1 + Seen.Entries.Length + Siblings.Length));

    /// <summary>The command of the last writer; empty when that deleted, or there is none.</summary>
    public byte[] Winner => Siblings.Length == 0 ? [] : Siblings[0].Command;

    /// <summary>For the observer.</summary>
    public RegisterVersion[] Names => Array.ConvertAll(Siblings, static sibling => sibling.Dot.Version);

    /// <summary>A write that replaces all earlier ones.</summary>
    public static Versions Plain(Sibling write) => new(new VersionVector(write.Dot, []), [write]);

    public static Versions Read(ref WireReader reader)
    {
        var (seen, siblings) = (VersionVector.Read(ref reader), new Sibling[reader.Count(Dot.LeastBytes)]);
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

    /// <summary>With a write that replaces what the context covers.</summary>
    /// <param name="write">Later than all that is here or in the context; all its writer's earlier ones are here.</param>
    public Versions With(Sibling write, VersionVector context) => Pruned(
        Seen.Union(context).Union(new VersionVector(default, [write.Dot])),
        [write, .. Siblings.Where(sibling => !context.Covers(sibling.Dot))]);

    /// <summary>A sibling stays unless the other side has seen it and has it no more.</summary>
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

    /// <summary>Without its entry a replaced version may come back as a sibling; none is lost.</summary>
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
