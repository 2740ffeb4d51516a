using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The part that a transaction over several objects has in a slot of one of them. The file of <see cref="Accepts"/>
/// describes the sequence.
/// </summary>
public enum ShareKind : byte
{
    /// <summary>
    /// In the log of every object but the first: nothing happens here until it is known how the transaction ended.
    /// </summary>
    Hold = 1,

    /// <summary>
    /// In the log of the first object, the transaction's home. The transaction is committed once this is decided in the
    /// slot that the holds name.
    /// </summary>
    Commit = 2,

    /// <summary>After a hold: the transaction was committed, and takes effect on this object here.</summary>
    Release = 3,

    /// <summary>After a hold: the transaction was not committed and never will be.</summary>
    Abandon = 4,

    /// <summary>
    /// In the log of the first object, without holds: the transaction is too large or spans placement rules, and ends
    /// without effect unless an earlier attempt has already completed.
    /// </summary>
    Refusal = 5,
}

/// <summary>Uniquely identifies one attempt at a transaction.</summary>
/// <param name="Start">Identifies the start of the proposer's roles.</param>
public readonly record struct TransactionId(ulong Start, long Number);

/// <summary>
/// A transaction's part in the log of one object. Executing it needs only the state of this object, because it includes
/// everything else.
/// </summary>
/// <param name="Places">
/// The place of the commit, followed by those of the holds, ascending. They have the ballots in which the proposer
/// owned the objects.
/// </param>
/// <param name="Command">The transaction in a hold that is not brief; otherwise empty.</param>
/// <param name="States">
/// In such a hold and in a commit, each object's state before the transaction, with this object's left empty. In a
/// refusal, the reason.
/// </param>
public sealed record Share(ShareKind Kind, TransactionId Id, IReadOnlyList<Place> Places, Batch Command,
    IReadOnlyList<ReadOnlyMemory<byte>> States)
{
    /// <summary>The place that decides whether the transaction commits.</summary>
    public Place Home => Places[0];

    /// <summary>About how many bytes it takes on the wire.</summary>
    public int Size =>
        32 + WPaxosWire.SizeOf(Places) + Command.Payload.Length + States.Sum(static state => 4 + state.Length);

    /// <summary>The objects of the places.</summary>
    public ObjectKey[] Objects() => [.. Places.Select(static place => place.Object)];

    /// <summary>The number of the object in the transaction, -1 when it is not in it.</summary>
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
    /// Whether this share, in an object's last slot, ties the object. Only proposals that end the transaction may then
    /// follow.
    /// </summary>
    public bool Ties => Kind is ShareKind.Hold or ShareKind.Commit;

    /// <summary>
    /// Whether this is a brief hold. It has no command, only its own place and the home, and only its own state after
    /// the transaction, if that has changed.
    /// </summary>
    public bool IsBrief => Kind == ShareKind.Hold && Command.IsNoOp;

    public Share Of(ShareKind kind) => new(kind, Id, Places, Batch.NoOp, []);
}
