using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Tracks which decided slots a learner lacks, and requests them from one peer at a time, as log entries or as a
/// snapshot. If a peer does not answer or has nothing, the next one is asked. Late answers still count, so the round
/// trip may exceed the timeout. The session ends when all peers were asked without progress, and the next commit index
/// that the learner sees starts a new one.
/// </summary>
internal sealed class CatchUpSession(ReplicaContext context, LogOptions options)
{
    /// <summary>A peer that announces a larger snapshot is faulty.</summary>
    private const long MaxSnapshotBytes = 1L << 40;

    /// <summary>The number of chunks of entries that one request asks for.</summary>
    private const int EntryChunks = 8;

    /// <summary>The number of timeouts after which a download moves on to the next peer.</summary>
    private const int AttemptsPerPeer = 4;

    /// <summary>The longest wait for an answer, in retransmit intervals.</summary>
    private const int MaxTimeoutIntervals = 8;

    /// <summary>Below this size, restarting a download is faster than retrying its sender.</summary>
    private const long MinBytesToResume = 4 << 20;

    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);

    /// <summary>The highest slot that is known to be decided.</summary>
    private long _targetSlot;
    private int _peerIndex;
    private int _failures;
    private bool _wantsSnapshot;

    /// <summary>The last peer answered that it does not have the missing slots.</summary>
    private bool _isRefused;

    /// <summary>The peer that sent the last chunk; null after <see cref="TryRetrySender"/> has retried it.</summary>
    private ReplicaId? _sender;

    /// <summary>
    /// While a diverged state is replaced: the permitted sources, and the callback that requests a snapshot from one.
    /// </summary>
    private (ReplicaId[] Peers, Action<ReplicaId> Request)? _replacement;

    /// <summary>Whether a snapshot must replace the state, even if no slot is missing.</summary>
    public bool IsReplacingState => _replacement is not null;

    /// <summary>Whether a request is outstanding or due.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Whether the replica that was asked may still send something.</summary>
    public bool AwaitsPeer => IsActive && !_isRefused;

    /// <summary>The request timeout. It doubles whenever a peer does not answer in time.</summary>
    public TimeSpan Wait { get; private set; } = options.RetransmitInterval;

    /// <summary>The running download; null until its first chunk arrives.</summary>
    public SnapshotDownload? Download { get; private set; }

    /// <summary>Describes the catch-up for the status.</summary>
    public string State
    {
        get
        {
            if (!IsActive)
            {
                return StatusValues.None;
            }

            if (Download is { } download)
            {
                return $"{StatusValues.Snapshot} {download.Slot} from {Peer}, "
                    + $"{download.Taken} of {download.Length} bytes";
            }

            return _wantsSnapshot ? $"{StatusValues.Snapshot} from {Peer}" : $"log from {Peer}";
        }
    }

    /// <summary>The replica that is asked.</summary>
    public ReplicaId Peer => context.Members[_peerIndex];

    private int MaxFailures => Download is null ? context.Members.Length : AttemptsPerPeer * context.Members.Length;

    /// <summary>Raises the target slot. Returns true if that starts a session, so a request is due.</summary>
    public bool Want(long slot, ReplicaId peer)
    {
        _targetSlot = Math.Max(_targetSlot, slot);
        if (IsActive)
        {
            return false;
        }

        var index = context.Quorums.IndexOf(peer);
        if (index >= 0 && index != _selfIndex)
        {
            _peerIndex = index;
        }
        else if (_peerIndex == _selfIndex)
        {
            _peerIndex = NextPeerIndex(_peerIndex);
        }

        _failures = 0;
        IsActive = _peerIndex != _selfIndex;
        return IsActive;
    }

    /// <summary>Abandons the catch-up, so that <see cref="Ask"/> requests a replacement for the state.</summary>
    /// <param name="peers">Other voters, at least one; the first is asked first.</param>
    /// <param name="request">Requests the first chunk from a peer.</param>
    public void BeginReplacement(ReplicaId[] peers, Action<ReplicaId> request)
    {
        (_replacement, _failures, _sender) = ((peers, request), 0, null);
        (Wait, IsActive) = (options.RetransmitInterval, true);
        _peerIndex = context.Quorums.IndexOf(peers[0]);
        EndDownload();
    }

    public bool MayAsk(ReplicaId peer) => peer != context.Self && _replacement?.Peers.Contains(peer) != false;

    /// <summary>Sends the requests that are due. Returns false if no slot is missing, or no peer has it.</summary>
    public bool Ask(long executed)
    {
        if ((executed >= _targetSlot || _failures > MaxFailures) && !IsReplacingState)
        {
            _targetSlot = Math.Max(0, executed);
            (IsActive, Wait) = (false, options.RetransmitInterval);
            EndDownload();
            return false;
        }

        (IsActive, _isRefused) = (true, false);
        if (_replacement is var (_, request) && (Download is null || _failures >= AttemptsPerPeer))
        {
            request(Peer);
        }

        if (Download is { } download)
        {
            foreach (var offset in download.Due())
            {
                context.Links.Send(Peer, new SnapshotRequest(context.Self, download.Slot, offset));
            }
        }
        else if (!_wantsSnapshot)
        {
            context.Links.Send(Peer, new CatchUp(context.Self, executed + 1) { Chunks = EntryChunks });
        }
        else if (!IsReplacingState)
        {
            context.Links.Send(Peer, new SnapshotRequest(context.Self, 0, 0));
        }

        return true;
    }

    /// <summary>Handles an answer whose entries were executed. Returns true if the next request is due.</summary>
    public bool OnEntries(CatchUpEntries entries, long executed, bool hasProgress)
    {
        if (!IsActive)
        {
            // A peer reports, without a request, that this replica may be behind.
            return entries.Decided > executed && Want(entries.Decided, entries.From);
        }

        if (hasProgress)
        {
            _failures = 0;
        }

        if (_wantsSnapshot)
        {
            return false;
        }

        if (hasProgress)
        {
            // The sender probably has the rest too, even if another peer was asked in the meantime.
            _peerIndex = context.Quorums.IndexOf(entries.From);
            return !entries.HasMore;
        }

        if (entries.Truncated > executed)
        {
            (_peerIndex, _wantsSnapshot) = (context.Quorums.IndexOf(entries.From), true);
            _targetSlot = Math.Max(_targetSlot, entries.Truncated);
            return true;
        }

        if (entries.From != Peer)
        {
            return false;
        }

        // If the peer lacks the entries too, the next peer is asked after the timeout.
        _isRefused = entries.Decided <= executed;
        return executed >= _targetSlot;
    }

    /// <summary>
    /// Returns true if the original sender of a large download is retried, which happens once. When another peer offers
    /// a different snapshot, an outage may have ended, so the download may not have to start over.
    /// </summary>
    public bool TryRetrySender(SnapshotChunk chunk)
    {
        if (Download is not { Taken: >= MinBytesToResume } download)
        {
            return false;
        }

        // Only a different snapshot from the peer that was asked would restart the download.
        if (download.Includes(chunk) || chunk.From != Peer)
        {
            return false;
        }

        // The original sender has been retried already, or it offers the different snapshot itself.
        if (_sender is not { } sender || sender == chunk.From)
        {
            return false;
        }

        (_peerIndex, _sender, _failures, Wait) = (context.Quorums.IndexOf(sender), null, 0, options.RetransmitInterval);
        download.AskAgain();
        return true;
    }

    /// <summary>Returns the download that the chunk continues or starts; null if the chunk is unwanted.</summary>
    /// <param name="isValid">False if no correct peer sends such a chunk. The caller discards the download.</param>
    public SnapshotDownload? OnChunk(SnapshotChunk chunk, out bool isValid)
    {
        isValid = true;
        if (!_wantsSnapshot || !IsActive)
        {
            return null;
        }

        if (Download?.Includes(chunk) != true)
        {
            if (chunk.From == Peer && chunk.Slot == Download?.Slot && chunk.Offset == Download.Taken)
            {
                // A request names only the slot, so the peer cannot tell that its snapshot differs. Its first chunk
                // restarts the download, and is asked for once per window.
                context.Links.Send(Peer, new SnapshotRequest(context.Self, chunk.Slot, 0));
            }

            if (chunk.Offset != 0 || (Download is not null && chunk.From != Peer))
            {
                return null;
            }

            // A first chunk starts a download from its sender, even if it is late. It replaces a running download only
            // if it comes from the current peer, which then lacks that snapshot.
            _peerIndex = context.Quorums.IndexOf(chunk.From);
            isValid = chunk.Length is > 0 and <= MaxSnapshotBytes && !chunk.Bytes.IsEmpty
                && chunk.Hash.Length == SnapshotHeader.HashBytes;
            Download = new SnapshotDownload(chunk);
        }

        if (!isValid || !Download.IsValid(chunk))
        {
            isValid = false;
            return null;
        }

        (_failures, _sender) = (0, chunk.From);
        return Download;
    }

    /// <summary>
    /// Backs off, and moves on to the next peer if this one has used its attempts. A download resumes at its offset if
    /// that peer has the same snapshot.
    /// </summary>
    public void OnTimeout()
    {
        if (Download is { IsAnswered: true })
        {
            // The download is waiting for the local disk, not for the peer.
            return;
        }

        _failures++;
        Wait = _isRefused
            ? Wait
            : TimeSpan.FromTicks(Math.Min(2 * Wait.Ticks, MaxTimeoutIntervals * options.RetransmitInterval.Ticks));
        Download?.AskAgain();
        if ((Download is null && !IsReplacingState) || _failures % AttemptsPerPeer == 0)
        {
            _peerIndex = NextPeerIndex(_peerIndex);
        }
    }

    /// <summary>Discards an invalid download, and starts over with the next peer.</summary>
    public void Discard()
    {
        EndDownload();
        _failures++;
        _peerIndex = NextPeerIndex(_peerIndex);
    }

    /// <summary>Ends a download that is complete or no longer needed.</summary>
    public void EndDownload() => (Download, _wantsSnapshot) = (null, IsReplacingState);

    /// <summary>Returns to normal catch-up.</summary>
    public void EndReplacement() => (_replacement, _wantsSnapshot) = (null, false);

    /// <summary>
    /// Handles a chunk of a snapshot that execution has already passed, for example because delayed votes arrived.
    /// Returns true if the session stops waiting for a snapshot, and requests log entries instead.
    /// </summary>
    /// <param name="from">
    /// The sender. A download of a newer snapshot ends only if this is the current peer, which then lacks that snapshot
    /// but has the entries.
    /// </param>
    public bool TryEndObsoleteDownload(long executed, ReplicaId from)
    {
        if (!_wantsSnapshot || !IsActive || (Download?.Slot > executed && from != Peer))
        {
            return false;
        }

        EndDownload();
        return true;
    }

    /// <summary>The next peer that may be asked, or the same one if there is no other.</summary>
    private int NextPeerIndex(int peer) => Enumerable.Range(peer + 1, context.Members.Length)
        .Select(next => next % context.Members.Length)
        .FirstOrDefault(next => MayAsk(context.Members[next]), peer);
}
