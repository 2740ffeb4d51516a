using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// All checks of a run. The run consults the suite after every step and stops at the first violation.
/// </summary>
internal sealed partial class CheckSuite
{
    private readonly Func<TimeSpan> _now;
    private Check[] _checks;
    private bool _hasVotes;
    private string? _ended;

    /// <summary>A violation of the rules of Paxos that counts as soon as the protocol reports a vote.</summary>
    private Violation? _beforeVotes;

    /// <param name="checks">Each belongs to this suite from now on.</param>
    /// <param name="now">Virtual time since the world began.</param>
    public CheckSuite(IEnumerable<Check> checks, Func<TimeSpan> now)
    {
        (_checks, _now) = ([.. checks], now);
        foreach (var check in _checks)
        {
            check.Attach(this);
        }
    }

    /// <summary>The first violation, or null so far.</summary>
    public Violation? Violation { get; private set; }

    /// <summary>The log and the slot or instance of the step that was the violation, if it has one.</summary>
    internal (string Log, string Slot)? ViolatedSlot { get; private set; }

    /// <summary>Whether the rules of Paxos apply only if the protocol reports a vote.</summary>
    internal bool InfersPaxosVotes { get; init; }

    /// <summary>The names of the checks that do not apply so far, because no vote was reported.</summary>
    internal IReadOnlyList<string> Skipped => InfersPaxosVotes && !_hasVotes
        ? [.. _checks.Where(static check => check.NeedsPaxosVotes).Select(static check => check.Name)]
        : [];

    public IReadOnlyList<string> Names => [.. _checks.Select(check => check.Name)];

    /// <summary>How many steps the checks have observed. A run without observations proves nothing.</summary>
    public long Observations { get; private set; }

    /// <summary>How many of them are steps of the protocol itself, and not of its start or of clients.</summary>
    public long Steps { get; private set; }

    /// <summary>
    /// The checks for a protocol with these guarantees, except those that compare what clients saw with what took
    /// effect.
    /// </summary>
    public static IReadOnlyList<Check> For(ProtocolPromises promises, EpochBook book)
    {
        ArgumentNullException.ThrowIfNull(promises);
        return promises.Order switch
        {
            CommandOrder.Slots => [.. ForLog(book).Where(check => Applies(check, promises))],
            CommandOrder.None => [new EpochCheck(book), new RegisterCheck(book, promises.Linearizable)],
            _ => throw new ArgumentException(
                "a state machine is required to determine which instances conflict", nameof(promises)),
        };
    }

    /// <summary>The checks that hold for every protocol that decides slots of a log by quorums.</summary>
    public static IReadOnlyList<Check> ForLog(EpochBook book) =>
    [
        new EpochCheck(book),
        new AgreementCheck(),
        new DecidedByQuorumCheck(book),
        new OneValuePerBallotCheck(),
        new OneLeaderPerBallotCheck(),
        new PromiseCheck(),
        new ExecutedPrefixCheck(),
        new ExactlyOnceCheck(),
        new SnapshotCheck(),
        new ConvergenceCheck(),
    ];

    /// <summary>The checks that hold for every protocol that orders instances by their dependencies.</summary>
    /// <param name="book">The voters and quorums of each epoch.</param>
    /// <param name="machine">A state machine that says which commands conflict. It must not be shared.</param>
    public static IReadOnlyList<Check> ForInstances(EpochBook book, IStateMachine machine)
    {
        var instances = new InstanceBook(machine);
        return
        [
            new EpochCheck(book),
            new InstanceAgreementCheck(instances),
            new InstanceVotesCheck(book),
            new DependencyCheck(instances),
            new ConflictOrderCheck(instances),
            new ExactlyOnceCheck(),
            new SnapshotCheck(),
            new ConvergenceCheck(),
        ];
    }

    internal static bool Applies(Check check, ProtocolPromises promises) =>
        !check.NeedsPaxosVotes || promises.PaxosVotes != false;

    /// <summary>Adds a check, which sees each step after all others.</summary>
    internal void Add(Check check)
    {
        check.Attach(this);
        _checks = [.. _checks, check];
    }

    /// <summary>
    /// Restarts the consensus checks after acknowledged writes were lost, because slots are then decided again. Removes
    /// the checks that compare with all earlier executions.
    /// </summary>
    /// <param name="kept">A check whose guarantee holds across the loss.</param>
    /// <param name="ended">The name of an externally reported property that is ignored from now on.</param>
    internal void RestartAfterLoss(Check kept, string ended)
    {
        (_checks, _ended) = ([.. _checks.Where(check => check == kept || check is EpochCheck)], ended);
        Add(new AgreementCheck());
        Add(new OneValuePerBallotCheck());
        Add(new OneLeaderPerBallotCheck());
        Add(new PromiseCheck());
    }

    /// <exception cref="ViolationException">A property is broken.</exception>
    public void ThrowIfViolated()
    {
        if (Violation is { } violation)
        {
            throw new ViolationException(violation);
        }
    }

    /// <inheritdoc cref="Check.Began"/>
    public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Began(replica, epoch, quorums);
        }
    }

    /// <inheritdoc cref="Check.Placed"/>
    public void Placed(ReplicaId replica, string log, QuorumSystem quorums)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Placed(replica, log, quorums);
        }
    }

    /// <inheritdoc cref="Check.Promised"/>
    public void Promised(ReplicaId replica, string log, Ballot ballot)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Promised(replica, log, ballot);
        }
    }

    /// <inheritdoc cref="Check.Accepted(ReplicaId, string, long, Ballot, BatchView)"/>
    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) =>
        Accepted(replica, log, slot, ballot, batch, null);

    /// <inheritdoc cref="Check.Accepted(ReplicaId, string, long, Ballot, BatchView)"/>
    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch, SlotShare? share)
    {
        CountStep();
        var view = BatchView.Of(batch, share);
        NoteVote();
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Accepted(replica, log, slot, ballot, view);
            if (share is { } known)
            {
                check.AcceptedShare(log, slot, ballot, known);
            }
        }

        Locate(before, log, slot);
    }

    /// <inheritdoc cref="Check.Witnessed"/>
    public void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, Batch batch)
    {
        CountStep();
        var view = BatchView.Of(batch);
        foreach (var check in _checks)
        {
            check.Witnessed(replica, log, after, ballot, view);
        }
    }

    /// <inheritdoc cref="Check.Led"/>
    public void Led(ReplicaId replica, string log, Ballot ballot)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Led(replica, log, ballot);
        }
    }

    /// <inheritdoc cref="Check.Opened"/>
    public void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Opened(replica, log, ballot, firstSlot);
        }
    }

    /// <inheritdoc cref="Check.Decided"/>
    public void Decided(ReplicaId replica, string log, long slot, Batch batch) =>
        Decided(replica, log, slot, batch, null);

    /// <inheritdoc cref="Check.Decided"/>
    public void Decided(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share)
    {
        CountStep();
        var view = BatchView.Of(batch, share);
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Decided(replica, log, slot, view);
            check.DecidedSlot(log, slot, view, share);
            if (share is { } known)
            {
                check.DecidedShare(replica, log, slot, known);
            }
        }

        Locate(before, log, slot);
    }

    /// <inheritdoc cref="Check.Executed(ReplicaId, string, long, BatchView)"/>
    public void Executed(ReplicaId replica, string log, long slot, Batch batch) =>
        Executed(replica, log, slot, batch, null);

    /// <inheritdoc cref="Check.Executed(ReplicaId, string, long, BatchView)"/>
    public void Executed(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share)
    {
        CountStep();
        var view = BatchView.Of(batch, share);
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Executed(replica, log, slot, view);
        }

        Locate(before, log, slot);
    }

    /// <inheritdoc cref="Check.TookEffect"/>
    public void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        var before = Violation;
        foreach (var check in _checks)
        {
            check.TookEffect(replica, log, slot, batch, effects);
        }

        Locate(before, log, slot);
    }

    /// <inheritdoc cref="Check.Restored(ReplicaId, string, long, RestoredState)"/>
    public void Restored(ReplicaId replica, string log, long slot, RestoredState state)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Restored(replica, log, slot, state);
        }
    }

    /// <inheritdoc cref="Check.Holds(ReplicaId, string, RegisterVersion)"/>
    public void Holds(ReplicaId replica, string register, RegisterVersion version)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Holds(replica, register, version);
        }
    }

    /// <inheritdoc cref="Check.Serves"/>
    public void Serves(ReplicaId replica, string register, RegisterVersion version)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Serves(replica, register, version);
        }
    }

    /// <inheritdoc cref="Check.Forgets"/>
    public void Forgets(ReplicaId replica, string register, RegisterVersion version)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Forgets(replica, register, version);
        }
    }

    /// <inheritdoc cref="Check.Restarted"/>
    public void Restarted(ReplicaId replica)
    {
        foreach (var check in _checks)
        {
            check.Restarted(replica);
        }
    }

    /// <inheritdoc cref="Check.LostDisk"/>
    public void LostDisk(ReplicaId replica)
    {
        foreach (var check in _checks)
        {
            check.LostDisk(replica);
        }
    }

    /// <inheritdoc cref="Check.ErasesAll"/>
    internal void ErasesAll(ReplicaId replica)
    {
        foreach (var check in _checks)
        {
            check.ErasesAll(replica);
        }
    }

    /// <inheritdoc cref="Check.Answered"/>
    public void Answered(ClientAnswer answer)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Answered(answer);
        }
    }

    /// <inheritdoc cref="Check.Converged"/>
    public void Converged(IReadOnlyList<FinalState> states)
    {
        foreach (var check in _checks)
        {
            check.Converged(states);
        }
    }

    private void CountStep()
    {
        Observations++;
        Steps++;
    }

    private void NoteVote() => (_hasVotes, Violation) = (true, Violation ?? _beforeVotes);

    private void Locate<TSlot>(Violation? before, string log, TSlot slot)
    {
        if (before is null && Violation is not null)
        {
            ViolatedSlot = (log, FormattableString.Invariant($"{slot}"));
        }
    }

    internal void Report(Check check, string name, string source, string message)
    {
        if (!check.NeedsPaxosVotes || !InfersPaxosVotes)
        {
            Report(name, source, message);
            return;
        }

        source += $"; if the votes are not those of Paxos, set {nameof(ProtocolPromises.PaxosVotes)} = false in the "
            + nameof(ProtocolPromises);
        if (_hasVotes)
        {
            Report(name, source, message);
        }
        else
        {
            _beforeVotes ??= new Violation(name, source, message, _now());
        }
    }

    /// <summary>Reports a violation that the run itself found. Only the first report is kept.</summary>
    public void Report(string check, string source, string message) => ReportAt(null, check, source, message);

    /// <summary>Reports a violation that was found after it happened.</summary>
    /// <param name="at">Its virtual time; null for now.</param>
    internal void ReportAt(TimeSpan? at, string check, string source, string message) =>
        Violation ??= check == _ended ? null : new Violation(check, source, message, at ?? _now());
}
