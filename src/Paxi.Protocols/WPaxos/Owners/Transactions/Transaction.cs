using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>One attempt of the <see cref="Coordinator"/> at a transaction over several objects.</summary>
/// <param name="number">The attempt's number, which is unique until the roles restart.</param>
/// <param name="objects">The objects in ascending order. The first is the primary, whose log gets the commit.</param>
/// <param name="failures">The number of attempts that failed before this one.</param>
internal abstract class Transaction(long number, ObjectKey[] objects, int failures)
{
    public long Number => number;

    public ObjectKey[] Objects { get; protected set; } = objects;

    public int Failures => failures;

    /// <summary>Whether phase 1 may run for the later objects at once, before the earlier ones are reserved.</summary>
    public abstract bool MayTakeInParallel { get; }

    /// <summary>The number of objects whose phase 1 was started in parallel; null until then.</summary>
    public int? ParallelObjects { get; set; }

    /// <summary>The number of objects whose phase 1 began only at their turn, since the last parallel start.</summary>
    public int SerialObjects { get; set; }

    /// <summary>The ID that the shares carry. Null until the first share is proposed.</summary>
    public TransactionId? Id { get; set; }

    public TransactionStep Step { get; set; } = new TransactionStep.Reserving();

    /// <summary>The attempt fails unless it makes progress by then.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>
    /// The state of the reserved objects, in the order of <see cref="Objects"/>, including the holds that were proposed
    /// since.
    /// </summary>
    public List<Reserved> Reserved { get; } = [];

    /// <summary>The objects in which a proposal of the current step is undecided.</summary>
    public SortedSet<ObjectKey> Undecided { get; } = [];

    /// <summary>For each reserved object, the place that is this many slots after its last decided one.</summary>
    public Place[] Places(int after) =>
        [.. Reserved.Select(reserved => new Place(reserved.Object, reserved.Ballot, reserved.Decided + after))];
}

/// <summary>An attempt at a group of transactions, which commit together.</summary>
internal sealed class ClientTransaction(long number, TransactionRequest[] requests) : Transaction(
    number,
    requests is [var only] ? only.Objects : [.. requests.SelectMany(static one => one.Objects).Distinct().Order()],
    requests.Min(static one => one.Failures))
{
    /// <summary>The transactions in the order of execution. Some may leave, but their objects stay.</summary>
    public TransactionRequest[] Requests { get; set; } = requests;

    /// <summary>The request for the dry run; null before it is first sent, and below feature level 6.</summary>
    public GroupQuery? Query { get; set; }

    /// <summary>The results of the dry run; null if the learner executes the commit and answers by itself.</summary>
    public IReadOnlyList<ResultBlock>? Results { get; set; }

    /// <summary>The unfinished transaction that made this attempt fail; null if there was none.</summary>
    public TransactionId? BlockedBy => Step is TransactionStep.Reserving ? Reserved.LastOrDefault()?.Tie?.Id : null;

    /// <summary>A retry takes its first objects one at a time, so that it does not disturb a competitor.</summary>
    public override bool MayTakeInParallel => Failures == 0;

    /// <summary>Whether its last slot is decided.</summary>
    public bool IsComplete => Step is TransactionStep.Closing && Undecided.Count == 0;
}

/// <summary>The completion of a transaction that an earlier attempt or another replica left unfinished.</summary>
internal sealed class Settlement : Transaction
{
    /// <param name="found">The object that was found tied.</param>
    /// <param name="tie">The hold or commit in its last slot.</param>
    public Settlement(long number, ObjectKey found, Share tie, int failures)
        : base(number, tie.Objects(), failures) => (Found, Share, Id) = (found, tie, tie.Id);

    public ObjectKey Found { get; }

    /// <summary>The commit if it is known, and otherwise the share that was found.</summary>
    public Share Share { get; private set; }

    /// <summary>Whether the primary was found with the commit in its last slot.</summary>
    public bool IsCommitted { get; private set; }

    /// <summary>A competing settlement needs the primary too, and this one has reserved it by then.</summary>
    public override bool MayTakeInParallel => IsCommitted;

    /// <summary>
    /// Takes the full list of objects from the commit. All must be released, and a brief hold omits them.
    /// </summary>
    public void LearnCommit(Share commit) => (Share, Objects, IsCommitted) = (commit, commit.Objects(), true);
}

/// <summary>The step for which an attempt waits. <see cref="Coordinator"/> shows the transitions.</summary>
internal abstract record TransactionStep
{
    /// <summary>The owner actor of the next object must reserve it.</summary>
    internal sealed record Reserving : TransactionStep;

    /// <summary>The learner must report the dry run, or the states of the objects.</summary>
    internal sealed record Reading : TransactionStep;

    /// <summary>The holds must be decided.</summary>
    /// <param name="Commit">The share that is proposed at the primary afterwards.</param>
    /// <param name="Command">The batch of that proposal.</param>
    internal sealed record PlacingHolds(Share Commit, Batch Command) : TransactionStep;

    /// <summary>The commit must be decided.</summary>
    internal sealed record Committing(Place Primary) : TransactionStep;

    /// <summary>The learner must execute the commit.</summary>
    internal sealed record Executing(Place Primary) : TransactionStep;

    /// <summary>A no-op must be decided at the primary, so that the commit can never be.</summary>
    internal sealed record Fencing : TransactionStep;

    /// <summary>The releases must be decided, or the abandonments if there was no commit.</summary>
    internal sealed record Releasing(bool IsCommitted) : TransactionStep;

    /// <summary>The last slot of the primary must be decided: the no-op that frees it, or a refusal.</summary>
    internal sealed record Closing : TransactionStep;

    /// <summary>After a backoff, the learner must report whether the object is still tied.</summary>
    internal sealed record Rechecking : TransactionStep;
}
