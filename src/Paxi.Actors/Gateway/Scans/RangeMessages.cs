using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

// The messages with which gateways read one page of a scan from a quorum, where the protocol has no total order.
//
//   Client         Gateway that is asked       Voter
//     | ScanKeys -----> | RangeQuestion ------> |     a KeysQuery passes its roles
//     |                 | <-------- RangeAnswer |
//     | <------ KeyPage |                             once a phase-1 quorum of every log has answered
//
// An answer has each key that the voter holds, with a digest of its state. If the voter has voted for a write of the
// key and has not executed it, the answer has the name alone. A write that was decided before the question has a vote
// in every phase-1 quorum. Therefore:
//
// - A key that nobody names was absent at some instant since the question.
// - If a phase-1 quorum agrees on a state, one of its members has executed the last such write. That state was the
//   key's at some instant since the question, so it is a linearizable read. No owner takes part, and no key moves.
// - The client reads every other key by itself.

/// <summary>A message that the gateway passes to its <see cref="RangeScans"/>.</summary>
internal interface IScanMessage;

/// <param name="Id">Identifies the page. The asking replica never reuses it, even after a restart.</param>
internal sealed record RangeQuestion(ReplicaId From, ulong Id, ScanKeys Scan) : IWireMessage, IScanMessage;

/// <param name="Epoch">Only answers of the same epoch count together.</param>
/// <param name="Claims">In the scan's order, then by log. Only logs that the asker is not in have states.</param>
/// <param name="Next">The first key that the answer does not cover; null if it reaches the end of the range.</param>
internal sealed record RangeAnswer(
    ReplicaId From, ulong Id, long Epoch, IReadOnlyList<KeyClaim> Claims, ObjectKey? Next) : IWireMessage, IScanMessage
{
    public int SizeHint => 32 + Claims.Sum(static claim => 24 + claim.Key.Length + (claim.State?.Length ?? 0));
}

/// <summary>
/// <code>
/// question := id u64, scan-keys
/// answer   := id u64, epoch, 0 | 1 next, count, (key, log, 0 | 1 digest u128, 0 | 1 state){count}
/// </code>
/// </summary>
internal static class RangeWire
{
    /// <summary>Called after the protocol's messages are registered, which may have any tag from 32.</summary>
    public static void Register(WireRegistry registry)
    {
        registry.Register<RangeQuestion>(FreeTag(registry), KernelRoles.Gateway,
            static (question, writer) =>
            {
                writer.UInt64(question.Id);
                ScanKeysCodec.Write(question.Scan, writer);
            },
            static (ref WireReader reader, ReplicaId from) =>
                new RangeQuestion(from, reader.UInt64(), ScanKeysCodec.Read(ref reader)));
        registry.Register<RangeAnswer>(FreeTag(registry), KernelRoles.Gateway, Write, ReadAnswer);
    }

    /// <summary>The highest unused message tag below that of the stamp.</summary>
    public static byte FreeTag(WireRegistry registry)
    {
        var tag = (byte)(registry.StampTag - 1);
        while (registry.Find(tag) is not null)
        {
            tag--;
        }

        return tag;
    }

    private static void Write(RangeAnswer answer, WireWriter writer)
    {
        writer.UInt64(answer.Id);
        writer.VarInt(answer.Epoch);
        WriteOptional(answer.Next?.Bytes, writer);
        writer.VarInt(answer.Claims.Count);
        foreach (var claim in answer.Claims)
        {
            writer.Bytes(claim.Key.Span);
            writer.Byte((byte)claim.Log);
            writer.Bool(claim.Digest is not null);
            if (claim.Digest is { } digest)
            {
                writer.UInt64((ulong)(digest >> 64));
                writer.UInt64((ulong)digest);
            }

            WriteOptional(claim.State, writer);
        }
    }

    private static RangeAnswer ReadAnswer(ref WireReader reader, ReplicaId from)
    {
        var (id, epoch, next) = (reader.UInt64(), reader.VarInt(), ReadOptional(ref reader));
        var claims = new KeyClaim[reader.Count(bytesEach: 4)];
        for (var index = 0; index < claims.Length; index++)
        {
            var (key, log) = (new ObjectKey(reader.Bytes().Span), reader.Byte());
            UInt128? digest = reader.Bool() ? new UInt128(reader.UInt64(), reader.UInt64()) : null;
            claims[index] = new KeyClaim(key, log, ReadOptional(ref reader)) { Digest = digest };
        }

        return new RangeAnswer(from, id, epoch, claims, next is null ? null : new ObjectKey(next));
    }

    private static void WriteOptional(byte[]? bytes, WireWriter writer)
    {
        writer.Bool(bytes is not null);
        if (bytes is not null)
        {
            writer.Bytes(bytes);
        }
    }

    private static byte[]? ReadOptional(ref WireReader reader) => reader.Bool() ? reader.Bytes().ToArray() : null;
}
