using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Measures the distances of the zones for a replica that runs no rounds of its own. A probe is a <see cref="Confirm"/>
/// without reads.
/// </summary>
internal sealed class DistanceProbe(RouterContext router)
{
    private (long Round, TimeSpan SentAt)? _last;

    /// <summary>The members that have ever answered a probe.</summary>
    public VoteSet Answering { get; private set; }

    public void SendIfDue()
    {
        if (!(router.Now - _last?.SentAt < KeyVoters.ProbeInterval))
        {
            var confirm = new Confirm(router.Self, router.Start, router.NextRound(), [new Place(default, default, 1)]);
            _last = (confirm.Round, router.Now);
            router.Send(router.Neighbours.All, confirm);
        }
    }

    /// <param name="confirmed">A member's answer to any round.</param>
    public void OnConfirmed(Confirmed confirmed)
    {
        if (_last is var (round, sentAt) && confirmed.Round == round)
        {
            router.Neighbours.Measure(confirmed.From, router.Now - sentAt);
            Answering = Answering.With(router.Quorums.IndexOf(confirmed.From));
        }
    }
}
