using System.Buffers.Binary;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Turns a local <see cref="ReadChanges"/> into a long poll: the replica holds the read until one of its keys changes.
/// The request is encoded as the read's first range, which ends before it starts and so contains no key. Release
/// 1f541300 sends and reads this form:
/// <code>
/// start := 0xFF, "hold", channel u32
/// end   := 0x01
/// </code>
/// </summary>
internal static class WatchHold
{
    /// <summary>After this time a replica answers the read, even if nothing has changed.</summary>
    public static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(500);

    /// <summary>A channel on which the replica does not wait.</summary>
    public const int AtOnce = 0;

    private static readonly byte[] s_end = [1];

    private static ReadOnlySpan<byte> Prefix => [0xFF, (byte)'h', (byte)'o', (byte)'l', (byte)'d'];

    /// <summary>Returns a copy of the read that asks the replica to hold it (a long poll).</summary>
    /// <param name="channel">
    /// A replica holds one read for each channel of a client, and answers it when the next one arrives.
    /// </param>
    public static ReadChanges Of(ReadChanges read, int channel)
    {
        var start = new byte[Prefix.Length + sizeof(int)];
        Prefix.CopyTo(start);
        BinaryPrimitives.WriteInt32LittleEndian(start.AsSpan(Prefix.Length), channel);
        return read with { Ranges = [new KeyRange(start, s_end), .. read.Ranges], Mode = ReadMode.Any };
    }

    /// <summary>
    /// Where each key has its own log, the number of the read's ranges for which the replica reaches no quorum. It is
    /// sent in place of the slot.
    /// </summary>
    public static long CutOffRanges(Reply answer) => answer.Slot;

    /// <summary>Null for a read that is not to be held.</summary>
    public static int? ChannelOf(ReadChanges read) =>
        read.Ranges is [var first, ..] && first.Start.Length == Prefix.Length + sizeof(int)
            && first.Start.Span.StartsWith(Prefix) && first.End.Span.SequenceEqual(s_end)
            ? BinaryPrimitives.ReadInt32LittleEndian(first.Start.Span[Prefix.Length..])
            : null;
}
