using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Asks the peers for their recent slots after a gap, which is a period in which announcements of decisions may have
/// been lost (RepairMessages.cs). Each peer gets one request at a time, with a heartbeat, and none while its link is
/// saturated.
/// </summary>
internal sealed class GapRepair(ReplicaContext context, WPaxosOptions options, ComparisonSchedule comparisons)
{
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(4);

    private readonly Peer[] _peers =
        [.. context.Members.Where(id => id != context.Self).Select(id => new Peer(id, context.Quorums.IndexOf(id)))];

    /// <summary>The number of requests since the start.</summary>
    public long Requests { get; private set; }

    private TimeSpan Margin => options.AnnouncementTransit;

    /// <summary>Whether every reachable peer has listed what this replica may have missed before that time.</summary>
    public bool AreListedUpTo(TimeSpan time, Func<ReplicaId, bool> isReachable) =>
        Array.TrueForAll(_peers, peer => !peer.HasAnnounced || !isReachable(peer.Id) || peer.HasListedUpTo(time));

    public void Start(TimeSpan now) => Array.ForEach(_peers, peer => peer.CoveredUpTo = now);

    /// <summary>Replaces <see cref="Start"/> in the next epoch, which has the same quorums.</summary>
    public void Resume(ReplicaContext next)
    {
        context = next;
        foreach (var peer in _peers)
        {
            if (peer.Asked is { } asked)
            {
                Reopen(peer, asked, peer.Timeout);
            }
        }
    }

    public void OnChecked(AnnouncementsChecked result, TimeSpan now)
    {
        if (Find(result.Announced.From) is not { } owner)
        {
            return;
        }

        owner.HasAnnounced = true;
        if (result.IsNewStart)
        {
            AskOthers(owner, now);
        }
        else if (!result.IsIntact)
        {
            owner.Add(new Gap(VoteSet.Empty.With(owner.Member), owner.CoveredUpTo));
            owner.AreOthersAsked = false;
        }

        if (IsMessageRecent(owner, now))
        {
            owner.CoveredUpTo = now;
        }
    }

    /// <param name="isEqual">Whether the heartbeat shows that the tables are equal.</param>
    public void OnHeard(ReplicaId id, bool isEqual, TimeSpan now)
    {
        var peer = Find(id)!;
        peer.IsEqual = isEqual;
        if (IsMessageRecent(peer, now) && isEqual && peer.Open is { } gap && gap.Since < now)
        {
            // The heartbeat may be older than the gap, so the end of the gap remains.
            peer.Open = gap with { Since = now };
        }
    }

    public void OnTick(Func<ReplicaId, bool> isReachable, TimeSpan now)
    {
        foreach (var owner in _peers.Where(peer => !isReachable(peer.Id)))
        {
            AskOthers(owner, now);
            owner.CoveredUpTo = now;
        }

        foreach (var peer in _peers)
        {
            if (peer.Asked is { } asked && context.Saturation.TimeoutStart(asked.At, peer.Id) + asked.Timeout < now)
            {
                Reopen(peer, asked, 2 * asked.Timeout);
            }

            if (peer is { Open: { } gap, Asked: null, HasAnnounced: true, IsEqual: false } && isReachable(peer.Id)
                && !context.Saturation.MayBeQueued(gap.Since, now, peer.Id))
            {
                Ask(peer, gap, now);
            }
        }
    }

    public void OnAnswer(RecentSlots answer, TimeSpan now)
    {
        if (Find(answer.From) is not { } peer)
        {
            return;
        }

        if (answer.Places.Where(static place => place.Slot <= Validation.MaxSlot).ToList() is [_, ..] places)
        {
            context.Role(WPaxosRoles.Learner).Tell(new Missing(peer.Id, places, IsWaitedFor: true), ActorRefs.NoSender);
        }

        if (peer.Asked is not { } asked || asked.Number != answer.Number)
        {
            return;
        }

        (peer.Asked, peer.Timeout) = (null, 2 * (now - asked.At));
        if (!answer.IsComplete)
        {
            comparisons.Want(peer.Id);
        }
        else if (now - asked.At > asked.Timeout)
        {
            Reopen(peer, asked, peer.Timeout);
        }
    }

    /// <summary>
    /// Records a message of the peer. It may have been sent long ago if the link is saturated, or if it belongs to the
    /// backlog that arrives after a silence, such as a pause of this process.
    /// </summary>
    private bool IsMessageRecent(Peer peer, TimeSpan now)
    {
        if (peer.HeardAt is { } last && now - context.Saturation.TimeoutStart(last, peer.Id) > options.ElectionTimeout)
        {
            peer.BacklogUntil = now + Margin;
        }

        peer.HeardAt = now;
        return now >= peer.BacklogUntil && !context.Saturation.MayBeQueued(peer.CoveredUpTo, now, peer.Id);
    }

    private static void Reopen(Peer peer, Request asked, TimeSpan timeout)
    {
        (peer.Asked, peer.Timeout) = (null, timeout);
        peer.Add(asked.Gap);
    }

    /// <summary>
    /// An unreachable or restarted owner cannot list its slots, but other peers may have executed them.
    /// </summary>
    private void AskOthers(Peer owner, TimeSpan now)
    {
        var since = owner.AreOthersAsked
            ? owner.CoveredUpTo
            : new[] { owner.CoveredUpTo, owner.Open?.Since ?? now, owner.Asked?.Gap.Since ?? now }.Min();
        owner.AreOthersAsked = true;
        foreach (var peer in _peers)
        {
            peer.Add(new Gap(VoteSet.Empty.With(owner.Member), since));
        }
    }

    private void Ask(Peer peer, Gap gap, TimeSpan now)
    {
        // The peer counts back from the request's arrival. Adding the timeout allows for the time in transit, because
        // the request is repeated if its answer takes longer.
        var timeout = TimeSpan.FromTicks(
            Math.Max(options.RetransmitInterval.Ticks, Math.Min(peer.Timeout.Ticks, MaxTimeout.Ticks)));
        var age = (int)Math.Min((now - gap.Since + Margin + timeout).TotalMilliseconds, int.MaxValue);
        (peer.Open, peer.Asked) = (null, new Request(++Requests, gap, now, timeout));
        context.Links.Send(peer.Id, new RecentRequest(context.Self, Requests, gap.Owners, age));
        comparisons.OnGap(peer.Id);
    }

    private Peer? Find(ReplicaId id) => Array.Find(_peers, peer => peer.Id == id);

    /// <summary>Announcements of these owners may be missing from that time on.</summary>
    private readonly record struct Gap(VoteSet Owners, TimeSpan Since);

    private sealed record Request(long Number, Gap Gap, TimeSpan At, TimeSpan Timeout);

    private sealed class Peer(ReplicaId id, int member)
    {
        public ReplicaId Id => id;

        public int Member => member;

        /// <summary>Up to this time, the peer's announcements have arrived or belong to a recorded gap.</summary>
        public TimeSpan CoveredUpTo { get; set; }

        /// <summary>Null until the peer's first message.</summary>
        public TimeSpan? HeardAt { get; set; }

        public TimeSpan BacklogUntil { get; set; }

        /// <summary>Whether the other peers are asked for the gaps that this one has left unanswered.</summary>
        public bool AreOthersAsked { get; set; }

        /// <summary>The first announcement opens a gap, so a request before it would be repeated.</summary>
        public bool HasAnnounced { get; set; }

        public bool IsEqual { get; set; }

        /// <summary>The gap for which this peer has not been asked yet.</summary>
        public Gap? Open { get; set; }

        public Request? Asked { get; set; }

        public TimeSpan Timeout { get; set; }

        public bool HasListedUpTo(TimeSpan time)
        {
            // Only an announcement that follows the backlog shows whether there is a gap.
            if (CoveredUpTo < time || CoveredUpTo < BacklogUntil)
            {
                return false;
            }

            return IsEqual || !(Open?.Since < time || Asked?.Gap.Since < time);
        }

        public void Add(Gap gap) => Open = Open is { } open
            ? new Gap(open.Owners.Union(gap.Owners), open.Since < gap.Since ? open.Since : gap.Since)
            : gap;
    }
}
