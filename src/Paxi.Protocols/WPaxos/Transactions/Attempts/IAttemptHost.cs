using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The operations of the coordinator that its parts call. Each of them can resume or begin an attempt of another kind.
/// </summary>
internal interface IAttemptHost
{
    /// <summary>Releases the object if the attempt has it, and passes it to the next attempt that waits.</summary>
    /// <param name="isStale">Whether the owner actor must give the object up.</param>
    void Unreserve(Transaction attempt, ObjectKey key, bool isStale = false);

    /// <summary>Ends the attempt, and releases its objects.</summary>
    void End(Transaction attempt);

    /// <summary>Ends the attempt, and schedules another one.</summary>
    void Fail(Transaction attempt);

    /// <inheritdoc cref="Settlements.Begin"/>
    void Settle(ObjectKey found, Share blocker, int failures);
}
