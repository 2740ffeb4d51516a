using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The client sessions of one object in a single byte array, in the format of <see cref="ObjectSessions"/>. Almost
/// every object uses this form, which is one allocation for the garbage collector to mark and has no spare capacity.
/// Each write rewrites the whole array, so it is used only up to <see cref="MaxBytes"/>.
/// </summary>
internal static class PackedSessions
{
    /// <summary>Above this size, the object uses <see cref="ObjectSessions"/>.</summary>
    public const int MaxBytes = 1024;

    /// <summary>The encoding of an object without sessions.</summary>
    public static readonly byte[] None = [0, 0];

    /// <summary>Finds the position of the session, or the position at which to insert it.</summary>
    public static Place Find(byte[] packed, ulong id)
    {
        var reader = new WireReader(packed);
        var floor = reader.VarUInt();
        var count = (int)reader.VarUInt();
        var head = reader.Position;
        for (var left = count; left > 0; left--)
        {
            var start = reader.Position;
            var found = reader.UInt64();
            if (found > id)
            {
                return new Place(floor, count, head, start, start, IsFound: false);
            }

            SessionCodec.Skip(ref reader);
            if (found == id)
            {
                return new Place(floor, count, head, start, reader.Position, IsFound: true);
            }
        }

        return new Place(floor, count, head, packed.Length, packed.Length, IsFound: false);
    }

    /// <inheritdoc cref="ObjectSessions.TrimmedIn"/>
    public static long TrimmedIn(byte[] packed)
    {
        if (Find(packed, ObjectSessions.TrimMark) is not { IsFound: true } mark)
        {
            return 0;
        }

        var reader = new WireReader(packed.AsMemory(mark.Start + sizeof(ulong)));
        return ObjectSessions.ReadTrimMark(ref reader);
    }

    /// <summary>
    /// Reads the session that was found into <paramref name="session"/>, omitting the acknowledged commands.
    /// </summary>
    /// <param name="lowest">The client's lowest outstanding sequence number.</param>
    public static void Load(byte[] packed, Place place, long lowest, Session session)
    {
        var reader = new WireReader(packed.AsMemory(place.Start, place.End - place.Start));
        SessionCodec.ReadInto(session, reader.UInt64(), ref reader, lowest);
    }

    /// <summary>
    /// Stores the session at its position. The array is reused if its length stays the same, as it almost always does,
    /// because a new array in an old-generation table costs the garbage collector several times as much as the rest of
    /// the command.
    /// </summary>
    /// <param name="packed">Must not be used after the call.</param>
    /// <param name="place">The session's position.</param>
    /// <param name="session">The current state of the session.</param>
    /// <param name="writer">A scratch buffer, which is overwritten.</param>
    public static byte[] Replace(byte[] packed, Place place, Session session, WireWriter writer)
    {
        writer.Clear();
        writer.VarUInt(place.Floor);
        writer.VarInt(place.Count + (place.IsFound ? 0 : 1));
        writer.Raw(packed.AsSpan(place.Head, place.Start - place.Head));
        SessionCodec.Write(session, writer.Buffer);
        writer.Raw(packed.AsSpan(place.End));
        if (writer.Length != packed.Length)
        {
            return writer.ToArray();
        }

        writer.WrittenSpan.CopyTo(packed);
        return packed;
    }

    /// <param name="Floor">The lowest ID that a new session of this object may have.</param>
    /// <param name="Count">How many sessions there are.</param>
    /// <param name="Head">The offset of the first session.</param>
    /// <param name="Start">The offset of the requested session.</param>
    /// <param name="End">The offset after that session; equal to the start if it is absent.</param>
    /// <param name="IsFound">Whether the session exists.</param>
    public readonly record struct Place(ulong Floor, int Count, int Head, int Start, int End, bool IsFound)
    {
        public int Length => End - Start;
    }
}
