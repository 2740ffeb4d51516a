using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The read leases that an acceptor has granted to owners (rules 1 and 3 in LeaseMessages.cs). For each holder, it
/// keeps a stream of losses, which are the objects that were stolen from that holder. Nothing is stored on disk.
/// </summary>
/// <param name="startedAt">When the acceptor started. It may have granted any lease just before.</param>
internal sealed class GrantedLeases(ReplicaContext context, TimeSpan duration, TimeSpan startedAt)
{
    /// <summary>
    /// The limit for the unacknowledged losses of one holder. Beyond it the stream ends, and the holder has each of its
    /// objects confirmed again.
    /// </summary>
    public const int MaxLossBytes = 64 << 10;

    private readonly Grant?[] _grants = new Grant?[context.Members.Length];
    private ulong _lastStream = (ulong)context.Random("lease streams").NextInt64();

    /// <summary>Returns the leases of an acceptor that starts now; null if the cluster has no leases.</summary>
    /// <param name="retained">The leases of the last epoch, which remain valid if the quorums are the same.</param>
    public static GrantedLeases? Open(
        ReplicaContext context, WPaxosOptions options, GrantedLeases? retained, TimeSpan now)
    {
        if (retained is not null && RetainedTables.QuorumsRemain(context))
        {
            return retained;
        }

        return options.HasLeasesIn(context) ? new GrantedLeases(context, options.LeaseDuration, now) : null;
    }

    public LeaseHolders HoldersAt(TimeSpan now)
    {
        if (now < startedAt + duration)
        {
            return LeaseHolders.Everybody;
        }

        var holders = VoteSet.Empty;
        for (var member = 0; member < _grants.Length; member++)
        {
            holders = now < _grants[member]?.Until ? holders.With(member) : holders;
        }

        return new LeaseHolders(holders);
    }

    /// <summary>Extends the lease of the sender, which must be a member, and reports its losses.</summary>
    public Renewed Renew(Renew renew, TimeSpan now)
    {
        var grant = _grants[context.Quorums.IndexOf(renew.From)] ??= new Grant();
        if (now + duration < grant.Until)
        {
            throw new InvariantException("a renewal never shortens a lease",
                $"that of {renew.From} would end at {now + duration} instead of {grant.Until}");
        }

        if (grant.Start != renew.Start)
        {
            (grant.Start, grant.OtherStartsUntil) = (renew.Start, grant.Until);
        }

        grant.Until = now + duration;
        var losses = grant.Losses ??= new LossFeed(++_lastStream);
        if (renew.Stream == losses.Stream)
        {
            losses.Acknowledge(renew.Cursor);
        }

        return new Renewed(context.Self, renew.Start, renew.SentAt, losses.Stream, losses.Total, losses.ToArray());
    }

    public void Release(ReleaseLease release)
    {
        if (GrantOf(release.From) is { } grant && grant.Start == release.Start)
        {
            grant.Until = grant.OtherStartsUntil;
        }
    }

    /// <summary>Makes these holders have each of their objects confirmed again.</summary>
    /// <returns>The time at which their current leases expire.</returns>
    public TimeSpan EndStreams(VoteSet holders)
    {
        var end = holders.IsEmpty ? TimeSpan.Zero : startedAt + duration;
        foreach (var grant in _grants.Where((_, member) => holders.Contains(member)).OfType<Grant>())
        {
            (grant.Losses, end) = (null, grant.Until > end ? grant.Until : end);
        }

        return end;
    }

    /// <summary>The unacknowledged losses of that stream; null if it has ended.</summary>
    public Place[]? LossesOf(ReplicaId holder, ulong stream) =>
        GrantOf(holder)?.Losses is { } losses && losses.Stream == stream ? losses.ToArray() : null;

    /// <summary>Call this whenever the ballot of an object rises.</summary>
    public void OnRaised(ObjectKey key, Ballot from, Ballot to)
    {
        if (to <= from)
        {
            throw new InvariantException(
                "a holder loses an object only to a higher ballot", $"{key} would pass from {from} to {to}");
        }

        if (!from.IsZero && from.Owner != to.Owner && GrantOf(from.Owner) is { Losses: { } losses } grant
            && !losses.TryAdd(new Place(key, to, 0)))
        {
            grant.Losses = null;
        }
    }

    private Grant? GrantOf(ReplicaId holder) =>
        context.Quorums.IndexOf(holder) is >= 0 and var member ? _grants[member] : null;

    private sealed class Grant
    {
        /// <summary>The holder's incarnation ID in the renewal that arrived last.</summary>
        public ulong Start { get; set; }

        public TimeSpan Until { get; set; }

        /// <summary>When the leases of other incarnations expire. A delayed release must not end those.</summary>
        public TimeSpan OtherStartsUntil { get; set; }

        /// <summary>Null from an overflow until the next renewal.</summary>
        public LossFeed? Losses { get; set; }
    }

    private sealed class LossFeed(ulong stream)
    {
        private readonly Queue<Place> _unacknowledged = new();
        private int _bytes;

        public ulong Stream => stream;

        public long Total { get; private set; }

        public Place[] ToArray() => [.. _unacknowledged];

        public bool TryAdd(Place loss)
        {
            if (_bytes + WPaxosWire.SizeOf(loss) > MaxLossBytes)
            {
                return false;
            }

            _unacknowledged.Enqueue(loss);
            _bytes += WPaxosWire.SizeOf(loss);
            Total++;
            return true;
        }

        public void Acknowledge(long cursor)
        {
            while (Total - _unacknowledged.Count < cursor && _unacknowledged.TryDequeue(out var loss))
            {
                _bytes -= WPaxosWire.SizeOf(loss);
            }
        }
    }
}
