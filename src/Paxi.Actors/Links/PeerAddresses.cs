using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

// How a replica chooses the address of each peer.
//
// An address follows the journal. An envelope with a stamp names its sender, so it shows which journal runs where:
//
//   The sender's journal                                            Does the sender get the peer's traffic?
//   is the one that the epoch lists, or knows a newer epoch         yes, at once
//   is empty, or the epoch lists none for that ID                   only while the present address is silent
//   took part in the cluster, but the epoch lists another           never; it was replaced
//   lacks a state that this replica has seen (DivergenceGuard.cs)   never; it is an old copy
//   is not named, because the stamp is a probe                      no
//
// Nothing else changes an address. The configuration, the saved addresses, Akka.Cluster and other replicas only suggest
// candidates, which get probes while the peer is silent. A probe leaves no state at its receiver, so a wrong candidate
// costs nothing. The messages of any other process with the peer's ID are dropped before the guard sees them.
//
// Releases up to 0.5.0 do not name the sender. Their stamps show that the journal runs, but not where, so the
// candidates get the traffic in turn until the peer reports that it hears this replica. Releases up to 0.4.0 do not
// report that either. They get their traffic where Akka.Cluster reaches them.

/// <summary>Which process has sent an envelope.</summary>
internal enum Origin
{
    /// <summary>The one that gets the peer's traffic.</summary>
    Peer,

    /// <summary>One whose journal has lost its vote to another journal.</summary>
    Replaced,

    /// <summary>Any other process with the peer's ID.</summary>
    Other,
}

/// <summary>Chooses the address of each peer. It does no I/O, and only the links call it.</summary>
/// <param name="find">The present address of a peer; null if it has none.</param>
/// <param name="move">Changes that address.</param>
/// <param name="positionOf">The last position of a peer's journal that the guard has accepted.</param>
internal sealed class PeerAddresses(
    Func<ReplicaId, Address?> find, Action<ReplicaId, Address> move, Func<ReplicaId, JournalPosition?> positionOf)
{
    public const int MaxCandidates = 8;

    private const int MaxPeers = 1024;

    /// <summary>A stopped copy only probes, once per timeout, so it is remembered for several timeouts.</summary>
    private const int DuplicateTimeouts = 4;

    private readonly Dictionary<ReplicaId, Peer> _peers = [];
    private Epoch? _epoch;
    private TimeSpan? _startedAt;
    private TimeSpan _timeout;

    private enum JournalKind
    {
        Current,
        Unlisted,
        Replaced,
        OldCopy,
        Unnamed,
    }

    /// <param name="stored">The newest epoch in this replica's journal; null if it has none.</param>
    /// <param name="timeout">How long a running peer may be silent.</param>
    public void SetEpoch(Epoch? stored, TimeSpan timeout, TimeSpan now) =>
        (_epoch, _timeout, _startedAt) = (stored, timeout, _startedAt ?? now);

    public void Suggest(ReplicaId id, Address address)
    {
        if (PeerOf(id) is var peer && !address.Equals(find(id)) && !peer.Candidates.Contains(address))
        {
            peer.Candidates = [address, .. peer.Candidates.Take(MaxCandidates - 1)];
        }
    }

    /// <summary>Sets the reachable members of Akka.Cluster that have this ID, which become candidates.</summary>
    public void SetMembers(ReplicaId id, Address[] members)
    {
        PeerOf(id).Members = members;
        Array.ForEach(members, member => Suggest(id, member));
    }

    /// <summary>The present address, if there is one, and the candidates.</summary>
    public IEnumerable<Address> AllOf(ReplicaId id) =>
        find(id) is { } address ? PeerOf(id).Candidates.Prepend(address).Distinct() : PeerOf(id).Candidates;

    /// <summary>Whether the peer must be searched for.</summary>
    public bool IsSilent(ReplicaId id, TimeSpan now) => !(now <= PeerOf(id).HeardAt + _timeout);

    /// <summary>The peers whose ID a second process uses. Its address is null if it is not known.</summary>
    public IEnumerable<(ReplicaId Id, Address? Address)> Duplicates(TimeSpan now) =>
        from pair in _peers.OrderBy(static pair => pair.Key)
        let other = FindDuplicate(pair.Value, now)
        where other is { IsCertain: true }
        select (pair.Key, other.Address ?? Array.Find(pair.Value.Members, member => !member.Equals(find(pair.Key))));

    /// <summary>Checks an envelope of this cluster, and changes the peer's address if the envelope proves it.</summary>
    /// <param name="sender">Null if the envelope does not name it.</param>
    /// <param name="stamp">Null if the envelope has none.</param>
    /// <param name="epoch">The epoch of the sender's roles; 0 for none.</param>
    public Origin Check(ReplicaId id, Address? sender, Stamp? stamp, long epoch, TimeSpan now)
    {
        var (peer, address) = (PeerOf(id), find(id));
        if (stamp is null && sender is not null)
        {
            return sender.Equals(address) ? Origin.Peer : Origin.Other;
        }

        var kind = stamp is null ? JournalKind.Current : KindOf(id, stamp, epoch);
        if (kind == JournalKind.Current
            || (kind == JournalKind.Unlisted && (stamp!.Lineage.Journal == peer.Journal || IsVacant(id, now))))
        {
            if ((sender ?? GuessAddress(id, stamp, now)) is { } proven && !proven.Equals(address))
            {
                // A guess may be wrong, so the previous address gets another turn.
                Address[] previous = sender is null && address is not null ? [address] : [];
                peer.Candidates = [.. peer.Candidates.Except([proven]).Take(MaxCandidates - 1).Union(previous)];
                (peer.Duplicate, peer.UnconfirmedSince) = (null, null);
                move(id, proven);
            }

            (peer.HeardAt, peer.Journal) = (now, stamp?.Lineage.Journal);
            peer.HasNamedItself |= sender is not null;
            return Origin.Peer;
        }

        // At the peer's own address, the guard and the epochs deal with a wrong journal.
        if (sender?.Equals(address) ?? (!peer.HasNamedItself && peer.Candidates.Length == 0))
        {
            return Origin.Peer;
        }

        var other = FindDuplicate(peer, now) ?? new Duplicate(sender, now, now, IsCertain: false);
        if (Equals(other.Address, sender))
        {
            var isCertain = kind is JournalKind.Replaced or JournalKind.OldCopy || peer.HeardAt > other.Since;
            peer.Duplicate = other with { HeardAt = now, IsCertain = other.IsCertain || isCertain };
        }

        return kind == JournalKind.Replaced ? Origin.Replaced : Origin.Other;
    }

    private JournalKind KindOf(ReplicaId id, Stamp stamp, long epoch)
    {
        var listed = ListedJournalOf(id);
        return stamp.IsProbe ? JournalKind.Unnamed
            : stamp.IsOfOldCopy(positionOf(id)) ? JournalKind.OldCopy
            : (listed != 0 && stamp.Lineage.Journal == listed) || epoch > (_epoch?.Number ?? 0) ? JournalKind.Current
            : listed != 0 && stamp.Cluster != 0 ? JournalKind.Replaced
            : JournalKind.Unlisted;
    }

    private ulong ListedJournalOf(ReplicaId id) => _epoch?.Identity?.JournalOf(id) ?? 0;

    /// <summary>After this replica's start, a listed journal gets one timeout to answer.</summary>
    private bool IsVacant(ReplicaId id, TimeSpan now) =>
        IsSilent(id, now) && (ListedJournalOf(id) == 0 || now > _startedAt + _timeout);

    /// <summary>The address to try next for a peer that does not name it; null to keep the present one.</summary>
    private Address? GuessAddress(ReplicaId id, Stamp? stamp, TimeSpan now)
    {
        var (peer, address, reports) = (PeerOf(id), find(id), stamp?.Has(StampFlags.ReportsContact) == true);
        var isConfirmed = reports ? stamp!.Has(StampFlags.Hears) : peer.Members.Contains(address);
        peer.UnconfirmedSince = isConfirmed ? null : reports && IsSilent(id, now) ? now : peer.UnconfirmedSince ?? now;
        return address is null || now >= peer.UnconfirmedSince + _timeout
            ? Array.Find(peer.Candidates, candidate => reports || peer.Members.Contains(candidate))
            : null;
    }

    private Duplicate? FindDuplicate(Peer peer, TimeSpan now) =>
        now <= peer.Duplicate?.HeardAt + (DuplicateTimeouts * _timeout) ? peer.Duplicate : null;

    /// <summary>Beyond the limit, nothing is remembered.</summary>
    private Peer PeerOf(ReplicaId id) => _peers.TryGetValue(id, out var peer) ? peer
        : _peers.Count < MaxPeers ? _peers[id] = new Peer()
        : new Peer();

    /// <param name="IsCertain">False while it may be the peer's successor, or a move that has been abandoned.</param>
    private sealed record Duplicate(Address? Address, TimeSpan Since, TimeSpan HeardAt, bool IsCertain);

    private sealed class Peer
    {
        /// <summary>In the order in which they are tried, with the newest suggestion first.</summary>
        public Address[] Candidates { get; set; } = [];

        public Address[] Members { get; set; } = [];

        /// <summary>The journal that gets the traffic, and when it was last heard.</summary>
        public ulong? Journal { get; set; }

        public TimeSpan? HeardAt { get; set; }

        public bool HasNamedItself { get; set; }

        /// <summary>Since when a peer that does not name its address seems not to get its traffic.</summary>
        public TimeSpan? UnconfirmedSince { get; set; }

        public Duplicate? Duplicate { get; set; }
    }
}
