using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Finds the votes whose outcome is never announced, as after the failure of their proposer, and asks the router to
/// have them decided.
/// </summary>
internal sealed class UndecidedVotes(
    ReplicaContext context, WPaxosOptions options, AcceptorTable table, IWithTimers role, ITimeProvider clock)
{
    /// <summary>The number of objects that one report may always have, however large their votes are.</summary>
    private const int MaxUnsettled = 64;

    /// <summary>With small votes, a report has more objects, until their phase 1 takes about this many bytes.</summary>
    private const int MaxUnsettledBytes = 512 << 10, BytesPerObject = 512;

    /// <summary>Has one entry for each object whose votes are <see cref="ObjectVotes.IsTracked"/>.</summary>
    private readonly Queue<TrackedObject> _tracked = new();
    private readonly Random _random = context.Random(WPaxosRoles.Acceptor);
    private bool _isTimerActive;

    public int Count => _tracked.Count;

    private TimeSpan Now => clock.MonotonicClock;

    /// <summary>Call this after each vote. Most are decided before the next check, and are never tracked.</summary>
    public void OnVote()
    {
        if (!_isTimerActive)
        {
            _isTimerActive = true;
            role.Timers.StartPeriodicTimer(CheckDue.Instance, CheckDue.Instance, options.ElectionTimeout);
        }
    }

    /// <summary>Gives each object with an undecided vote a deadline, unless it has one.</summary>
    public void TrackAll()
    {
        foreach (var key in table.Votes > table.DecidedVotes ? table.Voted : [])
        {
            ref var row = ref table.Row(key);
            if (row.Last > row.Decided && row.Votes is { IsTracked: false } votes)
            {
                votes.IsTracked = true;
                _tracked.Enqueue(new TrackedObject(key, row.Decided, row.Ballot, Now, NextDeadline()));
                OnVote();
            }
        }
    }

    /// <summary>The deadline is randomized, so that one replica takes the object over before the others try.</summary>
    private TimeSpan NextDeadline() =>
        Now + (4 * options.ElectionTimeout) + (4 * options.ElectionTimeout * _random.NextDouble());

    /// <summary>Call this for each <see cref="CheckDue"/>.</summary>
    public void ReportOverdue(IActorRef sender)
    {
        var unsettled = new List<(ObjectKey, Ballot)>();
        var overlooked = new List<(ObjectKey, Ballot)>();
        var voteBytes = (table.Bytes - table.DecidedBytes) / Math.Max(1, table.Votes - table.DecidedVotes);
        var max = Math.Max(MaxUnsettled, MaxUnsettledBytes / (BytesPerObject + voteBytes));
        for (var left = _tracked.Count;
            left > 0 && unsettled.Count + overlooked.Count < max
                && _tracked.TryPeek(out var tracked) && tracked.Until <= Now;
            left--)
        {
            _tracked.Dequeue();
            ref var row = ref table.Row(tracked.Object);
            if (row.Last > row.Decided)
            {
                var isUnchanged = row.Decided == tracked.Decided && row.Ballot == tracked.Ballot;
                var since = isUnchanged ? tracked.Since : Now;
                if (isUnchanged && !context.Saturation.MayBeQueued(since, Now))
                {
                    (IsOverlooked(in row, since) ? overlooked : unsettled).Add((tracked.Object, row.Ballot));
                }

                _tracked.Enqueue(new TrackedObject(tracked.Object, row.Decided, row.Ballot, since, NextDeadline()));
            }
            else if (row.Votes is { } votes)
            {
                votes.IsTracked = false;
                row.Votes = votes.Count == 0 ? null : votes;
            }
        }

        if (unsettled.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(unsettled), sender);
        }

        if (overlooked.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(overlooked) { AreOverlooked = true }, sender);
        }

        TrackAll();
        if (_tracked.Count == 0)
        {
            _isTimerActive = false;
            role.Timers.Cancel(CheckDue.Instance);
        }
    }

    /// <summary>
    /// A later owner that wins phase 1 without this acceptor does not know its vote, so only a steal gets that slot
    /// decided. Returns whether this has happened, and such votes use enough memory to justify the steal.
    /// </summary>
    private bool IsOverlooked(in AcceptorRow row, TimeSpan since) =>
        table.Bytes - table.DecidedBytes >= options.SnapshotEveryBytes && Now - since > 8 * options.ElectionTimeout
        && row.TryGetVote(row.Last, out var vote) && vote.Ballot < row.Ballot;

    internal sealed record CheckDue : INoSerializationVerificationNeeded, ICatchUpMessage
    {
        public static readonly CheckDue Instance = new();
    }

    /// <summary>If the object is still in this state at the deadline, its proposer has abandoned it.</summary>
    private readonly record struct TrackedObject(
        ObjectKey Object, long Decided, Ballot Ballot, TimeSpan Since, TimeSpan Until);
}
