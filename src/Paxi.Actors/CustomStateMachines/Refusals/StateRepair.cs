using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.CustomStateMachines;

// A refusal is first unconfirmed, then confirmed by a majority, and decided when the other voters have reported or
// timed out. UnconfirmedRefusals tracks these states. They divide the results by the slot in which they were computed:
//
//   before FirstUndecided     All are sent. A refusal that another voter may have executed is sent as Disputed.
//   before FirstUnconfirmed   The state is correct, so only the blocks of results that contain a refusal are held.
//   all later slots           The state may be wrong, so all are held.
//
// If the verdict is that this replica has diverged, it drops the held results and copies the state of a peer.
//
// A replica is outvoted if a majority has another hash of the state (MachineVerdict.cs). It is not known since when its
// state is wrong, so it sends no result and no snapshot until it has copied the state of one of those voters. Hashing
// can take minutes to find the mismatch again, so a mark in the journal keeps the verdict until the copy is durable.
// If copies do not help, it stays outvoted until a restart. It still votes, so that the cluster survives as many
// failures as before, and it still copies, because only a snapshot truncates its log.

/// <summary>
/// Replaces the state of a custom state machine with that of a peer, if it is outvoted, or if it has no versions and
/// refused a command which other replicas executed. RefusalMessages.cs describes the protocol. After a refusal, no
/// result is sent until a majority has refused the command too. Until the verdict, the refusal is not reported and no
/// snapshot of it is committed, so a restart executes the slot again and asks again.
/// </summary>
/// <param name="unanswered">Counts the results that are dropped. Their clients retry.</param>
internal sealed class StateRepair(
    ReplicaContext context, ReplicatedState state, IRoleHost host, IRepairedLearner learner, TimeSpan timeout,
    RoleCounter unanswered) : IDivergenceRepair
{
    /// <summary>After a snapshot has failed, none is written for a peer for this long.</summary>
    private static readonly TimeSpan SnapshotBackoff = TimeSpan.FromMinutes(1);

    private readonly MachineMonitor _monitor = state.MachineMonitor!;
    private readonly Repairs _repairs = state.MachineMonitor!.Repairs.GetOrAdd(
        context.LogName, static _ => new Repairs());
    private readonly HeldAnswers _heldResults = new();

    /// <summary>Refusals that a majority has confirmed. They wait for the other voters, and delay nothing.</summary>
    private readonly HeldAnswers _heldRefusals = new();

    /// <summary>The queries of voters that are ahead of this replica.</summary>
    private readonly SortedDictionary<ReplicaId, RefusalQuery> _queries = [];

    /// <summary>Diverged peers, and the lowest slot of a snapshot that each of them accepts.</summary>
    private readonly SortedDictionary<ReplicaId, long> _snapshotRequests = [];

    private UnconfirmedRefusals _refusals = null!;
    private StateHasher? _hasher;
    private TimeSpan _nextSnapshot;

    /// <summary>The majority that has another state; empty if only the journal's mark is known.</summary>
    private ReplicaId[]? _outvotedBy;

    /// <summary>The slot of the snapshot that has replaced an outvoted state, until it is durable.</summary>
    private long? _replacementSlot;

    public bool IsDiverged => _refusals.Diverged is not null || IsOutvoted;

    public bool IsOutvoted => _outvotedBy is not null;

    public bool BlocksServing => _refusals.MayHaveDiverged || IsDiverged;

    private string OutvoteOutcome => _repairs.HasFailed
        ? $"Copying their state {Repairs.MaxOutvotesInRow} times has not helped, so the replica only votes. "
            + "Correct the state machine, and restart the replica"
        : "The replica copies their state, and serves no requests until then";

    /// <summary>The exact type is required, because a subclass may execute commands in its own way.</summary>
    public static bool AppliesTo(ReplicatedState state) =>
        state.MachineMonitor is not null && state.GetType() == typeof(ReplicatedState);

    public void Open(IDivergenceRepair? previousEpoch)
    {
        state.Refused = _monitor.ComparesRefusals ? [] : null;
        if (previousEpoch is StateRepair previous)
        {
            _refusals = previous._refusals;
            _replacementSlot = previous._replacementSlot;
            SetOutvoted(previous._outvotedBy);
            return;
        }

        _refusals = new UnconfirmedRefusals(_monitor, learner.Executed);

        // An operator turns the comparison off to read a state that the other replicas do not confirm.
        SetOutvoted(_monitor.CompareInterval > TimeSpan.Zero && learner.ReadOutvotedMark() ? [] : null);
    }

    public void Start(StateHasher? hasher)
    {
        (_hasher, _repairs.Learner) = (hasher, host.Self);
        UpdateVerdict();
    }

    public bool Handle(object message)
    {
        switch (message)
        {
            case RefusalQuery or RefusalReport when !_monitor.ComparesRefusals:
                // This replica records no refusals, so its report would claim that it executed every command.
                return true;
            case Outvoted outvoted:
                OnOutvoted(outvoted.Voters);
                break;
            case RefusalQuery query:
                OnQuery(query);
                return true;
            case SnapshotWish request:
                if (_snapshotRequests.Count < VoteSet.MaxMembers)
                {
                    _snapshotRequests[request.From] = request.Slot;
                }

                OnProgress();
                return true;
            case RefusalReport report when IsVoter(report.From):
                _refusals.OnReport(report);
                break;
            case RefusalReport or CheckDue:
                break;
            default:
                return false;
        }

        UpdateVerdict();
        ReplaceStateWhenDue();
        return true;
    }

    public void OnExecuted(LogEntry entry)
    {
        if (state.Refused is { Count: > 0 } refused)
        {
            _refusals.Add(entry, refused, host.Now);
            refused.Clear();
            UpdateVerdict();
        }

        if (_queries.Count > 0)
        {
            _queries.Values.Where(query => query.Last <= learner.Executed).ToList().ForEach(SendReport);
        }
    }

    public Executed? Filter(Executed results)
    {
        if (IsOutvoted)
        {
            Drop(results);
            return null;
        }

        if (results.ExecutedTo < _refusals.FirstUndecided)
        {
            return _refusals.Disputed.MarkResults(results, host);
        }

        if (results.ExecutedTo >= _refusals.FirstUnconfirmed)
        {
            Hold(_heldResults, results);
            return null;
        }

        var byRefusal = results.Blocks.ToLookup(HeldAnswers.HasRefusal);
        if (byRefusal.Contains(true))
        {
            Hold(_heldRefusals, results with { Blocks = [.. byRefusal[true]] });
        }

        return byRefusal.Contains(false) ? results with { Blocks = [.. byRefusal[false]] } : null;
    }

    public bool MayCommitSnapshot(long slot) => slot < _refusals.FirstUndecided || learner.NeedsSnapshot;

    public void OnProgress()
    {
        if (_replacementSlot <= learner.SnapshotSlot)
        {
            _replacementSlot = null;
            StoreMark(isSet: false);
        }

        if (IsDiverged)
        {
            _snapshotRequests.Clear();
        }

        if (_snapshotRequests.Count == 0)
        {
            return;
        }

        foreach (var (peer, _) in _snapshotRequests.Where(request => request.Value <= learner.SnapshotSlot).ToList())
        {
            _snapshotRequests.Remove(peer);
            learner.SendSnapshot(peer);
        }

        if (!learner.IsWritingSnapshot && host.Now >= _nextSnapshot
            && _snapshotRequests.Values.Any(slot => slot <= learner.Executed))
        {
            learner.WriteSnapshot();
        }
    }

    public void OnSnapshotFailed() => _nextSnapshot = host.Now + SnapshotBackoff;

    public void OnSnapshotInstalled(ReplicaId source, long bytes)
    {
        if (IsDiverged)
        {
            _repairs.Count++;
            _repairs.Pause(bytes, wasRead: true, host.Now);
            host.Log.Info("Replica {0} has replaced its state with that of {1} in {2}.",
                context.Self, source, Describe(learner.Executed));
        }

        if (IsDiverged && !_repairs.HasFailed)
        {
            _hasher?.Resume();
        }

        if (IsOutvoted && !_repairs.HasFailed)
        {
            _replacementSlot = learner.Executed;
            SetOutvoted(null);
        }

        DropHeld();
        (_refusals, _repairs.Problem) = (new UnconfirmedRefusals(_monitor, learner.Executed, source), null);
        _queries.Values.ToList().ForEach(SendReport);
    }

    /// <summary>The next attempt may fail in the same way, so it waits as long as after a success.</summary>
    public void OnReplacementFailed(long bytes) => _repairs.Pause(bytes, wasRead: false, host.Now);

    private void UpdateVerdict()
    {
        _refusals.Decide(context, host.Now, timeout);
        _refusals.Ask(context, host.Now, timeout);
        foreach (var held in TakeHeld(_refusals.FirstUndecided, _refusals.FirstUnconfirmed))
        {
            if (Filter(held) is { } results)
            {
                host.Tell(KernelRoles.Gateway, results);
            }
        }

        if (_refusals.Diverged is var (slot, executors))
        {
            OnDiverged(slot, executors);
        }
        else if (IsOutvoted)
        {
            Withdraw();
        }
        else if (_refusals.MayHaveDiverged)
        {
            // The hash of a state that answers nothing must not keep the peer that executed the command from serving.
            _hasher?.Pause();
            _repairs.Problem = DescribeUncertain(_refusals.FirstUndecided);
        }
        else
        {
            _hasher?.Resume();
            _repairs.Problem = null;
        }

        learner.OnVerdict();
        var isWaiting = _refusals.FirstUndecided != long.MaxValue || IsOutvoted;
        if (isWaiting && !host.IsTimerActive(typeof(CheckDue)))
        {
            host.StartTimer(new CheckDue(), timeout / 4);
        }
    }

    private void OnOutvoted(ReplicaId[] voters)
    {
        if (IsOutvoted)
        {
            return;
        }

        _replacementSlot = null;
        _repairs.CountOutvote(host.Now);
        SetOutvoted(voters);
        StoreMark(isSet: true);
        host.Log.Error("Replica {0} has diverged from a majority of the voters ({1}): the state machine differs from "
            + "theirs before or in {2}. {3} {4}.", context.Self, string.Join(", ", voters), Describe(learner.Executed),
            MachineMonitor.PossibleCauses, OutvoteOutcome);
    }

    private void SetOutvoted(ReplicaId[]? voters)
    {
        _outvotedBy = voters;
        _monitor.NoteOutvoted(context.LogName, IsOutvoted ? OutvoteOutcome : null);
    }

    private void StoreMark(bool isSet) =>
        context.Journal.Tell(new Persist([learner.OutvotedMark(isSet)], Token: this), host.Self);

    /// <summary>Stops offering results, snapshots and hashes of a state that is going to be replaced.</summary>
    private void Withdraw()
    {
        DropHeld();
        _snapshotRequests.Clear();
        _hasher?.Pause();
    }

    private void OnDiverged(long slot, ReplicaId[] executors)
    {
        Withdraw();
        _repairs.Problem = _refusals.IsDivergenceAssumed ? DescribeUncertain(slot) : $"yes, in {Describe(slot)}";
        if (!_repairs.IsLogged && !_refusals.IsDivergenceAssumed)
        {
            _repairs.IsLogged = true;
            host.Log.Error("Replica {0} rejected a command in {1} that {2} executed, so it copies their state, "
                + "and will do so whenever this happens again. Its state machine lacks the command or is not "
                + "deterministic. Declare a state machine version to prevent missing commands.",
                context.Self, Describe(slot), string.Join(", ", executors));
        }
    }

    /// <summary>The learner keeps executing until this is due, because that fills the gaps in its log.</summary>
    private void ReplaceStateWhenDue()
    {
        var sources = _outvotedBy ?? _refusals.Diverged?.Executors;
        if (sources is null || learner.IsReplacingState || learner.IsWritingSnapshot
            || !_repairs.IsDue(host.Now, isUrgent: learner.NeedsSnapshot))
        {
            return;
        }

        if (context.Members.Remove(context.Self) is { IsEmpty: false } others)
        {
            learner.ReplaceState(sources.Any(IsVoter) ? [.. sources.Where(IsVoter)] : [.. others],
                (peer, slot) => Send(peer, new SnapshotWish(context.Self, context.LogName, slot)));
        }
    }

    private void OnQuery(RefusalQuery query)
    {
        // A voter's query waits until its slots are executed here. If the voter asks again, it gets a partial report.
        var shouldWait = query.Last > learner.Executed && !IsDiverged && IsVoter(query.From);
        if (shouldWait && !_queries.ContainsKey(query.From))
        {
            _queries.Add(query.From, query);
            learner.OnPeerWaiting(query.From, query.Last);
        }
        else
        {
            SendReport(query);
        }
    }

    private void SendReport(RefusalQuery query)
    {
        _queries.Remove(query.From);
        Send(query.From, _refusals.History.Report(context.Self, query, learner.Executed, IsDiverged));
    }

    private void Hold(HeldAnswers held, Executed results)
    {
        if (IsDiverged || held.IsFull)
        {
            Drop(results);
        }
        else
        {
            held.Add(results);
        }
    }

    private IEnumerable<Executed> TakeHeld(long refusalsBefore, long resultsBefore) =>
        _heldRefusals.TakeBefore(refusalsBefore).Concat(_heldResults.TakeBefore(resultsBefore));

    private void DropHeld() => TakeHeld(long.MaxValue, long.MaxValue).ToList().ForEach(Drop);

    private void Drop(Executed results) => unanswered.Add(results.Blocks.Sum(static block => block.Count));

    private void Send(ReplicaId to, IRefusalMessage message) => _monitor.Role.Tell(new ToPeer(to, message), host.Self);

    private bool IsVoter(ReplicaId id) => context.Quorums.IndexOf(id) >= 0;

    private string Describe(long slot) =>
        context.LogName.Length == 0 ? $"slot {slot}" : $"slot {slot} of {context.LogName}";

    private string DescribeUncertain(long slot) => $"perhaps, in {Describe(slot)}: too few voters have answered";

    private sealed record CheckDue : INoSerializationVerificationNeeded;
}
