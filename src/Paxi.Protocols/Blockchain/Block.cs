using System.Buffers.Binary;
using System.Security.Cryptography;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Blockchain;

/// <summary>Identifies a block and the chain that ends in it. The default is the genesis block.</summary>
/// <param name="Work">How many hashes the whole chain is expected to have cost.</param>
internal readonly record struct BlockId(long Height, long Work, UInt128 Hash) : IFormattable
{
    /// <summary>
    /// Sorts chains by ascending work. In a tie, the lower hash wins instead of the first one seen, because idle miners
    /// stop, so no later block may come to break the tie.
    /// </summary>
    public static readonly Comparer<BlockId> ByWeight = Comparer<BlockId>.Create(static (left, right) =>
        (left.Work, right.Hash, left.Height).CompareTo((right.Work, left.Hash, right.Height)));

    public bool Outweighs(BlockId other) => ByWeight.Compare(this, other) > 0;

    public override string ToString() => FormattableString.Invariant($"{Height}#{(uint)(Hash >> 104):x6}");

    public string ToString(string? format, IFormatProvider? formatProvider) => ToString();
}

/// <summary>A block of requests with a proof of work (Nakamoto, section 4). See BlockchainMessages.cs.</summary>
/// <param name="Bits">The difficulty: the number of leading zero bits that the hash must have.</param>
internal sealed record Block(
    BlockId Id, BlockId Parent, ReplicaId Miner, byte Bits, long Nonce, IReadOnlyList<Request> Requests)
{
    public const byte MaxBits = 16;

    /// <summary>The size in bytes for memory limits. The large overhead also limits the number of blocks.</summary>
    public int Size { get; } = 4096 + Requests.Sum(static request => request.SizeHint);

    /// <summary>The block's commands as one batch for the log.</summary>
    public Batch ToBatch() =>
        Requests.Count == 0 ? Batch.NoOp : BatchWriter.Join([.. Requests.Select(static request => request.Batch)]);

    /// <summary>Tries nonces until one meets the target: 2^bits of them on average.</summary>
    public static Block Mine(BlockId parent, ReplicaId miner, byte bits, IReadOnlyList<Request> requests)
    {
        var content = HashContent(parent, miner, bits, requests);
        for (var nonce = 0L; ; nonce++)
        {
            if (TryNonce(content, nonce, parent, bits) is { } id)
            {
                return new Block(id, parent, miner, bits, nonce, requests);
            }
        }
    }

    /// <summary>The first half of SHA-256.</summary>
    public static UInt128 HashOf(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        return BinaryPrimitives.ReadUInt128BigEndian(hash);
    }

    /// <summary>Whether the block's hash, height and work are correct, and its requests are well formed.</summary>
    public bool IsValid(int minBits) => Bits >= minBits && Bits <= MaxBits
        && TryNonce(HashContent(Parent, Miner, Bits, Requests), Nonce, Parent, Bits) == Id
        && Requests.All(static request => BatchReader.TryValidateBlocks(request.Batch, out _));

    /// <summary>Hashes everything except the nonce once, so that the cost of an attempt is constant.</summary>
    private static UInt128 HashContent(BlockId parent, ReplicaId miner, byte bits, IReadOnlyList<Request> requests)
    {
        var writer = new WireWriter();
        writer.Id(parent);
        writer.Replica(miner);
        writer.Byte(bits);
        foreach (var request in requests)
        {
            writer.Hash(request.Hash);
        }

        return HashOf(writer.WrittenSpan);
    }

    private static BlockId? TryNonce(UInt128 content, long nonce, BlockId parent, byte bits)
    {
        // The header is the 16-byte hash of the content, followed by the 8-byte nonce.
        Span<byte> header = stackalloc byte[24];
        BinaryPrimitives.WriteUInt128BigEndian(header, content);
        BinaryPrimitives.WriteInt64BigEndian(header[16..], nonce);
        var hash = HashOf(header);
        return UInt128.LeadingZeroCount(hash) >= bits ? new(parent.Height + 1, parent.Work + (1L << bits), hash) : null;
    }
}
