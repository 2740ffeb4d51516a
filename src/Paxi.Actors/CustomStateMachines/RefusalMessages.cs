using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.CustomStateMachines;

// Messages between the learners of a log that has an unversioned custom state machine. Such a state machine may refuse
// a command on one replica and execute it on another. A replica that refuses a logged command holds back its results
// and asks the voters what they refused; UnconfirmedRefusals decides the outcome. Nothing is sent while nothing is
// refused, and at most one query to each voter is outstanding.
//
//   Replica that refused          Voter
//     | RefusalQuery --------------> |     answers when it has executed so far, or is asked again
//     | <------------- RefusalReport |
//
//   Diverged replica              Voter that executed the command
//     | SnapshotWish --------------> |     writes a snapshot, unless it has one that is late enough
//     | <------------- SnapshotChunk |     and so on, as in a catch-up
//
// A majority of refusals suffices for the outcome "failed", because half of the voters then cannot have executed the
// command. A smaller phase-2 quorum also suffices. The replica waits one retransmit-interval for the other voters, and
// does not wait for a silent one again until it has answered. It holds up to 64 MiB of replies that wait for the
// majority, and 64 MiB that wait for the verdict. Beyond that, clients retry.
//
// A replica that has diverged, or may have, keeps voting. It serves nothing from its state, does not lead, and does
// not truncate its log. If new commands keep arriving, it pauses between repairs (see Repairs).
//
// The repair needs a total order, or a group of paxos_groups. It does not cover these cases:
// - A failed command is still in the log when a replica restarts with the new state machine, which then executes it.
// - The only voters that executed the command were down or late. The client has received "failed".
// - All voters that executed the command have forgotten the slot. A voter remembers 4 MiB of refusals since it last
//   loaded a snapshot. The client gets "unknown", and the replica keeps serving its state.
// - The log needs a snapshot before the verdict: after 2 million slots without one, or when the replica has executed
//   slots that its log lacks. After a restart from that snapshot, the replica no longer asks.
// - The client retries a disputed command after the replica has restarted or installed a snapshot. It gets "failed"
//   instead of "unknown", even if a minority executed the command.
// - More than 262,144 refusals have no verdict, as when a long log is replayed. Further ones are not checked, and all
//   refusals are "unknown" for a minute.
// - The old state machine cannot read the new one's snapshot. The replica stays diverged until it is upgraded.
//
// The messages travel through the MachineActor, so they are the same in all protocols. They do not affect the log, its
// votes or its decisions: the snapshot is never older than the last slot that the replica has executed.

/// <summary>Which commands of a slot the state machine refused.</summary>
/// <param name="Bits">
/// One bit for each command of the decided batch, in order. Bits beyond the end count as not set.
/// </param>
internal readonly record struct SlotRefusals(long Slot, byte[] Bits)
{
    public static bool Has(byte[] bits, int place) =>
        place >> 3 < bits.Length && (bits[place >> 3] & (1 << (place & 7))) != 0;

    /// <summary>The index of the first command that only one side refused; null if they are equal.</summary>
    public static int? FirstDifference(byte[] left, byte[] right)
    {
        for (var place = 0; place < 8 * Math.Max(left.Length, right.Length); place++)
        {
            if (Has(left, place) != Has(right, place))
            {
                return place;
            }
        }

        return null;
    }
}

/// <summary>A message for the learner of a log.</summary>
internal interface IRefusalMessage : IWireMessage
{
    /// <summary>As <see cref="ReplicaContext.LogName"/>.</summary>
    string Log { get; }
}

/// <summary>Learner → <see cref="MachineActor"/>: send this message to a peer.</summary>
internal sealed record ToPeer(ReplicaId To, IRefusalMessage Message) : INoSerializationVerificationNeeded;

/// <summary>
/// Asks what the receiver refused in the slots above <paramref name="After"/>, up to and including
/// <paramref name="Last"/>.
/// </summary>
internal sealed record RefusalQuery(ReplicaId From, string Log, long After, long Last) : IRefusalMessage;

/// <summary>
/// Everything that the sender refused in the slots above <paramref name="Since"/>, up to and including
/// <paramref name="Last"/>.
/// </summary>
/// <param name="Book">As <see cref="RefusalHistory.Id"/>.</param>
/// <param name="After">
/// Copied from the query. The sender knows nothing about the slots from there to <paramref name="Since"/>.
/// </param>
/// <param name="IsDiverged">Whether the sender is going to discard its state.</param>
/// <param name="Slots">Ascending.</param>
internal sealed record RefusalReport(
    ReplicaId From, string Log, ulong Book, long After, long Since, long Last, bool IsDiverged,
    IReadOnlyList<SlotRefusals> Slots) : IRefusalMessage
{
    /// <summary>
    /// The replica whose snapshot gave the sender the slots up to <see cref="Since"/>; null if unknown.
    /// </summary>
    public ReplicaId? Source { get; init; }

    public int SizeHint => 64 + Slots.Sum(static slot => 16 + slot.Bits.Length);
}

/// <summary>Requests the first chunk of a snapshot of this slot or a later one.</summary>
internal sealed record SnapshotWish(ReplicaId From, string Log, long Slot) : IRefusalMessage;

/// <summary>The wire format of these messages.</summary>
internal static class RefusalWire
{
    private const byte QueryTag = 12;
    private const byte ReportTag = 13;
    private const byte WishTag = 14;
    private const int MinSlotBytes = 2;

    public static void Register(WireRegistry registry)
    {
        registry.Register<RefusalQuery>(QueryTag, KernelRoles.Machine, WriteQuery,
            static (ref WireReader reader, ReplicaId from) =>
                new RefusalQuery(from, reader.Text(), reader.VarInt(), reader.VarInt()));
        registry.Register<RefusalReport>(ReportTag, KernelRoles.Machine, WriteReport, ReadReport);
        registry.Register<SnapshotWish>(WishTag, KernelRoles.Machine, WriteWish,
            static (ref WireReader reader, ReplicaId from) => new SnapshotWish(from, reader.Text(), reader.VarInt()));
    }

    private static void WriteQuery(RefusalQuery query, WireWriter writer)
    {
        writer.Text(query.Log);
        writer.VarInt(query.After);
        writer.VarInt(query.Last);
    }

    private static void WriteWish(SnapshotWish wish, WireWriter writer)
    {
        writer.Text(wish.Log);
        writer.VarInt(wish.Slot);
    }

    private static void WriteReport(RefusalReport report, WireWriter writer)
    {
        writer.Text(report.Log);
        writer.UInt64(report.Book);
        writer.VarInt(report.After);
        writer.VarInt(report.Since);
        writer.VarInt(report.Last);
        writer.Bool(report.IsDiverged);
        writer.Bool(report.Source is not null);
        if (report.Source is { } source)
        {
            writer.Replica(source);
        }

        writer.VarInt(report.Slots.Count);
        foreach (var (slot, bits) in report.Slots)
        {
            writer.VarInt(slot);
            writer.Bytes(bits);
        }
    }

    private static RefusalReport ReadReport(ref WireReader reader, ReplicaId from)
    {
        var (log, book, after, since, last) =
            (reader.Text(), reader.UInt64(), reader.VarInt(), reader.VarInt(), reader.VarInt());
        var isDiverged = reader.Bool();
        ReplicaId? source = reader.Bool() ? reader.Replica() : null;
        var slots = new SlotRefusals[reader.Count(MinSlotBytes)];
        for (var index = 0; index < slots.Length; index++)
        {
            slots[index] = new SlotRefusals(reader.VarInt(), reader.Bytes().ToArray());
            if (slots[index].Slot <= (index == 0 ? since : slots[index - 1].Slot) || slots[index].Slot > last)
            {
                throw new WireFormatException(
                    $"slot {slots[index].Slot} is out of order in the refusals from {since} to {last}");
            }
        }

        return new RefusalReport(from, log, book, after, since, last, isDiverged, slots) { Source = source };
    }
}
