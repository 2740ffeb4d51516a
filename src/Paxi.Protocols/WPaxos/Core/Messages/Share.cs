using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The kind of a transaction's entry in an object's log. TransactionMessages.cs describes parts and cleanups, and
/// TwoPhaseCommit.cs the first four kinds.
/// </summary>
internal enum ShareKind : byte
{
    /// <summary>
    /// The prepare record, in the log of every object except the first. It locks the object until the outcome is known.
    /// </summary>
    Hold = 1,

    /// <summary>
    /// The commit record, in the log of the first object, which is the transaction's primary. The transaction is
    /// committed once this is decided in the slot that the holds name.
    /// </summary>
    Commit = 2,

    /// <summary>The record that follows a hold if the transaction has committed. It applies the changes.</summary>
    Release = 3,

    /// <summary>The abort record, which follows a hold if the transaction can never commit.</summary>
    Abandon = 4,

    /// <summary>
    /// The rejection of a transaction that is too large or spans placement rules. It is in the first object's log,
    /// without holds. The transaction has no effect, unless an earlier attempt has already completed.
    /// </summary>
    Refusal = 5,

    /// <summary>An object's changes. They take effect only together with the other parts of the same record.</summary>
    Part = 8,

    /// <summary>Below feature level 8: a slot without commands, which follows a part or drops receipts.</summary>
    Cleanup = 9,
}

/// <summary>Uniquely identifies one attempt at a transaction.</summary>
/// <param name="Start">The proposer's incarnation ID, as in <see cref="Accepts"/>.</param>
internal readonly record struct TransactionId(ulong Start, long Number)
{
    /// <summary>The ID as observers and backups know it.</summary>
    internal UInt128 Attempt => new(Start, (ulong)Number);
}

/// <summary>
/// A transaction's entry in the log of one object. A replica needs only that object's state to execute it. The
/// transaction's first object is its primary.
/// <code>
/// Kind         Standard term   In the log of    Locks   States
/// Part                         every object     no      its own object's changes, in order
/// Cleanup                      any object       no      none
/// Hold         prepare         another object   yes     its own object's changes, in order
/// Commit       commit          the primary      yes     the same
/// Release      apply           another object   no      none
/// Abandon      abort           another object   no      none
/// Refusal      reject          the primary      no      one element, which is the reason in UTF-8
/// </code>
/// Below feature level 6, a hold and a commit have the states of all other objects before the transaction instead, and
/// each replica executes the command. Those states need no old versions, and only the primary's needs its sessions. A
/// brief hold then has only its own object's whole state after the transaction, if that has changed.
/// </summary>
/// <param name="Places">
/// The primary's place, followed by those of other objects, ascending. They have the ballots in which the proposer
/// owned the objects.
/// </param>
/// <param name="Command">The transaction's command in a hold, unless <see cref="IsBrief"/>; otherwise empty.</param>
/// <param name="States">Encoded changes or states of objects, or a reason, as the table shows.</param>
internal sealed record Share(ShareKind Kind, TransactionId Id, IReadOnlyList<Place> Places, Batch Command,
    IReadOnlyList<ReadOnlyMemory<byte>> States)
{
    /// <summary>The place in the log of the first object.</summary>
    internal Place Primary => Places[0];

    /// <summary>Whether <see cref="States"/> has changes, as it has from feature level 6 on.</summary>
    internal bool HasChanges { get; init; }

    /// <summary>Below feature level 8: the slots whose receipts a part or a cleanup drops from its object.</summary>
    internal IReadOnlyList<long> Drops { get; init; } = [];

    /// <summary>The approximate encoded size, in bytes.</summary>
    public int Size =>
        32 + WPaxosWire.SizeOf(Places) + Command.Payload.Length + StateBytes + (sizeof(long) * Drops.Count);

    /// <summary>The part of <see cref="Size"/> that is the new state of the record's own object.</summary>
    internal int OwnBytes => IsBrief || HasChanges ? StateBytes : 0;

    /// <summary>Every role asks for the size of each part, so this allocates no enumerator.</summary>
    private int StateBytes
    {
        get
        {
            var bytes = 0;
            for (var index = 0; index < States.Count; index++)
            {
                bytes += 4 + States[index].Length;
            }

            return bytes;
        }
    }

    /// <summary>The objects of the places.</summary>
    public ObjectKey[] Objects() => [.. Places.Select(static place => place.Object)];

    /// <summary>The object's index in <see cref="Places"/>, or -1 if it has none.</summary>
    public int IndexOf(ObjectKey key)
    {
        for (var index = 0; index < Places.Count; index++)
        {
            if (Places[index].Object == key)
            {
                return index;
            }
        }

        return -1;
    }

    /// <summary>
    /// Whether this record locks (ties) the object while it is in the last slot. Only a proposal that ends the
    /// transaction may then follow.
    /// </summary>
    public bool Ties => Kind is ShareKind.Hold or ShareKind.Commit;

    /// <summary>Whether its outcome depends on the logs of the other objects, which must then not be erased.</summary>
    public bool NeedsOtherLogs => Ties || Kind == ShareKind.Part;

    /// <summary>
    /// Whether this is a hold that has the transaction's result instead of its command. It lists only the primary and
    /// its own place, and has only its own object's changes or new state.
    /// </summary>
    public bool IsBrief => Kind == ShareKind.Hold && Command.IsNoOp;

    /// <summary>Creates another record of the same transaction, without a command or states.</summary>
    public Share Of(ShareKind kind) => new(kind, Id, Places, Batch.NoOp, []);
}

/// <summary>The proof that a record is decided, which its part leaves in an object's state.</summary>
/// <param name="Slot">The slot of that part.</param>
/// <param name="Others">The other places that the part names. Their recovery may need this receipt.</param>
internal sealed record Receipt(TransactionId Id, long Slot, IReadOnlyList<Place> Others)
{
    /// <summary>The approximate encoded size, in bytes.</summary>
    public int Size { get; } = 32 + WPaxosWire.SizeOf(Others);

    /// <summary>How many passes of <c>ReceiptForgetting</c> have visited it here. It is not stored.</summary>
    public int Passes { get; set; }

    /// <summary>Whether this replica knows that no recovery needs it. It is not stored.</summary>
    public bool IsReleased { get; set; }
}

/// <summary>What transactions have left in an object. It is stored and copied with the object's state.</summary>
/// <param name="Tie">The hold or commit in the last slot, or null.</param>
/// <param name="Receipts">In the order of their slots.</param>
internal readonly record struct StateHeader(Share? Tie, IReadOnlyList<Receipt> Receipts);
