using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

// How a replica proves that it exchanges messages with a peer. No protocol uses the result.
//
// A replica hears a peer if it has accepted an envelope of that peer, in the same epoch, within the timeout. Settings
// are compared only within an epoch, so other envelopes prove nothing. Each stamp (EnvelopeStamp.cs) says whether its
// sender hears the receiver, which proves the other direction. Busy links carry stamps anyway. On a quiet link, such as
// the one between two followers, each side sends an empty envelope with a stamp once a second: a keepalive.

/// <summary>The state of the link with a peer.</summary>
internal enum ContactState
{
    /// <summary>The peer has not had the time to answer the first keepalive.</summary>
    Awaited,

    /// <summary>Nothing was accepted from the peer recently.</summary>
    Silent,

    /// <summary>The peer's envelopes arrive, but are ignored because it has different settings.</summary>
    Mismatched,

    /// <summary>This replica hears the peer, but the peer does not hear this replica.</summary>
    OneWay,

    Connected,
}

/// <summary>Tracks the <see cref="ContactState"/> of each peer. Only the links call it.</summary>
/// <param name="electionTimeout">A cluster that is configured for long delays gets a longer timeout.</param>
internal sealed class PeerContacts(
    TrackedJournal journal, HashedLogs logs, TimeSpan electionTimeout, QuorumContact published)
{
    /// <summary>How often the links look for peers that need a keepalive.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Stamps are rarer than this within the allowed lag, unless a peer keeps asking for answers.</summary>
    private const int MaxRecentStamps = 64;

    private readonly Dictionary<ReplicaId, Peer> _peers = [];
    private readonly TimeSpan _maxLag = QuorumContact.MaxLag(electionTimeout);

    /// <summary>Until then, stamps may come from the backlog of a time in which this replica heard nobody.</summary>
    private TimeSpan _backlogUntil = TimeSpan.MinValue;

    public TimeSpan Timeout { get; } = QuorumContact.MaxSilence(electionTimeout);

    /// <summary>A peer whose envelopes are queued on a saturated link is not silent.</summary>
    public LinkSaturation Saturation { get; set; } = new();

    public ContactState StateOf(ReplicaId id, TimeSpan now)
    {
        var peer = PeerOf(id);
        return peer.Since is { } since && now > Saturation.InboundTimeoutStart(since, id) + Timeout
            ? ContactState.Silent
            : peer.Contact;
    }

    public bool Hears(ReplicaId id, TimeSpan now) => StateOf(id, now) is ContactState.OneWay or ContactState.Connected;

    /// <summary>The voters that have reported that they own no key, which may include this replica.</summary>
    public IEnumerable<ReplicaId> WithoutKeys(ReplicaId self, IEnumerable<ReplicaId> voters) =>
        voters.Where(id => id == self ? published.OwnsNoKeys : PeerOf(id).OwnsNoKeys);

    /// <summary>
    /// Whether this replica lacks slots that the peer had executed when their contact began, or that it reported more
    /// than <see cref="QuorumContact.MaxLag"/> ago.
    /// </summary>
    public bool IsBehind(ReplicaId id, TimeSpan now) => Hears(id, now) && PeerOf(id).DueHashes?.Any(due =>
        due.Kind == HashKind.Latest
        && logs.All.Any(log => log.Name == due.Log && log.Hash.Latest.Slot < due.Hash.Slot)) == true;

    /// <summary>Updates the <see cref="QuorumContact"/>. A replica without a vote is sent no decisions.</summary>
    public void Publish(ReplicaId self, IReadOnlyList<ReplicaId> voters, TimeSpan now)
    {
        var isVoter = voters.Contains(self);
        published.Update(isVoter
            ? [.. voters.Where(id => id == self || (StateOf(id, now) == ContactState.Connected && !IsBehind(id, now)))]
            : []);
        published.LacksSlots = voters.Any(id => id != self && IsBehind(id, now));
        published.Missing = isVoter ? [.. voters.Where(id => id != self && HasFailed(id))] : [];

        bool HasFailed(ReplicaId id) => StateOf(id, now) is not (ContactState.Connected or ContactState.Awaited);
    }

    public bool NeedsKeepalive(ReplicaId id, TimeSpan now) => now >= PeerOf(id).NextKeepalive;

    /// <summary>Whether a keepalive must ask for an answer, because none would come soon otherwise.</summary>
    public bool NeedsAnswer(ReplicaId id, TimeSpan now) => StateOf(id, now) != ContactState.Connected;

    /// <summary>Adds the state of the link to a stamp that leaves now.</summary>
    /// <param name="hasRoles">False if this replica drops the protocol's messages.</param>
    public EnvelopeStamp Complete(EnvelopeStamp stamp, ReplicaId to, TimeSpan now, bool hasRoles)
    {
        PeerOf(to).Since ??= hasRoles ? now : null;
        if (stamp.Has(StampFlags.Asks) || !NeedsAnswer(to, now))
        {
            // The keepalive is due at the second check from now, even if that check comes a little early.
            PeerOf(to).NextKeepalive = now + (1.5 * CheckInterval);
        }

        var hears = hasRoles && Hears(to, now) ? StampFlags.Hears : StampFlags.None;
        return stamp with { Flags = stamp.Flags | hears, OwnsNoKeys = published.OwnsNoKeys };
    }

    /// <summary>Records an accepted envelope of this replica's epoch.</summary>
    /// <returns>True if the peer was not heard until now, and should be told at once.</returns>
    public bool OnAccepted(ReplicaId from, EnvelopeStamp? stamp, TimeSpan now)
    {
        var (peer, isNew) = (PeerOf(from), !Hears(from, now));
        if (isNew)
        {
            BeginContact(peer, now);
        }

        peer.Since = now;
        FollowHashes(peer, stamp, now);
        if (stamp is not null)
        {
            // A stamp that does not know the current run refers to the process before a restart.
            var isHeard = stamp.Seen?.IsSameRun(journal.Lineage.Position) == true && stamp.Has(StampFlags.Hears);
            peer.Contact = isHeard ? ContactState.Connected : ContactState.OneWay;
            peer.OwnsNoKeys = stamp.OwnsNoKeys;
        }
        else if (isNew)
        {
            peer.Contact = ContactState.OneWay;
        }

        return isNew;
    }

    public void OnMismatch(ReplicaId from, TimeSpan now)
    {
        var peer = PeerOf(from);
        (peer.Contact, peer.Since) = (ContactState.Mismatched, now);
    }

    private void BeginContact(Peer peer, TimeSpan now)
    {
        if (peer.DueHashes is not null && !HearsAnyPeer(now))
        {
            _backlogUntil = now + _maxLag;
        }

        peer.DueHashes = null;
        peer.RecentHashes.Clear();
    }

    private bool HearsAnyPeer(TimeSpan now) => _peers.Keys.Any(id => Hears(id, now));

    private void FollowHashes(Peer peer, EnvelopeStamp? stamp, TimeSpan now)
    {
        if (peer.DueHashes is null)
        {
            peer.DueHashes = stamp?.Hashes;
        }
        else if (stamp is { Hashes.Count: > 0 } && peer.RecentHashes.Count < MaxRecentStamps)
        {
            // The first stamp of a backlog is old, so those that follow it get only the time to execute a few slots.
            peer.RecentHashes.Enqueue((stamp.Hashes, now + (now < _backlogUntil ? _maxLag / 8 : _maxLag)));
        }

        while (peer.RecentHashes.TryPeek(out var oldest) && oldest.DueAt <= now)
        {
            peer.DueHashes = peer.RecentHashes.Dequeue().Hashes;
        }
    }

    private Peer PeerOf(ReplicaId id) => _peers.TryGetValue(id, out var peer) ? peer : _peers[id] = new Peer();

    private sealed class Peer
    {
        /// <summary>The state at <see cref="Since"/>.</summary>
        public ContactState Contact { get; set; }

        /// <summary>When its last envelope arrived, or else when it was first asked.</summary>
        public TimeSpan? Since { get; set; }

        public TimeSpan NextKeepalive { get; set; } = TimeSpan.MinValue;

        /// <summary>The value in its last stamp.</summary>
        public bool OwnsNoKeys { get; set; }

        /// <summary>The hashes of the slots that this replica should have by now; null until the first stamp.</summary>
        public IReadOnlyList<StampedHash>? DueHashes { get; set; }

        /// <summary>The hashes in its later stamps.</summary>
        public Queue<(IReadOnlyList<StampedHash> Hashes, TimeSpan DueAt)> RecentHashes { get; } = new();
    }
}
