using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>The wire format of EPaxosMessages.cs. The sender is taken from the envelope.</summary>
internal static class EPaxosWire
{
    private const string Role = EPaxosProtocol.Instances;
    private const int MinInstanceBytes = 5;

    /// <summary>No valid index or clock reaches this limit, and sums of smaller ones do not overflow.</summary>
    private const long MaxNumber = 1L << 56;

    private delegate T ItemReader<T>(ref WireReader reader, ReplicaId from);

    public static void Register(WireRegistry registry)
    {
        RegisterCommit(registry);
        RegisterRecovery(registry);
        RegisterCatchUp(registry);
    }

    public static WireWriter Put(this WireWriter writer, Instance instance)
    {
        writer.Replica(instance.Owner);
        return writer.Put(instance.Index);
    }

    public static WireWriter Put(this WireWriter writer, Ballot ballot)
    {
        writer.VarUInt(ballot.Packed);
        return writer;
    }

    public static WireWriter Put(this WireWriter writer, long number)
    {
        writer.VarInt(number);
        return writer;
    }

    public static WireWriter Put(this WireWriter writer, bool flag) => writer.Put(flag ? 1 : 0);

    public static WireWriter Put(this WireWriter writer, Frontier frontier)
    {
        writer.Put(frontier.Lasts.Length);
        foreach (var last in frontier.Lasts)
        {
            writer.Put(last);
        }

        return writer;
    }

    public static WireWriter Put(this WireWriter writer, Proposal? proposal)
    {
        writer.Put(proposal is not null);
        if (proposal is not null)
        {
            BatchWire.WriteBatch(proposal.Batch, writer);
            writer.Put(proposal.Clock).Put(proposal.After).UInt64(proposal.Journal);
        }

        return writer;
    }

    public static Instance ReadInstance(this ref WireReader reader) => new(reader.Replica(), reader.ReadNumber());

    public static Phase ReadPhase(this ref WireReader reader) => (Phase)reader.Byte((byte)Phase.Committed);

    public static Ballot ReadBallot(this ref WireReader reader) =>
        Ballot.FromPacked(reader.VarUInt()) is { Counter: < Ballot.LargestCounter } ballot
            ? ballot
            : throw new WireFormatException("a ballot is so high that no other could follow it");

    public static Frontier ReadFrontier(this ref WireReader reader)
    {
        var count = reader.Count(MinInstanceBytes);
        var lasts = count <= VoteSet.MaxMembers ? stackalloc Instance[count] : new Instance[count];
        for (var next = 0; next < count; next++)
        {
            lasts[next] = reader.ReadInstance();
            if (next > 0 && lasts[next].Owner <= lasts[next - 1].Owner)
            {
                throw new WireFormatException("the owners of a set of instances do not ascend");
            }
        }

        return Frontier.Of(lasts);
    }

    public static Proposal ReadProposal(this ref WireReader reader) =>
        reader.ReadProposalOrNull() ?? throw new WireFormatException("a proposal is missing");

    private static Proposal? ReadProposalOrNull(this ref WireReader reader) =>
        reader.Bool() ? new Proposal(BatchWire.ReadBatch(ref reader), reader.ReadNumber(), reader.ReadFrontier(), reader.UInt64()) : null;

    private static long ReadNumber(this ref WireReader reader) => reader.VarInt() is > 0 and < MaxNumber and var number
        ? number
        : throw new WireFormatException("an index or a clock is zero, or absurdly high");

    private static void RegisterCommit(WireRegistry registry)
    {
        registry.Register<PreAccept>(32, Role,
            static (message, writer) => writer.Put(message.Instance.Index).Put(message.Proposal),
            static (ref reader, from) => new(new Instance(from, reader.ReadNumber()), reader.ReadProposal()));
        registry.Register<PreAccepted>(33, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Dependencies),
            static (ref reader, from) => new(from, reader.ReadInstance(), reader.ReadFrontier()));
        registry.Register<Accept>(34, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot).Put(message.Proposal).Put(message.Dependencies),
            static (ref reader, from) =>
                new(from, reader.ReadInstance(), reader.ReadBallot(), reader.ReadProposalOrNull(), reader.ReadFrontier()));
        registry.Register<Accepted>(35, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot),
            static (ref reader, from) => new(from, reader.ReadInstance(), reader.ReadBallot()));
        registry.Register<Refused>(36, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Promised),
            static (ref reader, _) => new(reader.ReadInstance(), reader.ReadBallot()));
        registry.Register(37, Role, WriteCommit, ReadCommit);
    }

    private static void RegisterRecovery(WireRegistry registry)
    {
        registry.Register<Recover>(38, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot),
            static (ref reader, _) => new(reader.ReadInstance(), reader.ReadBallot()));
        registry.Register<Recovered>(39, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot).Put((long)message.Phase)
                .Put(message.Voted).Put(message.Proposal).Put(message.Dependencies),
            static (ref reader, from) => new(from, reader.ReadInstance(), reader.ReadBallot(), reader.ReadPhase(),
                reader.ReadBallot(), reader.ReadProposalOrNull(), reader.ReadFrontier()));
        registry.Register<Validate>(40, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot).Put(message.Proposal),
            static (ref reader, _) => new(reader.ReadInstance(), reader.ReadBallot(), reader.ReadProposal()));
        registry.Register<Validated>(41, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Ballot).Put(message.IsRefuted)
                .Put(message.Rivals, static (rival, writer) => writer.Put(rival.Instance).Put(rival.IsOrphan)),
            static (ref reader, from) => new(from, reader.ReadInstance(), reader.ReadBallot(), reader.Bool(),
                reader.ReadList(from, static (ref reader, _) => new Rival(reader.ReadInstance(), reader.Bool()))));
        registry.Register<Waiting>(42, Role,
            static (message, writer) => writer.Put(message.Instance).Put(message.Votes),
            static (ref reader, _) => new(reader.ReadInstance(), reader.Byte(VoteSet.MaxMembers)));
    }

    private static void RegisterCatchUp(WireRegistry registry)
    {
        registry.Register<Checkpoint>(43, Role,
            static (message, writer) => writer.Put(message.Round).Put(message.Floor),
            static (ref reader, from) => new(from, reader.VarInt(), reader.ReadFrontier()));
        registry.Register<Checkpointed>(44, Role,
            static (message, writer) => writer.Put(message.Round).Put(message.Floor).Put(message.Seen),
            static (ref reader, from) => new(from, reader.VarInt(), reader.ReadFrontier(), reader.ReadFrontier()));
        registry.Register<PeerHeartbeat>(45, Role,
            static (message, writer) => writer.Put(message.Committed).Put(message.Seen).Put(message.Cut).VarUInt(message.Hears.Bits),
            static (ref reader, from) => new(from, Committed: reader.ReadFrontier(), Seen: reader.ReadFrontier(),
                Cut: reader.ReadFrontier(), Hears: new VoteSet(reader.VarUInt())));
        registry.Register<Fetch>(46, Role,
            static (message, writer) => writer.Put(message.Committed),
            static (ref reader, from) => new(from, reader.ReadFrontier()));
        registry.Register<Fetched>(47, Role,
            static (message, writer) => writer.Put(message.Commits, WriteCommit).Put(message.HasMore).Put(message.Gone),
            static (ref reader, from) => new(from, reader.ReadList(from, ReadCommit), reader.Bool(), reader.ReadFrontier()));
        registry.Register<SnapshotQuery>(48, EPaxosProtocol.Learner,
            static (message, writer) => writer.Put(message.Needed),
            static (ref reader, from) => new(from, reader.ReadFrontier()));
        LabelledSnapshots.Register(registry, 49, EPaxosProtocol.Learner);
    }

    private static void WriteCommit(Commit commit, WireWriter writer) =>
        writer.Put(commit.Instance).Put(commit.IsNoOp).Put(commit.Proposal).Put(commit.Dependencies);

    private static Commit ReadCommit(ref WireReader reader, ReplicaId from) =>
        new(from, reader.ReadInstance(), reader.Bool(), reader.ReadProposalOrNull(), reader.ReadFrontier());

    private static WireWriter Put<T>(this WireWriter writer, IReadOnlyList<T> items, Action<T, WireWriter> write)
    {
        writer.Put(items.Count);
        foreach (var item in items)
        {
            write(item, writer);
        }

        return writer;
    }

    private static T[] ReadList<T>(this ref WireReader reader, ReplicaId from, ItemReader<T> read)
    {
        var items = new T[reader.Count(MinInstanceBytes)];
        for (var next = 0; next < items.Length; next++)
        {
            items[next] = read(ref reader, from);
        }

        return items;
    }
}
