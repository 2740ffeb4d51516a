using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// The commands of a slot that changed a replica's state machine, in their order: without reads, repeats that the
/// session table caught, and refused ones.
/// </summary>
/// <param name="Bodies">Digests of the commands' bodies.</param>
/// <param name="First">
/// The digests on the replica that executed this slot first. They equal <paramref name="Bodies"/> if that is this
/// replica.
/// </param>
/// <param name="IsFirst">No replica has executed this slot before.</param>
internal sealed record SlotEffects(IReadOnlyList<UInt128> Bodies, IReadOnlyList<UInt128> First, bool IsFirst);

/// <summary>Describes a replica's state machine after it was restored from a snapshot.</summary>
/// <param name="Effects">A digest of every command that ever took effect in it, in their order.</param>
/// <param name="Expected">
/// That digest on the replica that executed the slot first; null when no replica has executed the slot.
/// </param>
/// <param name="IsFaithful">
/// Whether the state machine, asked for a snapshot at once, writes the bytes that it was restored from.
/// </param>
public sealed record RestoredState(UInt128 Effects, UInt128? Expected, bool IsFaithful);

/// <summary>An operation that completed or certainly failed, as its client saw it.</summary>
/// <param name="Operation">
/// The operation, with its results if it completed. Its client number identifies a logical client, which may share a
/// protocol session with others.
/// </param>
/// <param name="Mode">How reads were answered.</param>
/// <param name="Body">The digest of the command as the state machine gets it.</param>
public sealed record ClientAnswer(Operation Operation, ReadMode Mode, UInt128 Body);

/// <summary>The state of a quiescent replica.</summary>
/// <param name="Snapshot">The state machine's own snapshot.</param>
/// <param name="Expected">
/// The snapshot of a state machine that executed the decided commands once, in order, and never crashed; null when
/// commands are not observed.
/// </param>
internal sealed record FinalState(ReplicaId Replica, ReadOnlyMemory<byte> Snapshot, ReadOnlyMemory<byte>? Expected);
