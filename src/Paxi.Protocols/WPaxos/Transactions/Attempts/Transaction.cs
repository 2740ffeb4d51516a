using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// One attempt of the coordinator at a transaction over several objects. It is a <see cref="ClientTransaction"/> or a
/// <see cref="Settlement"/>.
/// </summary>
/// <param name="number">The attempt's number, which is unique until the roles restart.</param>
/// <param name="objects">The objects in ascending order. The first is the primary.</param>
/// <param name="failures">The number of attempts that failed before this one.</param>
internal closed class Transaction(long number, ObjectKey[] objects, int failures)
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

    public bool HasEnded { get; set; }

    /// <summary>The learner must answer this, which is repeated until it does; null if there is no question.</summary>
    public object? Question { get; set; }

    /// <summary>The attempt fails unless it makes progress by then, on the clock of the checks.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>The state of the reserved objects, in the order of <see cref="Objects"/>.</summary>
    public List<Reserved> Reserved { get; } = [];

    /// <summary>The next objects, whose owner actors were asked, with the answers that have come early.</summary>
    public Dictionary<ObjectKey, Reserved?> Requested { get; } = [];

    /// <summary>The first object that is not reserved yet.</summary>
    public ObjectKey NextObject => Objects[Reserved.Count];

    /// <summary>The objects in which a proposal of the current step is undecided.</summary>
    public SortedSet<ObjectKey> Undecided { get; } = [];

    /// <summary>The parts of its joint round, and the batch of the primary's slot; null until that begins.</summary>
    public (Share[] Parts, Batch Commands)? Round { get; set; }

    /// <summary>Whether the unfinished transaction of this share must be settled before the attempt can run.</summary>
    public abstract bool MustYieldTo(Share blocker);

    /// <summary>Records the state of <see cref="NextObject"/>.</summary>
    public virtual void AddReserved(Reserved reserved) => Reserved.Add(reserved);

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

    /// <summary>Whether the attempt only takes some objects of its one transaction, and proposes nothing.</summary>
    public bool IsPrefetch { get; private init; }

    /// <summary>The results of the dry run.</summary>
    public IReadOnlyList<ResultBlock> Results { get; set; } = [];

    /// <summary>The unfinished transaction that made this attempt fail; null if there was none.</summary>
    public TransactionId? BlockedBy => Step is TransactionStep.Reserving ? Reserved.LastOrDefault()?.Blocker?.Id : null;

    /// <summary>A retry takes its first objects one at a time, so that it does not disturb a competitor.</summary>
    public override bool MayTakeInParallel => Failures == 0;

    /// <summary>Whether its last slot is decided.</summary>
    public bool IsComplete => Step is TransactionStep.Closing && Undecided.Count == 0;

    /// <param name="objects">Some of the transaction's objects, in ascending order.</param>
    public static ClientTransaction Prefetch(long number, TransactionRequest transaction, ObjectKey[] objects) =>
        new(number, [transaction]) { Objects = objects, IsPrefetch = true };

    public override bool MustYieldTo(Share blocker) => true;
}

/// <summary>The step for which an attempt waits. Each part of the coordinator adds its own steps.</summary>
internal closed record class TransactionStep
{
    /// <summary>Whether the coordinator retries a client's transaction that fails in this step.</summary>
    public virtual bool MayRetry => false;

    /// <summary>The owner actor of the next object must reserve it.</summary>
    internal sealed record Reserving : TransactionStep
    {
        public override bool MayRetry => true;
    }

    /// <summary>The attempt's last slots must be decided.</summary>
    internal sealed record Closing : TransactionStep;
}
