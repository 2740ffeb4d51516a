using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Rounds;

/// <summary>
/// Runs request-response rounds with the members of the epoch. It numbers the rounds, counts each member once,
/// retransmits, and ends rounds that time out. The role decides when a round has enough responses.
/// </summary>
/// <param name="role">The owning actor. It must call <see cref="Repeat"/> on <see cref="RoundsDue"/>.</param>
/// <param name="name">The role's name, which selects the random stream for the round numbers.</param>
/// <param name="interval">
/// The retransmit interval. A request is repeated after half to all of it, or later if responses are slow.
/// </param>
/// <param name="timeout">
/// The timeout of a round, at least one interval. It applies only after all members were asked.
/// </param>
public sealed class RoundTable(
    ReplicaContext context, IWithTimers role, string name, TimeSpan interval, TimeSpan timeout)
{
    /// <summary>Limits the back-off, so that a lost message is repeated within two intervals.</summary>
    private const int MaxBackOffTicks = 2;

    private readonly OpenRounds<Round> _open = new(context);

    /// <summary>A tick is one call of <see cref="Repeat"/>, which happens every half interval.</summary>
    private readonly int _timeoutTicks = (int)Math.Max(2, 2 * timeout.Ticks / interval.Ticks);

    /// <summary>
    /// The last round number. A response from before a restart must not count for a new round. The numbers are not
    /// stored, so they start at a random 48-bit value, which makes a collision very unlikely.
    /// </summary>
    private long _lastNumber = context.Random($"rounds of {name}").NextInt64(1L << 48);

    /// <summary>The age at which the last round ended. Retransmissions wait this much longer.</summary>
    private int _backOffTicks;
    private TimeSpan _lastReport = context.Saturation.LastReport;

    /// <summary>The number of open rounds.</summary>
    public int Count => _open.Count;

    /// <summary>Returns a new round number.</summary>
    public long Next() => ++_lastNumber;

    /// <summary>
    /// Opens a round, and sends its request to <see cref="Round.First"/> or to all members, including this replica.
    /// Members in <see cref="Round.Answered"/> are skipped.
    /// </summary>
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
    /// <param name="number">The round number in the response.</param>
    /// <param name="from">The sender.</param>
    /// <param name="round">The round that it belongs to.</param>
    /// <returns>False for a duplicate, a non-member, or if no round of this number and type is open.</returns>
    public bool TryTake<T>(long number, ReplicaId from, [NotNullWhen(true)] out T? round)
        where T : Round =>
        _open.TryCount(number, from, out round, out var isFirst) && isFirst;

    /// <summary>Closes a round that needs no more responses.</summary>
    public void End(Round round)
    {
        ArgumentNullException.ThrowIfNull(round);
        if (_open.End(round))
        {
            _backOffTicks = Math.Min(round.Age, MaxBackOffTicks);
        }
    }

    /// <summary>Retransmits to the members that have not responded, and closes rounds that have timed out.</summary>
    /// <returns>The closed rounds, ordered by number.</returns>
    public IReadOnlyList<Round> Repeat()
    {
        // A round times out only after all members were asked. Otherwise each new round could go to the same failed
        // members.
        var timedOut = _open.GiveUp(
            round => round.Age - round.Postponed >= _timeoutTicks && (round.First is null || round.AskedAt > 0));
        var saturated = TakeSaturated();
        foreach (var round in _open.All)
        {
            var queued = StillQueued(round, saturated);
            round.Postponed += queued.IsEmpty ? 0 : 1;
            if (++round.Age - round.AskedAt >= 2 + _backOffTicks)
            {
                round.AskedAt = round.Age;
                _open.Ask(round, VoteSet.All(context.Members.Length).Except(queued));
            }
        }

        if (_open.Count == 0)
        {
            role.Timers.Cancel(RoundsDue.Instance);
        }

        return timedOut;
    }

    /// <summary>The members for which the round's request may still be waiting in a saturated link.</summary>
    private VoteSet StillQueued(Round round, VoteSet saturated)
    {
        // A link that stays saturated must not keep a round open forever.
        if (round.Postponed * interval / 2 >= LinkSaturation.MaxPostponement)
        {
            return VoteSet.Empty;
        }

        // The first request may have gone to only some of the members.
        var asked = round is { AskedAt: 0, First: { } first } ? saturated.Intersect(first) : saturated;
        return asked.Except(round.Answered);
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

/// <summary>The timer message on which a role calls <see cref="RoundTable.Repeat"/>.</summary>
public sealed record RoundsDue : INoSerializationVerificationNeeded
{
    public static readonly RoundsDue Instance = new();
}
