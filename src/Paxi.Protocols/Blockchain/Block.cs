using System.Buffers.Binary;
using System.Security.Cryptography;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Blockchain;

/// <summary>Names a block and the chain that ends in it; the default is the genesis block.</summary>
/// <param name="Work">How many hashes the whole chain is expected to have cost.</param>
internal readonly record struct BlockId(long Height, long Work, UInt128 Hash) : IFormattable
{
    /// <summary>
    /// Lighter chains first. Of equal ones the lower hash wins, not the one seen first: mining stops when there is
    /// nothing to do, so no later block may come to break a tie.
    /// </summary>
    public static readonly Comparer<BlockId> ByWeight = Comparer<BlockId>.Create(static (left, right) =>
        (left.Work, right.Hash, left.Height).CompareTo((right.Work, left.Hash, right.Height)));

    public bool Outweighs(BlockId other) => ByWeight.Compare(this, other) > 0;

    public override string ToString() => FormattableString.Invariant($"{Height}#{(uint)(Hash >> 104):x6}");

    public string ToString(string? format, IFormatProvider? formatProvider) => ToString();
}

/// <summary>Requests with a proof of work (Nakamoto, section 4).</summary>
/// <param name="Bits">The target: the hash begins with so many zero bits.</param>
internal sealed record Block(
    BlockId Id, BlockId Parent, ReplicaId Miner, byte Bits, long Nonce, IReadOnlyList<Request> Requests)
{
    public const byte MostBits = 16;

    /// <summary>Bytes, for all bounds; an empty one counts for enough to keep their number small.</summary>
    public int Size { get; } = 4096 + Requests.Sum(static request => request.SizeHint);

    /// <summary>Its commands, as the log takes them.</summary>
    public Batch ToBatch() =>
        Requests.Count == 0 ? Batch.NoOp : BatchWriter.Join([.. Requests.Select(static request => request.Batch)]);

    /// <summary>Tries nonces until one meets the target: 2^bits of them on average.</summary>
    public static Block Mine(BlockId parent, ReplicaId miner, byte bits, IReadOnlyList<Request> requests)
    {
        var content = Content(parent, miner, bits, requests);
        for (var nonce = 0L; ; nonce++)
        {
            if (Try(content, nonce, parent, bits) is { } id)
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

    /// <summary>Whether hash, height and work are what it claims, and its requests well formed.</summary>
    public bool IsValid(int leastBits) => Bits >= leastBits && Bits <= MostBits
        && Try(Content(Parent, Miner, Bits, Requests), Nonce, Parent, Bits) == Id
        && Requests.All(static request => BatchReader.TryValidateBlocks(request.Batch, out _));

    /// <summary>All but the nonce, hashed once, so that a try costs the same whatever the block holds.</summary>
    private static UInt128 Content(BlockId parent, ReplicaId miner, byte bits, IReadOnlyList<Request> requests)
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

    private static BlockId? Try(UInt128 content, long nonce, BlockId parent, byte bits)
    {
        Span<byte> header = stackalloc byte[24];
        BinaryPrimitives.WriteUInt128BigEndian(header, content);
        BinaryPrimitives.WriteInt64BigEndian(header[16..], nonce);
        var hash = HashOf(header);
        return UInt128.LeadingZeroCount(hash) >= bits ? new(parent.Height + 1, parent.Work + (1L << bits), hash) : null;
    }
}
