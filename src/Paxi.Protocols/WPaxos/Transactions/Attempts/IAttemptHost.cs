using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>The operations of the coordinator that an attempt uses once all its objects are reserved.</summary>
internal interface IAttemptHost
{
    /// <summary>Gets this decided in the next slot of the attempt's object at that index.</summary>
    void Propose(Transaction attempt, int index, Batch batch, Share? share, bool isJoint = false);

    /// <summary>Begins a step that waits for the learner's answer to the question.</summary>
    void AskLearner(Transaction attempt, TransactionStep step, object question);

    /// <param name="isStale">Whether the owner actor must give the object up.</param>
    void Unreserve(Transaction transaction, ObjectKey key, bool isStale = false);

    /// <summary>Resumes the clients' transactions that this one has blocked.</summary>
    void OnSettled(TransactionId? id);

    void End(Transaction transaction);

    /// <summary>Ends the attempt, and schedules another one.</summary>
    void Fail(Transaction transaction);
}
