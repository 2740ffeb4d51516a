using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Rounds;

/// <summary>
/// The questions that a role has put to the members of its epoch and that are open still. It tells answers of this start of the role from older ones, counts each member once, asks the silent again, and gives a
/// question up after a bounded time. When a question has enough answers is for the role to say.
/// </summary>
/// <param name="context">Of the role.</param>
/// <param name="role">The actor that owns the table; it hands <see cref="RoundsDue"/> to <see cref="Repeat"/>.</param>
/// <param name="name">The role's; seeds the numbers.</param>
/// <param name="interval">A member that is silent is asked again after half of this to all of it, and later where answers take longer.</param>
/// <param name="patience">A question that is open for so long is given up, once all were asked; at least the interval.</param>
public sealed class RoundTable(
    ReplicaContext context, IWithTimers role, string name, TimeSpan interval, TimeSpan patience)
{
    /// <summary>However long a question was open, a lost message is made up for after two intervals.</summary>
    private const int MostUsualAge = 2;

    private readonly OpenRounds<Round> _open = new(context);
    private readonly int _mostAge = (int)Math.Max(2, 2 * patience.Ticks / interval.Ticks);

    /// <summary>Answers to questions from before a crash must not be taken for answers to new ones.</summary>
    private long _last = context.Random($"rounds of {name}").NextInt64(1L << 48);

    /// <summary>The age at which the last round ended: where answers take long, the silent are not asked again before that.</summary>
    private int _usualAge;
    private TimeSpan _lastReport = context.Saturation.LastReport;

    /// <summary>How many questions are open.</summary>
    public int Count => _open.Count;

    /// <summary>A number for the next question.</summary>
    public long Next() => ++_last;

    /// <summary>Asks all members that have not answered, this replica among them, or those of <see cref="Round.First"/>.</summary>
    public void Begin(Round round)
    {
        ArgumentNullException.ThrowIfNull(round);
        if (!role.Timers.IsTimerActive(RoundsDue.Instance))
        {
            role.Timers.StartPeriodicTimer(RoundsDue.Instance, RoundsDue.Instance, interval / 2);
        }

        _open.Add(round);
        _open.Ask(round, round.First);
    }

    /// <summary>Counts a member's answer.</summary>
    /// <param name="number">Of the round, as the answer says.</param>
    /// <param name="from">Who answers.</param>
    /// <param name="round">The round that it belongs to.</param>
    /// <returns>False when the answer is no member's, the member's second one, of another kind, or for a round that is over.</returns>
    public bool TryTake<T>(long number, ReplicaId from, [NotNullWhen(true)] out T? round)
        where T : Round =>
        _open.TryCount(number, from, out round, out var isFirst) && isFirst;

    /// <summary>It has enough answers, or needs none any more.</summary>
    public void End(Round round)
    {
        ArgumentNullException.ThrowIfNull(round);
        if (_open.End(round))
        {
            _usualAge = Math.Min(round.Age, MostUsualAge);
        }
    }

    /// <summary>Asks the silent again.</summary>
    /// <returns>The questions that were open for too long, in the order in which they began; they are over.</returns>
    public IReadOnlyList<Round> Repeat()
    {
        // Not before all were asked: the next question would go to the same few, who may be dead.
        var givenUp = _open.GiveUp(
            round => round.Age - round.Postponed >= _mostAge && (round.First is null || round.AskedAt > 0));
        var saturated = TakeSaturated();
        foreach (var round in _open.All)
        {
            var queued = round.Postponed * interval / 2 < LinkSaturation.MaxPostponement
                ? saturated.Intersect(round.AskedAt == 0 ? round.First ?? saturated : saturated).Except(round.Answered)
                : VoteSet.Empty;
            round.Postponed += queued.IsEmpty ? 0 : 1;
            if (++round.Age - round.AskedAt >= 2 + _usualAge)
            {
                round.AskedAt = round.Age;
                _open.Ask(round, VoteSet.All(context.Members.Length).Except(queued));
            }
        }

        if (_open.Count == 0)
        {
            role.Timers.Cancel(RoundsDue.Instance);
        }

        return givenUp;
    }

    /// <summary>The members whose link was saturated since the last call.</summary>
    private VoteSet TakeSaturated()
    {
        var saturated = VoteSet.Empty;
        for (var member = 0; member < context.Members.Length; member++)
        {
            if (context.Saturation.TimeoutStart(_lastReport, context.Members[member]) > _lastReport)
            {
                saturated = saturated.With(member);
            }
        }

        _lastReport = context.Saturation.LastReport;
        return saturated;
    }
}

/// <summary>To the role itself: it is time for <see cref="RoundTable.Repeat"/>.</summary>
public sealed record RoundsDue : INoSerializationVerificationNeeded
{
    public static readonly RoundsDue Instance = new();
}
