using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace GraphSample;

// The graph: each replica proposes what its clients ask, and nobody leads. What does not conflict needs no order; of
// two batches that conflict one depends on the other.
//
//   Client      Owner                      All replicas
//     | -------> |                            |
//     |          | sync                       |
//     |          | Keep --------------------> | sync
//     |          | <--------------------- Kept|    a majority: what conflicts with it there
//     |          | sync                       |    it depends on all of that
//     |          | Keep, committed ---------> | sync, execute
//     | <------- | executes                   |
//
// Two majorities have a replica in common, and that one saw one of two conflicting batches first: the other one depends
// on it. They may depend on each other, too; then their names decide. Only the owner ever commits a batch, from its own
// disk, so nobody can commit it otherwise. The price: what depends on an owner that is down waits for it.

/// <summary>A batch of commands with its place in the graph.</summary>
/// <param name="After">
/// What it depends on: for each member, in their order, all of its instances up to this one.
/// </param>
/// <param name="IsCommitted">That is so for ever.</param>
public sealed record Vertex(Instance Instance, Batch Batch, IReadOnlyList<long> After, bool IsCommitted)
{
    public static Vertex Read(ref WireReader reader)
    {
        var instance = new Instance(reader.Replica(), reader.VarInt());
        var isCommitted = reader.Bool();
        return new Vertex(instance, BatchWire.ReadBatch(ref reader), Indexes.Read(ref reader), isCommitted);
    }

    public void WriteTo(WireWriter writer)
    {
        writer.Replica(Instance.Owner);
        writer.VarInt(Instance.Index);
        writer.Bool(IsCommitted);
        BatchWire.WriteBatch(Batch, writer);
        Indexes.Write(After, writer);
    }
}

/// <summary>To all: keep this, and say what conflicts with it.</summary>
public sealed record Keep(ReplicaId From, long Round, Vertex Vertex) : IWireMessage
{
    public int SizeHint => 48 + (10 * Vertex.After.Count) + Vertex.Batch.Payload.Length;
}

/// <summary>It is on the disk, after these.</summary>
public sealed record Kept(ReplicaId From, long Round, IReadOnlyList<long> After) : IWireMessage;

/// <summary>An index for each member.</summary>
internal static class Indexes
{
    public static long[] Read(ref WireReader reader)
    {
        var all = new long[reader.Count()];
        for (var member = 0; member < all.Length; member++)
        {
            all[member] = reader.VarInt();
        }

        return all;
    }

    public static void Write(IReadOnlyList<long> all, WireWriter writer)
    {
        writer.VarInt(all.Count);
        foreach (var index in all)
        {
            writer.VarInt(index);
        }
    }

    /// <summary>For each member the higher one.</summary>
    public static long[] Join(IReadOnlyList<long> left, IReadOnlyList<long> right) => [.. left.Zip(right, Math.Max)];
}
