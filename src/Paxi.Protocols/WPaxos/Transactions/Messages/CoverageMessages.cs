using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Rules 5 and 7 in TransactionMessages.cs ask the acceptors the same question. It exists from feature level 8 on.
//
//   Learner or router                    Acceptors
//     | CoverageQuery (places) ----------> |
//     | <----------------- CoverageKnown   |   nothing is written

/// <summary>What an acceptor has of a slot.</summary>
internal enum SlotCoverage : byte
{
    /// <summary>It knows of no vote and no decision in this slot or a later one.</summary>
    Empty = 0,

    /// <summary>It knows of one, but its durable state does not include the slot.</summary>
    Uncovered = 1,

    /// <summary>Its durable state includes the slot, so all its later promises report the slot as decided.</summary>
    Covered = 2,
}

/// <summary>Asks an acceptor for the <see cref="SlotCoverage"/> of these places. Their ballots are not used.</summary>
/// <param name="Start">The incarnation ID of the role that asks.</param>
internal sealed record CoverageQuery(ReplicaId From, ulong Start, long Round, IReadOnlyList<Place> Places)
    : IWireMessage, ITransactionMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>The answer. It goes to the learner, which passes it to the router unless it has asked itself.</summary>
/// <param name="Slots">In the order of the places.</param>
internal sealed record CoverageKnown(ReplicaId From, ulong Start, long Round, IReadOnlyList<SlotCoverage> Slots)
    : IWireMessage, ITransactionMessage
{
    public int SizeHint => 32 + Slots.Count;
}
