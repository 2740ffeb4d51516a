using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <summary>The wire format of the messages in DynamoMessages.cs.</summary>
internal static class DynamoWire
{
    public static void Register(WireRegistry registry, string role)
    {
        registry.Register<Store>(32, role,
            static (store, writer) => Write(store.Entries, writer),
            static (ref WireReader reader, ReplicaId from) => new(from, ReadEntries(ref reader)));
        registry.Register<Stored>(33, role,
            static (stored, writer) => Write(stored.Requests, writer),
            static (ref WireReader reader, ReplicaId from) => new(from, ReadNumbers(ref reader)));
        registry.Register<Fetch>(34, role,
            static (fetch, writer) => Write(fetch.Entries, writer),
            static (ref WireReader reader, ReplicaId from) => new(from, ReadEntries(ref reader)));
        registry.Register<Fetched>(35, role,
            static (fetched, writer) => Write(fetched.Entries, writer),
            static (ref WireReader reader, ReplicaId from) => new(from, ReadEntries(ref reader)));
        registry.Register<Compare>(36, role,
            static (compare, writer) => Write(compare.Branches, After(compare.Round, writer)),
            static (ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), ReadBranches(ref reader)));
        registry.Register<Offer>(37, role,
            static (offer, writer) => Write(offer.Entries, After(offer.Round, writer)),
            static (ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), ReadEntries(ref reader)));
        registry.Register<Transfer>(38, role,
            static (transfer, writer) => Write(transfer.Entries, After(transfer.Round, writer)),
            static (ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), ReadEntries(ref reader)));
        registry.Register<Lacks>(39, role,
            static (lacks, writer) => Write(lacks.Places, After(lacks.Round, writer)),
            static (ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), ReadNumbers(ref reader)));
        registry.Register<Ping>(40, role, static (_, _) => { }, static (ref WireReader _, ReplicaId from) => new(from));
        registry.Register<Pong>(41, role,
            static (pong, writer) => writer.Bool(pong.HasHandedOver),
            static (ref WireReader reader, ReplicaId from) => new(from, reader.Bool()));
    }

    private static WireWriter After(long round, WireWriter writer)
    {
        writer.VarInt(round);
        return writer;
    }

    private static void Write(IReadOnlyList<Entry> entries, WireWriter writer)
    {
        writer.VarInt(entries.Count);
        foreach (var entry in entries)
        {
            writer.VarInt(entry.Request ?? 0);
            writer.Bytes(entry.Object.Span);
            writer.Bool(entry.Digest is not null);
            if (entry.Digest is { } digest)
            {
                writer.UInt64(digest.Bits);
            }

            writer.Bool(entry.Versions is not null);
            entry.Versions?.Write(writer);
        }
    }

    private static Entry[] ReadEntries(ref WireReader reader)
    {
        var entries = new Entry[reader.Count(bytesEach: 4)];
        foreach (ref var entry in entries.AsSpan())
        {
            entry = new Entry(
                reader.VarInt() is > 0 and var request ? request : null,
                new ObjectKey(reader.Bytes().Span),
                reader.Bool() ? new Digest(reader.UInt64()) : null,
                reader.Bool() ? Versions.Read(ref reader) : null);
        }

        return entries;
    }

    private static void Write(IReadOnlyList<long> numbers, WireWriter writer)
    {
        writer.VarInt(numbers.Count);
        foreach (var number in numbers)
        {
            writer.VarInt(number);
        }
    }

    private static long[] ReadNumbers(ref WireReader reader)
    {
        var numbers = new long[reader.Count()];
        foreach (ref var number in numbers.AsSpan())
        {
            number = reader.VarInt();
        }

        return numbers;
    }

    private static void Write(IReadOnlyList<Branch> branches, WireWriter writer)
    {
        writer.VarInt(branches.Count);
        foreach (var branch in branches)
        {
            writer.UInt32((uint)branch.Node);
            writer.UInt64(branch.Digest.Bits);
        }
    }

    private static Branch[] ReadBranches(ref WireReader reader)
    {
        var branches = new Branch[reader.Count(bytesEach: 12)];
        foreach (ref var branch in branches.AsSpan())
        {
            branch = new Branch((int)reader.UInt32(), new Digest(reader.UInt64()));
        }

        return branches;
    }
}
