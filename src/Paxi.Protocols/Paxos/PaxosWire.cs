using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using static Paxi.Actors.Commands.BatchWire;

namespace Paxi.Protocols.Paxos;

/// <summary>The wire format of the Paxos messages. The sender is in the envelope.</summary>
internal static class PaxosWire
{
    private const byte FirstTag = 32;

    public static void Register(WireRegistry registry) => Register(registry, PaxosRoles.Leader, PaxosRoles.Acceptor);

    /// <summary>Registers the messages for a protocol whose roles have other names.</summary>
    public static void Register(WireRegistry registry, string leader, string acceptor)
    {
        var log = PaxosRoles.Log with { Keeper = acceptor, Proposer = leader };
        DetectorWire.Register(registry);
        registry.Register(FirstTag, acceptor, WriteAccept, ReadAccept);
        registry.Register<Accepted>(FirstTag + 1, leader,
            static (message, writer) => WriteSlot(message.Ballot, message.Slot, writer),
            static (ref WireReader reader, ReplicaId from) => new Accepted(from, reader.Ballot(), reader.VarInt()));
        registry.Register(FirstTag + 2, acceptor, WriteCommit, ReadCommit);
        registry.Register<Prepare>(FirstTag + 3, acceptor,
            static (message, writer) => WriteSlot(message.Ballot, message.FirstSlot, writer),
            static (ref WireReader reader, ReplicaId from) => new Prepare(from, reader.Ballot(), reader.VarInt()));
        registry.Register(FirstTag + 4, leader, WritePromise, ReadPromise);
        registry.Register(FirstTag + 5, leader, WriteReject, ReadReject);
        log.Register(registry, FirstTag + 6);
        registry.Register<ReadQuery>(FirstTag + 10, acceptor,
            static (message, writer) => writer.VarInt(message.Round),
            static (ref WireReader reader, ReplicaId from) => new ReadQuery(from, reader.VarInt()));
        registry.Register(FirstTag + 11, PaxosRoles.Reader, WriteReadAnswer, ReadReadAnswer);
        log.RegisterSync(registry, FirstTag + 12);
        registry.Register<Confirm>(FirstTag + 14, acceptor,
            static (message, writer) => WriteSlot(message.Ballot, message.Round, writer),
            static (ref WireReader reader, ReplicaId from) => new Confirm(from, reader.Ballot(), reader.VarInt()));
        registry.Register<Confirmed>(FirstTag + 15, leader,
            static (message, writer) => WriteSlot(message.Ballot, message.Round, writer),
            static (ref WireReader reader, ReplicaId from) => new Confirmed(from, reader.Ballot(), reader.VarInt()));
        HandoverNote.Register(registry, FirstTag + 16, leader);
    }

    public static void WriteSlot(Ballot ballot, long slot, WireWriter writer)
    {
        writer.Ballot(ballot);
        writer.VarInt(slot);
    }

    private static void WriteAccept(Accept message, WireWriter writer)
    {
        WriteSlot(message.Ballot, message.Slot, writer);
        writer.VarInt(message.Commit);
        WriteBatch(message.Batch, writer);
    }

    private static Accept ReadAccept(ref WireReader reader, ReplicaId from) =>
        new(from, reader.Ballot(), reader.VarInt(), reader.VarInt(), ReadBatch(ref reader));

    private static void WriteCommit(Commit message, WireWriter writer)
    {
        WriteSlot(message.Ballot, message.Slot, writer);
        writer.VarInt(message.Fresh);
    }

    private static Commit ReadCommit(ref WireReader reader, ReplicaId from) =>
        new(from, reader.Ballot(), reader.VarInt(), reader.VarInt());

    private static void WritePromise(Promise message, WireWriter writer)
    {
        WriteSlot(message.Ballot, message.FirstSlot, writer);
        writer.Bool(message.IsLast);
        writer.VarInt(message.Truncated);
        writer.VarInt(message.Decided);
        LogWire.WriteEntries(message.Entries, writer);
    }

    private static Promise ReadPromise(ref WireReader reader, ReplicaId from) => new(
        from, reader.Ballot(), reader.VarInt(), reader.Bool(), reader.VarInt(), reader.VarInt(),
        LogWire.ReadEntries(ref reader));

    private static void WriteReject(Reject message, WireWriter writer)
    {
        writer.Ballot(message.Ballot);
        writer.Ballot(message.Promised);
    }

    private static Reject ReadReject(ref WireReader reader, ReplicaId from) =>
        new(from, reader.Ballot(), reader.Ballot());

    private static void WriteReadAnswer(ReadAnswer message, WireWriter writer)
    {
        writer.VarInt(message.Round);
        writer.VarInt(message.Slot);
    }

    private static ReadAnswer ReadReadAnswer(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.VarInt());
}
