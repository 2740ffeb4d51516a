using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.Common;

/// <summary>
/// Finds the quorum that answers fastest, so that a round of requests need not ask all members. Once a second, a round
/// is a probe that asks all of them. The rounds in between ask those that answered the probe first.
/// </summary>
/// <typeparam name="TRound">Identifies a round.</typeparam>
internal sealed class NearestQuorum<TRound>(Func<VoteSet, bool> isQuorum, ITimeProvider clock)
    where TRound : struct, IEquatable<TRound>
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private (TRound Round, TimeSpan SentAt)? _probe;
    private VoteSet _firstToAnswer;
    private VoteSet? _nearest;

    /// <summary>The members that a new round asks, or null for all of them.</summary>
    public VoteSet? For(TRound round)
    {
        if (clock.MonotonicClock - _probe?.SentAt < ProbeInterval)
        {
            return _nearest;
        }

        (_probe, _firstToAnswer) = ((round, clock.MonotonicClock), VoteSet.Empty);
        return null;
    }

    /// <param name="member">The sender's index, which is negative if it is not a member.</param>
    public void OnAnswer(TRound round, int member)
    {
        if (_probe is { } probe && probe.Round.Equals(round) && member >= 0 && !isQuorum(_firstToAnswer))
        {
            _firstToAnswer = _firstToAnswer.With(member);
            _nearest = isQuorum(_firstToAnswer) ? _firstToAnswer : _nearest;
        }
    }

    /// <summary>Makes rounds ask all members until the next probe, because a chosen member does not answer.</summary>
    public void Forget() => _nearest = null;
}
