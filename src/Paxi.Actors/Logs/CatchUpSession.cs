using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// What a learner lacks and whom it asks: one replica at a time, by entries of the log or by snapshot. A replica that does not answer, or has nothing, makes room for the next one; answers that come late count
/// all the same, so a link may be longer than the wait. A round over all of them without any progress ends the session, and the next commit that is seen begins one.
/// </summary>
internal sealed class CatchUpSession(ReplicaContext context, LogOptions options)
{
    /// <summary>A snapshot longer than this is absurd.</summary>
    private const long LargestSnapshot = 1L << 40;

    /// <summary>Chunks of entries that may come for one question.</summary>
    private const int EntryChunks = 8;

    /// <summary>How often a replica is asked in vain before another snapshot, of another replica, is begun instead.</summary>
    private const int TriesForSnapshot = 4;

    /// <summary>The longest wait for an answer, in retransmit intervals.</summary>
    private const int LongestWait = 8;

    /// <summary>A download with fewer bytes is begun anew sooner than its sender is asked again.</summary>
    private const long WorthGoingOn = 4 << 20;

    private readonly int _self = context.Quorums.IndexOf(context.Self);
    private long _target;
    private int _peer;
    private int _fruitless;
    private bool _wantsSnapshot;

    /// <summary>The replica that was asked last has nothing.</summary>
    private bool _isRefused;

    /// <summary>Who sent the last part of the download; null once it was given another chance.</summary>
    private ReplicaId? _sender;

    /// <summary>Whose snapshot is to take the place of the own state, and how one is asked to have it; null when none is.</summary>
    private (ReplicaId[] Peers, Action<ReplicaId> Wish)? _takeover;

    /// <summary>A snapshot is fetched whether or not anything is missing, and until it is here.</summary>
    public bool IsTakingOver => _takeover is not null;

    /// <summary>A question is under way, or due.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Whether the replica that was asked may still send something.</summary>
    public bool AwaitsPeer => IsActive && !_isRefused;

    /// <summary>How long to wait for an answer: longer after each that came too late.</summary>
    public TimeSpan Wait { get; private set; } = options.RetransmitInterval;

    /// <summary>The snapshot that is on its way; null when there is none, or nothing of it is here yet.</summary>
    public SnapshotDownload? Download { get; private set; }

    /// <summary>For the status: none, or what is fetched and from whom.</summary>
    public string State => !IsActive ? "none"
        : Download is { } download
            ? $"snapshot {download.Slot} from {Peer}, {download.Taken} of {download.Length} bytes"
        : _wantsSnapshot ? $"snapshot from {Peer}"
        : $"log from {Peer}";

    /// <summary>The replica that is asked.</summary>
    public ReplicaId Peer => context.Members[_peer];

    /// <summary>Replicas of 0.1.0 know no more than one chunk for a question; an id of the deployment tells that none of them votes any more.</summary>
    private int Chunks => context.Epoch.Identity is null ? 1 : EntryChunks;

    private int MostFruitless => Download is null ? context.Members.Length : TriesForSnapshot * context.Members.Length;

    /// <summary>True when nothing is under way yet, so that the question must be asked.</summary>
    public bool Want(long slot, ReplicaId peer)
    {
        _target = Math.Max(_target, slot);
        if (IsActive)
        {
            return false;
        }

        var index = context.Quorums.IndexOf(peer);
        if (index >= 0 && index != _self)
        {
            _peer = index;
        }
        else if (_peer == _self)
        {
            _peer = Next(_peer);
        }

        _fruitless = 0;
        IsActive = _peer != _self;
        return IsActive;
    }

    /// <summary>Gives up what is under way for a snapshot of one of these; <see cref="Ask"/> begins.</summary>
    /// <param name="peers">Other voters, at least one; the first is asked first.</param>
    /// <param name="wish">Asks one for the first part.</param>
    public void TakeOver(ReplicaId[] peers, Action<ReplicaId> wish)
    {
        (_takeover, _fruitless, Wait, IsActive, _sender) = ((peers, wish), 0, options.RetransmitInterval, true, null);
        _peer = context.Quorums.IndexOf(peers[0]);
        EndDownload();
    }

    public bool MayAsk(ReplicaId peer) => peer != context.Self && _takeover?.Peers.Contains(peer) != false;

    /// <summary>Sends the questions that are due; false when nothing is missing any more, or nobody has it.</summary>
    public bool Ask(long executed)
    {
        if ((executed >= _target || _fruitless > MostFruitless) && !IsTakingOver)
        {
            _target = Math.Max(0, executed);
            (IsActive, Wait) = (false, options.RetransmitInterval);
            EndDownload();
            return false;
        }

        (IsActive, _isRefused) = (true, false);
        if (_takeover is var (_, wish) && (Download is null || _fruitless >= TriesForSnapshot))
        {
            wish(Peer);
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
            context.Links.Send(Peer, new CatchUp(context.Self, executed + 1) { Chunks = Chunks });
        }
        else if (!IsTakingOver)
        {
            context.Links.Send(Peer, new SnapshotRequest(context.Self, 0, 0));
        }

        return true;
    }

    /// <summary>True when the next question must be asked.</summary>
    public bool OnEntries(CatchUpEntries entries, long executed, bool hasProgress)
    {
        if (!IsActive)
        {
            // Somebody tells us, unasked, that we lack something.
            return entries.Decided > executed && Want(entries.Decided, entries.From);
        }

        if (hasProgress)
        {
            _fruitless = 0;
        }

        if (_wantsSnapshot)
        {
            return false;
        }

        if (hasProgress)
        {
            // Who has had a part has the rest, even if another one has been asked meanwhile.
            _peer = context.Quorums.IndexOf(entries.From);
            return !entries.HasMore;
        }

        if (entries.Truncated > executed)
        {
            (_peer, _wantsSnapshot) = (context.Quorums.IndexOf(entries.From), true);
            _target = Math.Max(_target, entries.Truncated);
            return true;
        }

        if (entries.From != Peer)
        {
            return false;
        }

        // Where it does not have it either, or not yet, the next one is asked when the timer ends.
        _isRefused = entries.Decided <= executed;
        return executed >= _target;
    }

    /// <summary>
    /// Another replica answers with a snapshot of its own, so perhaps an outage is over, and the one that sent so much
    /// is there as well: true when that one is to be asked again, once, before all is begun anew.
    /// </summary>
    public bool TurnsBack(SnapshotChunk chunk)
    {
        if (Download is not { Taken: >= WorthGoingOn } download || download.Includes(chunk) || chunk.From != Peer
            || _sender is not { } sender || sender == chunk.From)
        {
            return false;
        }

        (_peer, _sender, _fruitless, Wait) = (context.Quorums.IndexOf(sender), null, 0, options.RetransmitInterval);
        download.AskAgain();
        return true;
    }

    /// <summary>The download that the part belongs to, which may begin with it; null when it was not asked for.</summary>
    /// <param name="isSane">False for what no correct peer sends: the download is given up.</param>
    public SnapshotDownload? OnChunk(SnapshotChunk chunk, out bool isSane)
    {
        isSane = true;
        if (!_wantsSnapshot || !IsActive)
        {
            return null;
        }

        if (Download?.Includes(chunk) != true)
        {
            if (chunk.From == Peer && chunk.Slot == Download?.Slot && chunk.Offset == Download.Taken)
            {
                // A request names only the slot, so the peer cannot tell that its snapshot differs. Its first part
                // restarts the download, and is asked for once per window.
                context.Links.Send(Peer, new SnapshotRequest(context.Self, chunk.Slot, 0));
            }

            if (chunk.Offset != 0 || (Download is not null && chunk.From != Peer))
            {
                return null;
            }

            // The first part, perhaps late, and who has it has the rest; or the peer has another snapshot, and nobody the one that was begun.
            _peer = context.Quorums.IndexOf(chunk.From);
            isSane = chunk.Length is > 0 and <= LargestSnapshot && !chunk.Bytes.IsEmpty
                && chunk.Hash.Length == SnapshotHeader.HashBytes;
            Download = new SnapshotDownload(chunk);
        }

        if (!isSane || !Download.IsSane(chunk))
        {
            isSane = false;
            return null;
        }

        (_fruitless, _sender) = (0, chunk.From);
        return Download;
    }

    /// <summary>No answer in time: the next one is asked, for a snapshot from where it stands if that one has the same.</summary>
    public void OnTimeout()
    {
        if (Download is { IsAnswered: true })
        {
            // The own disk is what takes so long.
            return;
        }

        _fruitless++;
        Wait = _isRefused
            ? Wait
            : TimeSpan.FromTicks(Math.Min(2 * Wait.Ticks, LongestWait * options.RetransmitInterval.Ticks));
        Download?.AskAgain();
        if ((Download is null && !IsTakingOver) || _fruitless % TriesForSnapshot == 0)
        {
            _peer = Next(_peer);
        }
    }

    /// <summary>What came was damaged, or no snapshot: another replica is asked, from the start.</summary>
    public void Discard()
    {
        EndDownload();
        _fruitless++;
        _peer = Next(_peer);
    }

    /// <summary>The snapshot is here, or nobody needs it any more.</summary>
    public void EndDownload() => (Download, _wantsSnapshot) = (null, IsTakingOver);

    /// <summary>What is missing is fetched as ever, from now on.</summary>
    public void EndTakeover() => (_takeover, _wantsSnapshot) = (null, false);

    /// <summary>A part came of a snapshot that has less than what is executed, for late votes have brought that. True when it was still wanted: what is missing now is behind it, and in the log.</summary>
    /// <param name="from">If it is the one that is asked for a later snapshot, it lacks that, and has the log instead.</param>
    public bool EndOvertaken(long executed, ReplicaId from)
    {
        if (!_wantsSnapshot || !IsActive || (Download?.Slot > executed && from != Peer))
        {
            return false;
        }

        EndDownload();
        return true;
    }

    /// <summary>The same one where there is no other.</summary>
    private int Next(int peer) => Enumerable.Range(peer + 1, context.Members.Length)
        .Select(next => next % context.Members.Length)
        .FirstOrDefault(next => MayAsk(context.Members[next]), peer);
}
