using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Chain;

/// <summary>
/// Decides when a server outside the chain has caught up enough to join it. The server polls the chain for the last
/// decided slot, and its learner fetches the log. It must be close behind before it extends the chain, because every
/// update then waits for it.
/// </summary>
/// <param name="lastRound">Polls are numbered from the next number on.</param>
internal sealed class Rejoin(
    ReplicaContext context, ChainOptions options, ImmutableArray<ReplicaId> chain, long lastRound)
{
    /// <summary>The slots that a server may lack when it joins, unless it fetches more within a tick.</summary>
    private const long MaxLag = 1_024;

    /// <summary>An answer within this many ticks belongs to the next poll.</summary>
    private const double NextAnswerTicks = 1.5;

    private long _lastRound = lastRound;
    private int _polls;

    /// <summary>Null until the first answer.</summary>
    private Target? _target;

    /// <summary>Asks the servers in turn.</summary>
    public void Poll() =>
        context.Links.Send(chain[_polls++ % chain.Length], new DecidedQuery(context.Self, ++_lastRound));

    /// <summary>Compares the progress with the target, and sets the next target if that was reached too late.</summary>
    /// <param name="decided">The chain's last decided slot.</param>
    /// <param name="held">The last slot that is decided and durable here.</param>
    /// <returns>Whether this server has caught up.</returns>
    public bool OnAnswer(long decided, long held, TimeSpan now)
    {
        if (_target is { } target)
        {
            if (held < target.Slot)
            {
                return false;
            }

            // A busy chain decides any number of slots in a tick. A replica that fetched its last backlog within one
            // tick needs at most two for a backlog of twice that size.
            var elapsed = now - target.SetAt;
            var isClose = decided - target.Slot <= MaxLag
                || (elapsed <= NextAnswerTicks * options.RetransmitInterval
                    && decided - held <= 2 * (held - target.HeldThen));
            if (isClose && elapsed <= options.ElectionTimeout + (2 * options.RetransmitInterval))
            {
                return true;
            }
        }

        _target = new Target(decided, now, held);
        return false;
    }

    /// <summary>The slot that the chain had decided at some time, and the slot that this server held then.</summary>
    private readonly record struct Target(long Slot, TimeSpan SetAt, long HeldThen);
}
