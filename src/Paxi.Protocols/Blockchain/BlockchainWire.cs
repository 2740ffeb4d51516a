using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;
using static Paxi.Protocols.Blockchain.BlockchainProtocol;

namespace Paxi.Protocols.Blockchain;

/// <summary>The binary format of the types in BlockchainMessages.cs, on the wire and in the journal.</summary>
internal static class BlockchainWire
{
    public static void Register(WireRegistry registry)
    {
        registry.Register<Request>(32, Role,
            static (request, writer) => BatchWire.WriteBatch(request.Batch, writer),
            static (ref WireReader reader, ReplicaId _) => reader.Request());
        registry.Register<Blocks>(33, Role,
            static (blocks, writer) =>
            {
                writer.VarInt(blocks.Chain.Count);
                foreach (var block in blocks.Chain)
                {
                    writer.Block(block);
                }
            },
            static (ref WireReader reader, ReplicaId from) =>
            {
                var chain = new List<Block>();
                for (var left = reader.Count(); left > 0; left--)
                {
                    chain.Add(reader.Block());
                }

                return new Blocks(from, chain);
            });
        registry.Register<View>(34, Role,
            static (view, writer) => writer.Id(view.Tip).Id(view.Final).Votes(view.Votes),
            static (ref WireReader reader, ReplicaId from) => new View(from, reader.Id(), reader.Id(), reader.Votes()));
        registry.Register<Fetch>(35, Role,
            static (fetch, writer) => writer.Id(fetch.Wanted).Id(fetch.Tip).Id(fetch.Final),
            static (ref WireReader reader, ReplicaId from) => new Fetch(from, reader.Id(), reader.Id(), reader.Id()));
        registry.Register<Behind>(36, Role,
            static (behind, writer) => writer.Id(behind.Final).Bool(behind.IsRival),
            static (ref WireReader reader, ReplicaId from) => new Behind(from, reader.Id(), reader.Bool()));
        Log.Register(registry, firstTag: 37);
    }

    public static WireWriter Hash(this WireWriter writer, UInt128 hash)
    {
        writer.UInt64((ulong)(hash >> 64));
        writer.UInt64((ulong)(hash & ulong.MaxValue));
        return writer;
    }

    public static WireWriter Id(this WireWriter writer, BlockId id)
    {
        writer.VarInt(id.Height);
        writer.VarInt(id.Work);
        return writer.Hash(id.Hash);
    }

    public static BlockId Id(this ref WireReader reader) =>
        new(reader.VarInt(), reader.VarInt(), new UInt128(reader.UInt64(), reader.UInt64()));

    public static WireWriter Votes(this WireWriter writer, Votes votes)
    {
        writer.VarInt(votes.Round);
        return writer.Id(votes.Lock).Vote(votes.Prevote).Vote(votes.Precommit);
    }

    public static Votes Votes(this ref WireReader reader) =>
        new(reader.VarInt(), reader.Id(), reader.Bool() ? reader.Id() : null, reader.Bool() ? reader.Id() : null);

    public static WireWriter Block(this WireWriter writer, Block block)
    {
        writer.Id(block.Id).Id(block.Parent).Replica(block.Miner);
        writer.Byte(block.Bits);
        writer.VarInt(block.Nonce);
        writer.VarInt(block.Requests.Count);
        foreach (var request in block.Requests)
        {
            BatchWire.WriteBatch(request.Batch, writer);
        }

        return writer;
    }

    public static Block Block(this ref WireReader reader)
    {
        var (id, parent, miner) = (reader.Id(), reader.Id(), reader.Replica());
        var (bits, nonce, requests) = (reader.Byte(), reader.VarInt(), new List<Request>());
        for (var left = reader.Count(2); left > 0; left--)
        {
            requests.Add(reader.Request());
        }

        return new Block(id, parent, miner, bits, nonce, requests);
    }

    /// <summary>Copies the payload, because a slice would keep the whole network frame in memory.</summary>
    public static Request ToRequest(this Batch batch) => new(new Batch(batch.Count, batch.Payload.ToArray()));

    private static Request Request(this ref WireReader reader) => BatchWire.ReadBatch(ref reader).ToRequest();

    private static WireWriter Vote(this WireWriter writer, BlockId? vote)
    {
        writer.Bool(vote is not null);
        return vote is { } id ? writer.Id(id) : writer;
    }
}
