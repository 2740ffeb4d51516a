using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

/// <summary>A timer of <see cref="StampExchange"/>.</summary>
internal interface IStampTimer : INoSerializationVerificationNeeded;

/// <summary>
/// Checks the stamps of incoming envelopes, and sends stamps when no message would carry them in time. An
/// <see cref="EnvelopeStamp"/> is a header that describes the sender's journal and logs. <see cref="DivergenceGuard"/>
/// uses stamps to detect an old copy of a disk or a diverged log, and <see cref="PeerContacts"/> uses them as
/// keepalives.
/// </summary>
internal sealed class StampExchange(
    LocalReplica local, PeerLinks peers, LinkCounters counters, EnvelopeSender outgoing, ITimerScheduler timers,
    ILoggingAdapter log)
{
    /// <summary>
    /// Returns false if the sender's journal or log may have another history, or if its message tags conflict with this
    /// replica's. It also answers a sender that needs a stamp.
    /// </summary>
    public bool Accepts(Envelope envelope, PeerLink link)
    {
        var now = local.Now;
        if (local.Guard is null || envelope.Stamp.IsEmpty)
        {
            var passes = link.TagConflict is null && local.Guard?.Accepts(link.Peer, now) != false;
            if (passes && RecordContact(envelope, stamp: null, now))
            {
                outgoing.Send(link, now, local.Guard?.StampFor(link.Peer, now, isUrgent: true, asks: true));
            }

            return passes;
        }

        if (EnvelopeStamp.TryRead(envelope.Stamp) is not { } stamp)
        {
            counters.Refused++;
            return false;
        }

        RecordTags(stamp, link);
        if (link.TagConflict is not null)
        {
            counters.Refused++;
            return false;
        }

        if (local.Guard.IsMoving)
        {
            FollowVoters(envelope, local.Guard);
        }

        var hasNewerEpoch = envelope.Epoch > local.Stored?.Number && envelope.Epoch >= local.VotersEpoch;
        var (accepts, needsAnswer) = local.Guard.Check(link.Peer, stamp, now, hasNewerEpoch);
        if ((accepts && RecordContact(envelope, stamp, now)) || needsAnswer)
        {
            if (stamp.IsOfMove && local.Stored is { } stored)
            {
                outgoing.Queue(link.Peer, new EpochNotice(local.Self, stored));
            }

            outgoing.Send(link, now, local.Guard.StampFor(link.Peer, now, isUrgent: true));
        }

        ScheduleRequests();
        return accepts;
    }

    public void Receive(IStampTimer timer)
    {
        switch (timer)
        {
            case KeepalivesDue:
                SendKeepalives(toAll: false);
                break;
            case StampsDue:
                RequestStamps();
                break;
        }
    }

    /// <summary>Schedules <see cref="RequestStamps"/> if the guard needs to hear from the voters.</summary>
    public void ScheduleRequests()
    {
        if (local.Guard is { NeedsStamps: true } && !timers.IsTimerActive(StampsDue.Instance))
        {
            timers.StartSingleTimer(StampsDue.Instance, StampsDue.Instance, DivergenceGuard.Interval);
        }
    }

    public void StartKeepalives()
    {
        if (local.Contacts is not null)
        {
            local.Contacts.Saturation = local.Saturation;
            timers.StartPeriodicTimer(KeepalivesDue.Instance, KeepalivesDue.Instance, PeerContacts.CheckInterval);
            SendKeepalives(toAll: true);
        }
    }

    private void RequestStamps()
    {
        var now = local.Now;
        foreach (var peer in local.Guard!.ToAsk.Where(peers.Contains).ToList())
        {
            outgoing.Send(peers[peer], now, local.Guard.StampFor(peer, now, isUrgent: true, asks: true));
        }

        ScheduleRequests();
    }

    private void SendKeepalives(bool toAll)
    {
        if (!local.HasRoles || local.Contacts is null || local.Guard is null)
        {
            return;
        }

        var now = local.Now;
        local.Contacts.Publish(local.Self, local.Voters, now);
        foreach (var voter in local.Voters)
        {
            if (peers.TryGet(voter, out var link) && (toAll || local.Contacts.NeedsKeepalive(voter, now)))
            {
                // A keepalive that requests no answer uses the regular stamp, which is due unless one was just sent. An
                // urgent stamp is much longer.
                var asks = toAll || !local.Voters.Contains(local.Self) || local.Contacts.NeedsAnswer(voter, now);
                if (local.Guard.StampFor(voter, now, isUrgent: asks, asks) is { } stamp)
                {
                    outgoing.Send(link, now, stamp);
                }
            }
        }
    }

    /// <summary>A moving replica runs no epochs actor, but must wait for exactly the current voters.</summary>
    private void FollowVoters(Envelope envelope, DivergenceGuard guard)
    {
        var epoch = envelope.Messages.OfType<EpochNotice>().LastOrDefault()?.Epoch;
        if (epoch is { Identity: { } cluster } && local.TryFollow(epoch))
        {
            peers.Add(epoch.Members.AsSpan());
            guard.SetEpoch(cluster.Id, epoch.Members, cluster.JournalOf);
        }
    }

    /// <returns>True if the sender needs a stamp at once.</returns>
    private bool RecordContact(Envelope envelope, EnvelopeStamp? stamp, TimeSpan now) =>
        local.Epoch > 0 && envelope.Epoch == local.Epoch
        && local.Contacts?.OnAccepted(envelope.From, stamp, now) == true;

    /// <summary>
    /// Records whether a tag means another message type at the peer, whose messages would then be misread. The guard
    /// never sees the envelopes of such a peer. It stamps every envelope to a peer that it does not hear, so the peer
    /// finds the conflict too.
    /// </summary>
    private void RecordTags(EnvelopeStamp stamp, PeerLink link)
    {
        var conflict = local.Registry.FindConflict(stamp.Tags);
        if (conflict is not null && link.TagConflict is null)
        {
            log.Error(
                "Ignoring replica {0}, whose message tags conflict with this replica's: {1}. Keep the name and the "
                + "[MessageTag] of each existing message, or restart all replicas with the same build.",
                link.Peer, conflict);
        }

        link.TagConflict = conflict;
    }

    private sealed record StampsDue : IStampTimer
    {
        public static readonly StampsDue Instance = new();
    }

    private sealed record KeepalivesDue : IStampTimer
    {
        public static readonly KeepalivesDue Instance = new();
    }
}
