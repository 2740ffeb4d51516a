using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The wire format of the heartbeats, and of the messages with which a replica catches up.</summary>
internal static class CatchUpWire
{
    /// <summary>The number of hash buckets in a learner's table. See <see cref="TableDigests"/>.</summary>
    public const int Buckets = 256;

    public static void Register(WireRegistry registry)
    {
        RegisterHeartbeats(registry);
        RegisterRepair(registry);
        RegisterStates(registry);
        RegisterTables(registry);
    }

    private static void RegisterHeartbeats(WireRegistry registry)
    {
        registry.Register<PeerHeartbeat>(WPaxosTags.PeerHeartbeat, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.Objects);
            writer.UInt64(message.Digest);
        }, static (ref reader, from) => new(from, reader.VarInt(), reader.UInt64()));
        registry.Register<NoQuorum>(WPaxosTags.NoQuorum, WPaxosRoles.Peers,
            static (message, writer) => writer.Bool(message.HearsYou),
            static (ref reader, from) => new(from, reader.Bool()));
        registry.Register<PartialHeartbeat>(WPaxosTags.PartialHeartbeat, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.PeerHeartbeat.Objects);
            writer.UInt64(message.PeerHeartbeat.Digest);
            writer.UInt64(message.Reached.Bits);
        }, static (ref reader, from) => new(new(from, reader.VarInt(), reader.UInt64()), new(reader.UInt64())));
        registry.Register<HeartbeatDeferred>(WPaxosTags.HeartbeatDeferred, WPaxosRoles.Peers,
            static (message, writer) => writer.UInt32(message.Milliseconds),
            static (ref reader, from) => new(from, reader.UInt32()));
    }

    private static void RegisterRepair(WireRegistry registry)
    {
        registry.Register<Announced>(WPaxosTags.Announced, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            writer.UInt64(message.Checksum);
            writer.Bool(message.HasCaughtUp);
            writer.Bool(message.HasSettled);
        }, static (ref reader, from) =>
            new(from, reader.UInt64(), reader.VarInt(), reader.UInt64(), reader.Bool(), reader.Bool()));
        registry.Register<RecentRequest>(WPaxosTags.RecentRequest, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Number);
            writer.UInt64(message.Owners.Bits);
            writer.VarInt(message.Milliseconds);
        }, static (ref reader, from) =>
            new(from, reader.VarInt(), new VoteSet(reader.UInt64()), Number(ref reader, int.MaxValue)));
        registry.Register<RecentSlots>(WPaxosTags.RecentSlots, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.Number);
            writer.Bool(message.IsComplete);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) => new(from, reader.VarInt(), reader.Bool(), ReadPlaces(ref reader)));
    }

    private static void RegisterStates(WireRegistry registry)
    {
        registry.Register<StateRequest>(WPaxosTags.StateRequest, WPaxosRoles.Learner,
            static (message, writer) => WritePlaces(message.Places, writer),
            static (ref reader, from) => new(from, ReadPlaces(ref reader)));
        registry.Register(WPaxosTags.ObjectState, WPaxosRoles.Learner, WriteState, ReadState);
        registry.Register<StatePart>(WPaxosTags.StatePart, WPaxosRoles.Learner, static (message, writer) =>
        {
            WritePlace(message.Place, writer);
            writer.Bool(message.IsHeader);
            writer.Bytes(message.Bytes.Span);
        }, static (ref reader, from) => new(from, ReadPlace(ref reader), reader.Bool(), reader.Bytes()));
        registry.Register<BulkStateRequest>(WPaxosTags.BulkStateRequest, WPaxosRoles.Learner,
            static (message, writer) =>
            {
                writer.VarInt(message.Number);
                WritePlaces(message.Places, writer);
            },
            static (ref reader, from) => new(from, reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register(WPaxosTags.BulkStates, WPaxosRoles.Learner, WriteBulkStates, ReadBulkStates);
    }

    private static void RegisterTables(WireRegistry registry)
    {
        registry.Register<TableRequest>(WPaxosTags.TableRequest, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Bucket + 1);
            WriteObject(message.After, writer);
        }, static (ref reader, from) => new(from, Number(ref reader, Buckets) - 1, ReadObject(ref reader)));
        registry.Register<TableDigests>(WPaxosTags.TableDigests, WPaxosRoles.Learner,
            static (message, writer) =>
                WriteList(message.Buckets, writer, static (digest, writer) => writer.UInt64(digest)),
            static (ref reader, from) =>
                new(from, ReadList(ref reader, sizeof(ulong), static (ref reader) => reader.UInt64())));
        registry.Register<TableEntries>(WPaxosTags.TableEntries, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Bucket);
            writer.Bool(message.IsLast);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) =>
            new(from, Number(ref reader, Buckets - 1), reader.Bool(), ReadPlaces(ref reader)));
    }

    private static void WriteBulkStates(BulkStates message, WireWriter writer)
    {
        writer.VarInt(message.Number);
        writer.VarInt(message.Handled);
        WriteList(message.States, writer, WriteState);
    }

    private static BulkStates ReadBulkStates(ref WireReader reader, ReplicaId from) => new(
        from, reader.VarInt(), Number(ref reader, int.MaxValue),
        ReadList(ref reader, MinPlaceBytes + 1, (ref reader) => ReadState(ref reader, from)));

    private static void WriteState(ObjectState state, WireWriter writer)
    {
        WritePlace(state.Place, writer);
        writer.Bytes(state.State.Span);
    }

    private static ObjectState ReadState(ref WireReader reader, ReplicaId from) =>
        new(from, ReadPlace(ref reader), reader.Bytes());
}
