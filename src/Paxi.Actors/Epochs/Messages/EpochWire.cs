using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>The wire format of EpochMessages.cs, in every protocol. The sender is taken from the envelope.</summary>
internal static class EpochWire
{
    private const byte FirstTag = 16;

    /// <summary>Registers the messages with the role <c>epochs</c>, under the tags 16 to 30.</summary>
    public static void Register(WireRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        registry.Register<EpochPrepare>(FirstTag, Replicas.KernelRoles.Epochs,
            static (message, writer) => Write(message.Number, message.Ballot, writer),
            static (ref WireReader reader, ReplicaId from) => new EpochPrepare(from, reader.VarInt(), reader.Ballot()));
        registry.Register(FirstTag + 1, Replicas.KernelRoles.Epochs, WritePromise, ReadPromise);
        registry.Register(FirstTag + 2, Replicas.KernelRoles.Epochs, WriteAccept, ReadAccept);
        registry.Register<EpochAccepted>(FirstTag + 3, Replicas.KernelRoles.Epochs,
            static (message, writer) => Write(message.Number, message.Ballot, writer),
            static (ref WireReader reader, ReplicaId from) => new EpochAccepted(from, reader.VarInt(), reader.Ballot()));
        registry.Register(FirstTag + 4, Replicas.KernelRoles.Epochs, WriteReject, ReadReject);
        registry.Register<EpochNotice>(FirstTag + 5, Replicas.KernelRoles.Epochs,
            static (message, writer) => message.Epoch.Write(writer),
            static (ref WireReader reader, ReplicaId from) => new EpochNotice(from, Epoch.Read(ref reader)));
        registry.Register(FirstTag + 6, Replicas.KernelRoles.Epochs, WriteHeartbeat, ReadHeartbeat);
        registry.Register<EpochIdentity>(FirstTag + 7, Replicas.KernelRoles.Epochs,
            static (message, writer) =>
            {
                writer.UInt64(message.Deployment);
                writer.UInt64(message.Journal);
                writer.VarInt(message.Number);
                writer.VarInt(message.Voters);
                writer.Bool(message.Asks);
            },
            ReadIdentity);
        registry.Register<AdmitJournal>(FirstTag + 8, Replicas.KernelRoles.Epochs,
            static (message, writer) => writer.UInt64(message.Journal),
            static (ref WireReader reader, ReplicaId from) => new AdmitJournal(from, reader.UInt64()));
        registry.Register<AdmissionRefusal>(FirstTag + 9, Replicas.KernelRoles.Epochs,
            static (message, writer) => writer.Text(message.Reason),
            static (ref WireReader reader, ReplicaId from) => new AdmissionRefusal(from, reader.Text()));
        registry.Register<LeaseQuery>(FirstTag + 10, Replicas.KernelRoles.Epochs,
            static (message, writer) => Write(message.Number, message.Round, writer),
            static (ref WireReader reader, ReplicaId from) => new LeaseQuery(from, reader.VarInt(), reader.VarInt()));
        registry.Register<LeaseGrant>(FirstTag + 11, Replicas.KernelRoles.Epochs,
            static (message, writer) => Write(message.Number, message.Round, writer),
            static (ref WireReader reader, ReplicaId from) => new LeaseGrant(from, reader.VarInt(), reader.VarInt()));
        registry.Register<HeartbeatEcho>(FirstTag + 12, Replicas.KernelRoles.Epochs,
            static (message, writer) =>
            {
                Write(message.Number, message.Round, writer);
                writer.VarInt(message.Heard);
            },
            static (ref WireReader reader, ReplicaId from) => new HeartbeatEcho(from, reader.VarInt(), reader.VarInt(), reader.VarInt()));
        registry.Register<JournalSummary>(
            FirstTag + 13, Replicas.KernelRoles.Epochs, JournalSummary.Write, JournalSummary.Read);
        registry.Register<EpochRepairing>(FirstTag + 14, Replicas.KernelRoles.Epochs,
            static (_, _) => { },
            static (ref WireReader _, ReplicaId from) => new EpochRepairing(from));
    }

    private static void Write(long number, long round, WireWriter writer)
    {
        writer.VarInt(number);
        writer.VarInt(round);
    }

    private static void Write(long number, Ballot ballot, WireWriter writer)
    {
        writer.VarInt(number);
        writer.Ballot(ballot);
    }

    private static EpochIdentity ReadIdentity(ref WireReader reader, ReplicaId from)
    {
        var identity = new EpochIdentity(from, reader.UInt64(), reader.UInt64()) { Number = reader.VarInt() };
        var voters = reader.VarInt();
        return voters <= VoteSet.MaxMembers
            ? identity with { Voters = (int)voters, Asks = reader.Bool() }
            : throw new WireFormatException($"an epoch of {voters} voters");
    }

    private static void WritePromise(EpochPromise message, WireWriter writer)
    {
        Write(message.Number, message.Ballot, writer);
        writer.Ballot(message.Voted);
        writer.Bool(message.Vote is not null);
        message.Vote?.Write(writer);
    }

    private static EpochPromise ReadPromise(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.Ballot(), reader.Ballot(), reader.Bool() ? Epoch.Read(ref reader) : null);

    private static void WriteAccept(EpochAccept message, WireWriter writer)
    {
        writer.Ballot(message.Ballot);
        message.Epoch.Write(writer);
    }

    private static EpochAccept ReadAccept(ref WireReader reader, ReplicaId from) => new(from, reader.Ballot(), Epoch.Read(ref reader));

    private static void WriteReject(EpochReject message, WireWriter writer)
    {
        Write(message.Number, message.Ballot, writer);
        writer.Ballot(message.Promised);
    }

    private static EpochReject ReadReject(ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), reader.Ballot(), reader.Ballot());

    private static void WriteHeartbeat(EpochHeartbeat message, WireWriter writer)
    {
        writer.VarInt(message.Number);
        writer.Bool(message.IsSynced);
        Epoch.Write(writer, message.Missed);
    }

    private static EpochHeartbeat ReadHeartbeat(ref WireReader reader, ReplicaId from) => new(from, reader.VarInt(), reader.Bool()) { Missed = Epoch.ReadIds(ref reader) };
}
