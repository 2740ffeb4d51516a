using Paxi.Actors;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Chain;

/// <content>One timer repairs whatever was lost under way, and lets a replica that was left out follow.</content>
internal sealed partial class ChainActor
{
    /// <summary>Bytes of commands that are sent again at a time.</summary>
    private const long MaxSentAgain = 1 << 20;

    /// <summary>While nothing moves, what waits is sent again after 2, 4 and 8 ticks, and then each time after so many more.</summary>
    private const int LongestPause = 8;

    /// <summary>Slots that a replica may lack when it is to take part, unless it fetches more within a tick.</summary>
    private const long MostBehind = 1_024;

    /// <summary>An answer within so many ticks is the one to the next question.</summary>
    private const double NextAnswerTicks = 1.5;

    private long _decidedBefore;
    private int _silent;
    private TimeSpan _advancedAt;
    private long _resent;

    /// <summary>For a replica that was left out: what was decided when it asked, when, and what it had then.</summary>
    private (long Slot, TimeSpan At, long Had)? _target;
    private int _nextAsked;

    private void OnTick()
    {
        if (_place < 0)
        {
            Follow();
            return;
        }

        GatherAgain();
        Tell();
        SendAgain();
        AskTailAgain();
        Fill();
    }

    /// <summary>The tail tells all what is decided; the others tell the next one, which may lack what was decided before the epoch.</summary>
    private void Tell()
    {
        var progress = new Progress(_self, _log.Decided, _begins);
        if (IsTail)
        {
            _context.Links.Broadcast(progress);
        }
        else
        {
            _context.Links.Send(_chain[_place + 1], progress);
        }
    }

    private void SendAgain()
    {
        if (_log.Decided > _decidedBefore || _held == _log.Decided)
        {
            (_decidedBefore, _silent, _advancedAt) = (_log.Decided, 0, Now);
            return;
        }

        _silent = _context.Saturation.MayBeQueued(_advancedAt, Now) ? 0 : _silent + 1;
        if (IsTail || _silent < 2 || !(int.IsPow2(_silent) || _silent % LongestPause == 0))
        {
            return;
        }

        foreach (var entry in _log.Read(_log.Decided + 1, _held, MaxSentAgain))
        {
            _resent++;
            HandOn(entry);
        }
    }

    private void Follow() => _context.Links.Send(_chain[_nextAsked++ % _chain.Length], new DecidedQuery(_self, ++_round));

    /// <summary>
    /// A replica that was left out has caught up when it has all that was decided when it asked, and soon had it: once it takes part, every write waits until it has the rest.
    /// </summary>
    private void OnFollowed(long decided)
    {
        if (_isSynced)
        {
            return;
        }

        var has = Math.Min(_log.Durable, _log.Decided);
        if (_target is not { } target)
        {
            _target = (decided, Now, has);
        }
        else if (has >= target.Slot)
        {
            // A busy chain decides any number of slots in a tick. A replica that fetched its last backlog within one
            // tick needs at most two for a backlog of twice that size.
            var elapsed = Now - target.At;
            var isClose = decided - target.Slot <= MostBehind
                || (elapsed <= NextAnswerTicks * _options.RetransmitInterval
                    && decided - has <= 2 * (has - target.Had));
            if (isClose && elapsed <= _options.ElectionTimeout + (2 * _options.RetransmitInterval))
            {
                TellSynced();
            }
            else
            {
                _target = (decided, Now, has);
            }
        }
    }
}
