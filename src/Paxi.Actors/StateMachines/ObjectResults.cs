using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Measures and expires the results that an object caches for retries, directly in the encoding of
/// <see cref="ObjectSessions"/>. A <see cref="ResultMark"/> selects the results to drop, by a highest sequence number
/// for each session.
/// </summary>
internal static class ObjectResults
{
    /// <summary>
    /// Results up to this length never expire. They have no room for a value, and dropping them would make replicas
    /// store every new key twice.
    /// </summary>
    private const int MaxPermanentBytes = 2;

    /// <summary>The bytes of the results that can expire.</summary>
    /// <exception cref="WireFormatException">The bytes do not begin with the sessions of an object.</exception>
    public static int Measure(ReadOnlyMemory<byte> sessions)
    {
        var reader = new WireReader(sessions);
        var bytes = 0;
        reader.VarUInt();
        for (var left = reader.Count(SessionCodec.MinSessionBytes); left > 0; left--)
        {
            reader.UInt64();
            var sequence = reader.VarInt() - 1;
            for (var entries = SessionCodec.ReadCount(ref reader); entries > 0; entries--)
            {
                (sequence, _, var result) = SessionCodec.ReadEntry(ref reader, sequence);
                bytes += result.Length > MaxPermanentBytes ? result.Length : 0;
            }
        }

        return bytes;
    }

    /// <summary>
    /// Copies the sessions without the results that the mark covers, and moves the mark to those that remain. Every
    /// session and entry is copied, since they decide whether a command is executed.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes do not begin with the sessions of an object.</exception>
    public static void Expire(ref WireReader reader, ResultMark mark, WireWriter writer)
    {
        var (dropped, kept, next) = (0, 0, 0);
        List<(ulong Session, long Sequence)>? remaining = null;
        writer.VarUInt(reader.VarUInt());
        var count = reader.Count(SessionCodec.MinSessionBytes);
        writer.VarInt(count);
        for (; count > 0; count--)
        {
            var (id, lowest, entries) = (reader.UInt64(), reader.VarInt(), SessionCodec.ReadCount(ref reader));
            writer.UInt64(id);
            writer.VarInt(lowest);
            writer.VarInt(entries);
            var covered = HighestCoveredSequence(mark, id, ref next);
            var (sequence, lastKept) = (lowest - 1, -1L);
            for (; entries > 0; entries--)
            {
                (sequence, var status, var result) = SessionCodec.ReadEntry(ref reader, sequence);
                if (result.Length > MaxPermanentBytes && sequence <= covered)
                {
                    dropped += result.Length;
                    (status, result) = (status == CommandStatus.Done ? CommandStatus.ResultDropped : status, default);
                }
                else if (result.Length > MaxPermanentBytes)
                {
                    (kept, lastKept) = (kept + result.Length, sequence);
                }

                SessionCodec.WriteEntry(sequence, status, result.Span, writer.Buffer);
            }

            if (lastKept >= 0)
            {
                (remaining ??= new(1)).Add((id, lastKept));
            }
        }

        (mark.DroppedBytes, mark.KeptBytes, mark.Covered) = (dropped, kept, remaining?.ToArray() ?? []);
    }

    /// <summary>The highest sequence number of the session that the mark covers, or -1.</summary>
    /// <param name="next">Where to continue in the mark; the sessions are looked up in ascending order.</param>
    private static long HighestCoveredSequence(ResultMark mark, ulong session, ref int next)
    {
        var covered = mark.Covered;
        while (next < covered.Length && covered[next].Session < session)
        {
            next++;
        }

        if (mark.CoversAll)
        {
            return long.MaxValue;
        }

        return next < covered.Length && covered[next].Session == session ? covered[next].Sequence : -1;
    }
}
