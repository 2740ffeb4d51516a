using Paxi.Actors;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The target of a fault: a specific replica, or whichever leads when the fault starts. Most protocol bugs need a
/// leader that fails at the wrong moment.
/// </summary>
/// <param name="Replica">
/// Null for the leader. If each object has its own leader, this is the leader of any object.
/// </param>
internal readonly record struct FaultTarget(ReplicaId? Replica)
{
    public static readonly FaultTarget Leader;

    public override string ToString() => Replica?.ToString() ?? "the leader";
}

/// <summary>
/// When a fault begins: at its scheduled time, or when its target next takes this step after that time. The fault
/// strikes after the step and before the step is announced.
/// </summary>
internal enum Moment : byte
{
    AtOnce,

    /// <summary>A promise is durable and not yet answered.</summary>
    Promise,

    /// <summary>A vote is durable and not yet answered.</summary>
    Vote,

    /// <summary>Phase 1 is won and nothing proposed yet.</summary>
    Lead,

    /// <summary>The replica knows that a slot is decided, and has not announced it yet.</summary>
    Decide,

    /// <summary>A slot is executed and not yet answered.</summary>
    Execute,

    /// <summary>A snapshot has been restored.</summary>
    Restore,

    /// <summary>
    /// A transaction blocks an object, and is not committed yet: its coordinator has voted for a part, or has executed
    /// the hold of a two-phase commit.
    /// </summary>
    Held,

    /// <summary>A transaction is committed, and has taken effect in only one of its objects.</summary>
    Committed,

    /// <summary>A committed transaction has taken effect in a further object, but perhaps not in all.</summary>
    Released,
}
