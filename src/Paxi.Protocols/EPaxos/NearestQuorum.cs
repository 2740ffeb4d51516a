using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>Whom a thrifty coordinator asks: once a second everybody, and in between those that answered first then.</summary>
/// <param name="size">Of a fast quorum.</param>
internal sealed class NearestQuorum(ReplicaContext context, int size, ITimeProvider clock)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private (Instance Instance, TimeSpan SentAt)? _probe;
    private VoteSet _first;
    private VoteSet? _nearest;

    /// <summary>Null for everybody.</summary>
    public VoteSet? For(Instance instance)
    {
        if (clock.MonotonicClock - _probe?.SentAt < ProbeInterval)
        {
            return _nearest;
        }

        (_probe, _first) = ((instance, clock.MonotonicClock), VoteSet.Empty.With(context.Quorums.IndexOf(context.Self)));
        return null;
    }

    public void On(PreAccepted answer)
    {
        if (answer.Instance == _probe?.Instance && _first.Count < size && context.Quorums.IndexOf(answer.From) is >= 0 and var member)
        {
            _first = _first.With(member);
            _nearest = _first.Count == size ? _first : _nearest;
        }
    }

    /// <summary>One of them is silent.</summary>
    public void Forget() => _nearest = null;
}
