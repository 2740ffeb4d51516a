using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.Common;

/// <summary>
/// Chooses the members that a round asks. Once a second, a round is a probe that asks all members. The rounds in
/// between ask those that answered the probe first.
/// </summary>
/// <typeparam name="TRound">Identifies a round.</typeparam>
internal sealed class NearestQuorum<TRound>(Func<VoteSet, bool> isQuorum, ITimeProvider clock)
    where TRound : struct, IEquatable<TRound>
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private (TRound Round, TimeSpan SentAt)? _probe;
    private VoteSet _first;
    private VoteSet? _nearest;

    /// <summary>The members that a new round asks, or null for all of them.</summary>
    public VoteSet? For(TRound round)
    {
        if (clock.MonotonicClock - _probe?.SentAt < ProbeInterval)
        {
            return _nearest;
        }

        (_probe, _first) = ((round, clock.MonotonicClock), VoteSet.Empty);
        return null;
    }

    /// <param name="member">The sender's index, which is negative if it is not a member.</param>
    public void OnAnswer(TRound round, int member)
    {
        if (_probe is { } probe && probe.Round.Equals(round) && member >= 0 && !isQuorum(_first))
        {
            _first = _first.With(member);
            _nearest = isQuorum(_first) ? _first : _nearest;
        }
    }

    /// <summary>Makes rounds ask all members until the next probe, because a chosen member does not answer.</summary>
    public void Forget() => _nearest = null;
}
