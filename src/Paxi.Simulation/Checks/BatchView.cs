using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Checks;

/// <summary>
/// A batch, represented by a 128-bit digest so that checks can compare it cheaply. The digest is not cryptographic. Two
/// different batches of one run collide with a probability below 2^-80.
/// </summary>
/// <param name="Count">The number of commands.</param>
/// <param name="Digest">A hash of the payload, and of the kind and attempt of any <see cref="SlotShare"/>.</param>
public readonly record struct BatchView(int Count, UInt128 Digest)
{
    /// <summary>The step that a transaction over several logs takes in this slot, or null if there is none.</summary>
    public SlotShareKind? Share { get; init; }

    /// <summary>Whether the slot has neither a command nor a share.</summary>
    public bool IsNoOp => Count == 0 && Share is null;

    /// <summary>The view of the same batch without its transaction step.</summary>
    internal BatchView WithoutShare => Share is null ? this : new(Count, Payload);

    /// <summary>The digest of the payload alone. Set only if <see cref="Share"/> is.</summary>
    private UInt128 Payload { get; init; }

    public static BatchView Of(Batch batch) => new(batch.Count, DigestOf(batch.Payload.Span));

    /// <summary>Creates the view of a batch and of the transaction step in its slot, if any.</summary>
    public static BatchView Of(Batch batch, SlotShare? share)
    {
        if (share is not { } known)
        {
            return Of(batch);
        }

        var hash = default(TraceHash);
        hash.Add(batch.Payload.Span);
        hash.Add((ulong)known.Kind);
        hash.Add((ulong)(known.Attempt >> 64));
        hash.Add((ulong)known.Attempt);
        return new BatchView(batch.Count, hash.Value) { Share = known.Kind, Payload = DigestOf(batch.Payload.Span) };
    }

    /// <summary>A command has the same digest with a gateway's wrapper and flag, and without them.</summary>
    internal static UInt128 DigestOf(ReadOnlySpan<byte> bytes)
    {
        var command = StoreBodies.Unwrapped(bytes);
        if (command is [(byte)StoreCode.MarkedConditional, StoreBodies.ReportsRevisionsFlag, .. var branches])
        {
            command = (byte[])[(byte)StoreCode.MarkedConditional, 0, .. branches];
        }

        var hash = default(TraceHash);
        hash.Add(command);
        return hash.Value;
    }

    /// <summary>
    /// Formats the batch for messages: the kind of share or the number of commands, and part of the digest.
    /// </summary>
    public override string ToString() =>
        Share is { } share ? $"{share.ToString().ToLowerInvariant()} #{(uint)Digest:x8}"
            : Count == 0 ? "no-op" : $"{Count} command{(Count == 1 ? "" : "s")} #{(uint)Digest:x8}";
}
