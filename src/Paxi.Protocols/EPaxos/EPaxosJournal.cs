using System.Buffers.Binary;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The disk format of instances. Tables 1 and 3 hold the snapshots. EPaxosMessages.cs defines the terms.
/// <code>
/// table 4   owner u32, index u64   the proposal, written once
/// table 5   owner u32, index u64   phase, no-op, ballot joined, ballot voted, dependencies
/// table 6   "marks"                floor, cut, the first index that this journal may propose in (0: not known yet)
/// </code>
/// </summary>
internal static class EPaxosJournal
{
    public const byte ProposalTable = 4;
    public const byte StateTable = 5;
    public const byte MarksTable = 6;

    public static JournalWrite ProposalOf(InstanceState state) =>
        JournalWrite.Put(ProposalTable, Key(state.Id), new WireWriter(state.Proposal!.Size).Put(state.Proposal).WrittenMemory);

    public static JournalWrite StateOf(InstanceState state) =>
        JournalWrite.Put(StateTable, Key(state.Id), new WireWriter(32 + state.Dependencies.Size)
            .Put((long)state.Phase).Put(state.IsNoOp).Put(state.Promised).Put(state.Voted).Put(state.Dependencies).WrittenMemory);

    public static JournalWrite Marks(Frontier floor, Frontier cut, long firstOwn) =>
        JournalWrite.Put(MarksTable, "marks"u8.ToArray(), new WireWriter().Put(floor).Put(cut).Put(firstOwn).WrittenMemory);

    /// <summary>Deletes one owner's instances from <c>first</c> to <c>last</c>, inclusive.</summary>
    public static JournalWrite Drop(byte table, long first, Instance last) =>
        JournalWrite.DeleteRange(table, Key(last with { Index = first }), Key(last with { Index = last.Index + 1 }));

    public static (Frontier Floor, Frontier Cut, long FirstOwn) ReadMarks(IJournalStore store)
    {
        foreach (var (_, value) in store.Read(MarksTable))
        {
            var reader = new WireReader(value);
            return (reader.ReadFrontier(), reader.ReadFrontier(), reader.VarInt());
        }

        return (Frontier.Empty, Frontier.Empty, 0);
    }

    public static IEnumerable<InstanceState> ReadStates(IJournalStore store) => store.Read(StateTable).Select(static pair =>
    {
        var reader = new WireReader(pair.Value);
        return new InstanceState(InstanceOf(pair.Key))
        {
            Phase = reader.ReadPhase(),
            IsNoOp = reader.Bool(),
            Promised = reader.ReadBallot(),
            Voted = reader.ReadBallot(),
            Dependencies = reader.ReadFrontier(),
        };
    });

    public static IEnumerable<(Instance Id, Proposal Proposal)> ReadProposals(IJournalStore store) =>
        store.Read(ProposalTable).Select(static pair =>
        {
            var reader = new WireReader(pair.Value);
            return (InstanceOf(pair.Key), reader.ReadProposal());
        });

    private static byte[] Key(Instance instance)
    {
        var key = new byte[sizeof(uint) + sizeof(long)];
        BinaryPrimitives.WriteUInt32BigEndian(key, instance.Owner.Packed);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(sizeof(uint)), instance.Index);
        return key;
    }

    private static Instance InstanceOf(byte[] key) =>
        new(ReplicaId.FromPacked(BinaryPrimitives.ReadUInt32BigEndian(key)), JournalKey.ToInt64(key.AsSpan(sizeof(uint))));
}
