using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Coordinates one sweep, which erases dead keys through a two-phase commit (SweepMessages.cs). In three steps, the
/// voters join, freeze (stop serving) the candidate keys, and seal the list, which is their durable vote to commit.
/// </summary>
/// <param name="keys">The candidates, each listed once.</param>
/// <param name="minBytes">The space that the sweep must free to be worth pausing the requests.</param>
/// <param name="invited">The voters that are asked to join.</param>
internal sealed class SweepDriver(
    ReplicaContext context, ulong id, IReadOnlyList<DeadKey> keys, long minBytes, VoteSet invited, TimeSpan began)
{
    /// <summary>The indexes of the candidates that some participant has refused. They are not erased.</summary>
    private readonly SortedSet<int> _refusedIndexes = [];
    private IReadOnlyList<DeadKey> _keys = keys;
    private TimeSpan _repeatAt = began;

    public enum Progress
    {
        Running,
        TooFewVoters,
        TooFewKeys,
        Sealed,
    }

    public SweepStep Step { get; private set; } = new(context.Self, id, 0, [], []);

    /// <summary>The sessions to retire, in a sweep without keys.</summary>
    public IReadOnlyList<KeyValuePair<ulong, long>> Retired { get; init; } = [];

    /// <summary>Whether the keys have values, which a client deletes (DeleteMessages.cs).</summary>
    public bool Deletes { get; init; }

    /// <summary>The voters that take part. They do not change after the first step.</summary>
    public VoteSet Participants { get; private set; } = invited;

    public VoteSet Absent => VoteSet.All(context.Members.Length).Except(Participants);

    /// <summary>The participants that have not answered the current step.</summary>
    public VoteSet Silent { get; private set; } = invited;

    /// <summary>The participants that have refused most of the candidates.</summary>
    public VoteSet Lagging { get; private set; }

    public TimeSpan StepBegan { get; private set; } = began;

    /// <summary>In the last step, the keys that every participant has frozen.</summary>
    public IReadOnlyList<ObjectKey> Agreed => [.. _keys.Select(static key => key.Key)];

    /// <summary>Sends the current step, with a backoff, so that duplicates do not pile up on a slow link.</summary>
    public void SendIfDue(TimeSpan now, TimeSpan interval)
    {
        if (now < _repeatAt)
        {
            return;
        }

        _repeatAt = now + interval + ((now - StepBegan) / 2);
        IWireMessage message = Step switch
        {
            { Retired.Count: > 0 } => new RetiringStep(Step, Absent),
            { Deletes: true } => new DeletingStep(Step, Absent),
            _ when Absent.IsEmpty => Step,
            _ => new PartialStep(Step, Absent),
        };
        foreach (var member in Silent)
        {
            context.Links.Send(context.Members[member], message);
        }
    }

    /// <summary>Whether the current step waits for this answer.</summary>
    public bool Awaits(ReplicaId from, ulong sweep, int step) =>
        sweep == id && step == Step.Number && Silent.Contains(context.Quorums.IndexOf(from));

    public Progress OnAnswer(SweepAnswer answer, TimeSpan now)
    {
        if (!Awaits(answer.From, answer.Sweep, answer.Number))
        {
            return Progress.Running;
        }

        var member = context.Quorums.IndexOf(answer.From);
        Silent = Silent.Without(member);
        Lagging = 2 * answer.Staying.Count > Step.Candidates.Count ? Lagging.With(member) : Lagging;
        _refusedIndexes.UnionWith(answer.Staying);
        return Advance(now);
    }

    /// <summary>Continues without these silent voters, which is possible only in the first step.</summary>
    public Progress Exclude(VoteSet voters, TimeSpan now)
    {
        if (Step.Number > 0 || !SweepQuorums.MaySweep(context, Participants.Except(voters)))
        {
            return Progress.TooFewVoters;
        }

        (Participants, Silent) = (Participants.Except(voters), Silent.Except(voters));
        return Advance(now);
    }

    /// <param name="blocking">The voters that caused the sweep to fail.</param>
    public void Cancel(VoteSet blocking)
    {
        foreach (var member in context.Members.Where(member => member != context.Self))
        {
            context.Links.Send(member, new SweepCancelled(context.Self, id, blocking));
        }
    }

    private Progress Advance(TimeSpan now)
    {
        if (!Silent.IsEmpty || Step.Seals)
        {
            return Silent.IsEmpty ? Progress.Sealed : Progress.Running;
        }

        var mayErase = SweepQuorums.KeysOf(context, Participants);
        _keys = [.. _keys.Where((key, index) => !_refusedIndexes.Contains(index) && mayErase(key.Key))];
        if (_keys.Sum(static key => (long)key.Bytes) < minBytes)
        {
            return Progress.TooFewKeys;
        }

        Place[] candidates = Step.Number > 0 ? [] : [.. _keys.Select(static key => key.Place)];
        Step = new SweepStep(context.Self, id, Step.Number + 1, [.. _refusedIndexes], candidates)
        {
            Retired = Retired,
            Deletes = Deletes,
        };
        _refusedIndexes.Clear();
        (Silent, StepBegan, _repeatAt) = (Participants, now, now);
        return Progress.Running;
    }
}
