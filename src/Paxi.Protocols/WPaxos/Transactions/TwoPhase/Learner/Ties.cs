using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the objects that two-phase commits have locked. The lock, called a tie, is a prepare record (a hold) or a
/// commit record in the object's last slot, and is stored and copied with the object's state. If it lasts too long, its
/// coordinator may have failed, so the router is asked to settle (complete or abandon) the transaction.
/// </summary>
internal sealed class Ties(
    ReplicaContext context, WPaxosOptions options, LearnerTable table, IWithTimers role, ITimeProvider clock)
{
    /// <summary>The limit for the objects in one report to the router.</summary>
    private const int MaxUnsettled = 64;

    private readonly SortedDictionary<ObjectKey, Tie> _ties = [];
    private readonly Random _random = context.Random(WPaxosRoles.Learner);

    public int Count => _ties.Count;

    public IEnumerable<ObjectKey> Objects => _ties.Keys;

    public HashSet<ObjectKey> Held() => [.. Objects.Where(key => Of(key)!.Kind == ShareKind.Hold)];

    public Share? Of(ObjectKey key) => _ties.GetValueOrDefault(key)?.Share;

    /// <param name="share">Null if the object is not tied.</param>
    public void Set(ObjectKey key, Share? share)
    {
        if (share is null)
        {
            _ties.Remove(key);
            return;
        }

        _ties[key] = new Tie(share) { Deadline = NextDeadline() };
        if (!role.Timers.IsTimerActive(CheckDue.Instance))
        {
            role.Timers.StartPeriodicTimer(CheckDue.Instance, CheckDue.Instance, options.ElectionTimeout);
        }
    }

    /// <summary>Takes over the ties of the previous epoch's learner, with new deadlines.</summary>
    public void Resume(Ties previous)
    {
        // A replica that lags may have had a tie in a key that is now erased.
        foreach (var key in previous.Objects.Where(key => table.Executed(key) > 0))
        {
            Set(key, previous.Of(key));
        }
    }

    public void CheckDeadlines()
    {
        var unsettled = new List<(ObjectKey, Ballot)>();
        foreach (var (key, tie) in _ties)
        {
            if (tie.Deadline <= clock.MonotonicClock && unsettled.Count < MaxUnsettled)
            {
                tie.Deadline = NextDeadline();
                unsettled.Add((key, table.Find(key).Ballot));
            }
        }

        if (unsettled.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(unsettled));
        }

        if (_ties.Count == 0)
        {
            role.Timers.Cancel(CheckDue.Instance);
        }
    }

    public void OnQuery(TieQuery query, IActorRef router)
    {
        var last = table.Find(query.Object);
        router.Tell(new TieKnown(query.Object, last.Slot, Of(query.Object), last.Ballot));
    }

    /// <summary>
    /// The deadline is randomized, so that one replica settles the transaction before the others try.
    /// </summary>
    private TimeSpan NextDeadline() =>
        clock.MonotonicClock + (4 * options.ElectionTimeout * (1 + _random.NextDouble()));

    /// <summary>The timer message for <see cref="CheckDeadlines"/>.</summary>
    public sealed record CheckDue : INoSerializationVerificationNeeded, ITransactionMessage, ILearnerTimer
    {
        public static readonly CheckDue Instance = new();
    }

    private sealed class Tie(Share share)
    {
        public Share Share => share;

        public TimeSpan Deadline { get; set; }
    }
}
