using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// The progress of a watch when each key has its own log: a position in one replica's change feed, and the last
/// revision of each key. When the position is lost, it opens a feed again, scans the range at the same replica, and
/// reports the keys whose revisions have grown. If the replicas have no feed, it repeats complete scans instead.
/// It sends nothing itself, so the simulator can run it.
/// <para>
/// The next replica may lag. The first scan therefore learns the revisions of deleted keys too, and a change without a
/// revision is reported only when a complete scan confirms it. Such a scan moves no key to another owner.
/// </para>
/// </summary>
/// <remarks>
/// Watches of wankeeper and vpaxos skip more changes, and report that as gaps. A vpaxos watch repeats a complete scan,
/// so it suits only a few small ranges.
/// </remarks>
internal sealed class KeyCursor
{
    /// <summary>The length of the pause when the cursor <see cref="Pauses"/>.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The feed is not read while a confirming scan waits, as it does while a zone is down.</summary>
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The most reads of the feed between two attempts to confirm.</summary>
    private const int MaxReadsBetweenConfirms = 128;

    private readonly KeyRange _range;
    private readonly bool _hasFirstRevision;
    private readonly WatchedKeys _keys;
    private readonly WatchedLocks _locks = new();

    /// <summary>Keys that the last scan gave no state for, and records without their values. Each is read.</summary>
    private readonly Queue<string> _keysToCheck = new();
    private Phase _phase;
    private ReplicaId? _replica;
    private KeyRange _unscanned;

    /// <summary>False until the first scan has ended, which only learns the revisions.</summary>
    private bool _reportsChanges;

    /// <summary>Whether the first scan has met a key without a revision, which only its value identifies.</summary>
    private bool _needsValues;
    private int _readsBetweenConfirms;
    private int _readsUntilConfirm;

    /// <param name="fromRevision">For a single key, the first revision to report; otherwise 0.</param>
    public KeyCursor(KeyRange range, long fromRevision, int? maxDeletedBytes = null)
    {
        (_range, _keys) = (range, new WatchedKeys(maxDeletedBytes));
        if (fromRevision > 0)
        {
            _keys.StartAfter(range.ToString(), Math.Max(fromRevision - 1, 1));
            _locks.StartUnknown(range.ToString());
            _reportsChanges = _hasFirstRevision = true;
        }
    }

    private enum Phase
    {
        /// <summary>Reads one key, which enables per-key revisions or shows that there are none.</summary>
        Enabling,

        /// <summary>Gets a position in the replica's change feed.</summary>
        Opening,

        /// <summary>Reads the range page by page.</summary>
        Scanning,

        /// <summary>Reads each key that the scan gave no state for.</summary>
        Checking,

        /// <summary>Reads changes from the feed.</summary>
        Following,

        /// <summary>Scans the keys that may have changed without a revision.</summary>
        Confirming,
    }

    /// <summary>Whether every change that is acknowledged from now on will be reported, or covered by a gap.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>Whether the last answer reached the end of the feed, or ended a scan of a watch that polls.</summary>
    public bool IsUpToDate { get; private set; }

    /// <summary>Whether the caller waits for <see cref="PollInterval"/> before it sends the next command.</summary>
    public bool Pauses => IsUpToDate && (Polls || HasUncertainKeys);

    /// <summary>Whether changes await a confirming scan, so the watch cannot join a channel.</summary>
    public bool HasUncertainKeys => _keys.UncertainKeys.Count > 0;

    /// <summary>Whether the next command must not be retried, because the feed would wait for it.</summary>
    public bool IsConfirming => _phase == Phase.Confirming;

    public WatchCursor Position { get; private set; }

    /// <summary>
    /// If set, collects the keys from which the watch starts, including deleted ones. A batch with a gap comes first,
    /// and discards the earlier batches whenever the first scan begins again.
    /// </summary>
    public Queue<WatchBatch>? InitialState
    {
        get;
        init => (field, _needsValues) = (value, value is not null);
    }

    /// <summary>
    /// Whether it only passes on a replica's feed, and fails if there is none. It scans nothing and does not enable
    /// revisions, so after a gap it may skip or repeat changes.
    /// </summary>
    public bool IsBestEffort
    {
        get;
        init => (field, _phase) = (value, value ? Phase.Opening : Phase.Enabling);
    }

    /// <summary>Whether each change has either its previous entry or a gap. It fails if there is no feed.</summary>
    public bool WantsPrevious { get; init; }

    /// <summary>The approximate memory that the names of its keys take.</summary>
    public long NameBytes => _keys.Bytes + _locks.Bytes;

    /// <summary>The next commands while it <see cref="IsReadingKeys"/>. The caller may send several at once.</summary>
    public IEnumerable<StoreCommand> KeyReads =>
        IsReadingKeys ? _keysToCheck.Select(key => WithMode(new Scan(KeyRange.Of(key)))) : [];

    /// <summary>Whether it reads the keys that its first scan, which has no values, has left in doubt.</summary>
    public bool IsReadingKeys => _phase == Phase.Checking && ScansKeysOnly;

    private bool Polls => _keys.IsPolled;

    private bool ScansKeysOnly => !_reportsChanges && !Polls && !_needsValues;

    /// <summary>Frees the names. The cursor cannot be used afterwards.</summary>
    public void Abandon() => ForgetKeys();

    /// <summary>Whether <see cref="Take"/> can continue after this failure.</summary>
    public bool Survives(StoreCommand command, Reply reply)
    {
        // The confirming scan is repeated after further reads of the feed.
        if (IsConfirming)
        {
            return true;
        }

        // The position is lost, so the cursor opens a feed again.
        if (reply.Store is StoreRefusal { Fault: StoreFault.Compacted })
        {
            return true;
        }

        // The replica has no feed, so the cursor falls back to scans.
        if (command is ReadChanges && reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            return !IsBestEffort && !WantsPrevious;
        }

        return StoreClientBase.IsRefusedScan(command, reply);
    }

    /// <summary>The command to send next.</summary>
    /// <param name="channel">The channel on which a read of changes waits, or <see cref="WatchHold.AtOnce"/>.</param>
    public StoreCommand Next(int channel)
    {
        if (IsConfirming)
        {
            return new ScanKeys(_unscanned) { WantsDeleted = true, Mode = ReadMode.Log, Timeout = ConfirmTimeout };
        }

        StoreCommand command = _phase switch
        {
            Phase.Enabling => ClientProbes.Revisions,
            Phase.Opening => WatchHold.Of(default(WatchCursor).Read([_range], WantsPrevious), WatchHold.AtOnce),
            Phase.Scanning => new ScanKeys(_unscanned) { KeysOnly = ScansKeysOnly, WantsDeleted = true },
            Phase.Checking => new Scan(KeyRange.Of(_keysToCheck.Peek())),
            _ => WatchHold.Of(
                Position.Read([_range], WantsPrevious),
                HasStarted && !HasUncertainKeys ? channel : WatchHold.AtOnce),
        };
        return WithMode(command);
    }

    /// <summary>
    /// Handles the reply to <see cref="Next"/>, which must be a success or a failure that it <see cref="Survives"/>.
    /// </summary>
    /// <returns>What to report; null for nothing.</returns>
    public WatchBatch? Take(Reply reply)
    {
        IsUpToDate = false;
        if (IsConfirming)
        {
            return OnConfirmingScan(reply.Store as KeyPage);
        }

        if (_phase == Phase.Opening && reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            _keys.IsPolled = true;
            return Restart();
        }

        if (Polls && reply.Outcome != Outcome.Done)
        {
            return null;
        }

        if (reply.Outcome != Outcome.Done || _phase == Phase.Enabling)
        {
            _phase = Phase.Opening;
            return null;
        }

        // The state of another replica may be older than the position.
        var hasFeed = _phase != Phase.Opening && !Polls;
        if (hasFeed && reply.Leader != _replica)
        {
            _phase = Phase.Opening;
            return null;
        }

        switch (reply.Store)
        {
            case ChangesResult page when _phase == Phase.Opening:
                (Position, _replica) = (WatchCursor.After(page), reply.Leader);
                return IsBestEffort ? FollowWithoutScan() : Restart();
            case ChangesResult page:
                // The feed is still open after the first scan, so the replica did not restart before it answered that
                // scan.
                (HasStarted, IsUpToDate) = (true, page.NextRevision > page.Revision);
                var batch = Follow(page.Changes, WatchCursor.After(page));
                ConfirmIfDue();
                return batch;
            case KeyPage page:
                return OnScanPage(page);
            default:
                return OnKeyRead((ScanResult)reply.Store!);
        }
    }

    /// <summary>
    /// Handles the changes of its range from a page of the feed that begins at or before its position.
    /// </summary>
    public WatchBatch? Follow(IReadOnlyList<KeyChange> changes, WatchCursor end)
    {
        Position = end;
        if (changes.Count == 0)
        {
            return null;
        }

        return IsBestEffort ? new WatchBatch(changes, 0) : NewChanges(changes, areCurrent: false);
    }

    private static IEnumerable<KeyChange> StatesOf(KeyPage page) =>
        page.Keys.Select(static key => key.Entry).OfType<StoreEntry>()
            .Select(static entry =>
                new KeyChange(entry.Key, entry.ModRevision, entry.Version > 0 ? entry : null, null));

    /// <summary>
    /// A state from a scan has no previous entry. After a gap, the feed's is not the one that the listener saw last.
    /// </summary>
    private static KeyChange WithPreviousOrGap(KeyChange change) =>
        change is { HasGap: true } or { Previous: null, Entry: not { Version: 1 } }
            ? change with { Previous = null, HasGap = true }
            : change;

    /// <summary>A replica that is cut off would answer the local scans of a watch that polls forever.</summary>
    private StoreCommand WithMode(StoreCommand command) =>
        command with { Mode = Polls ? ReadMode.Log : ReadMode.Any, FollowsWatches = !Polls };

    /// <returns>Null if the listener is to get none of the changes.</returns>
    private WatchBatch? NewChanges(IEnumerable<KeyChange> changes, bool areCurrent)
    {
        if (_keys.Take(changes, areCurrent) is not { } batch)
        {
            return null;
        }

        var shown = _locks.Take(WantsPrevious ? [.. batch.Changes.Select(WithPreviousOrGap)] : batch.Changes);
        return shown.Count == 0 ? null : batch with { Changes = shown };
    }

    private void ForgetKeys()
    {
        _keys.Clear();
        _locks.Clear();
    }

    private WatchBatch? FollowWithoutScan()
    {
        var batch = HasStarted ? new WatchBatch([], 0) { HasGap = true } : null;
        _phase = Phase.Following;
        HasStarted = IsUpToDate = true;
        return batch;
    }

    private WatchBatch? Restart()
    {
        BeginScan();
        _reportsChanges = HasStarted || _hasFirstRevision;
        if (!_reportsChanges)
        {
            ForgetKeys();
            InitialState?.Enqueue(new WatchBatch([], 0) { HasGap = true });
        }

        // A key that was created and deleted in the meantime has left no trace.
        var batch = HasStarted ? new WatchBatch([], 0) { HasGap = true } : null;
        HasStarted = _reportsChanges;
        return batch;
    }

    private void BeginScan()
    {
        _phase = Phase.Scanning;
        _unscanned = _range.IsSingle ? _range with { End = (byte[])[.. _range.Start.Span, 0] } : _range;
        _keys.BeginScan();
        _keysToCheck.Clear();
    }

    private WatchBatch? OnScanPage(KeyPage page)
    {
        var lacksValues = ScansKeysOnly;
        if (lacksValues && page.Keys.Any(static key => key.Entry is { ModRevision: 0 }))
        {
            _needsValues = true;
            return null;
        }

        // With a feed, old deletes are forgotten, so the deleted keys that are not known would be reported again.
        var batch = Report(StatesOf(page)
            .Where(state => state.Entry is not null || Polls || !_reportsChanges || _keys.Contains(state.Key)));
        foreach (var listed in page.Keys)
        {
            _keys.MarkListed(listed.Key);
            if (listed.Entry is null || (lacksValues && LockEntries.LacksRecord(listed)))
            {
                _keysToCheck.Enqueue(listed.Key);
            }
        }

        if (page.Rest is { } rest)
        {
            _unscanned = rest;
            return batch;
        }

        foreach (var key in _keys.Unlisted)
        {
            _keysToCheck.Enqueue(key);
        }

        CheckNext();
        return batch;
    }

    private WatchBatch? OnKeyRead(ScanResult found)
    {
        var entry = found.Entries is [var present] ? present : null;
        var batch = Report([new KeyChange(_keysToCheck.Dequeue(), Math.Max(found.Revision, 0), entry, null)]);
        CheckNext();
        return batch;
    }

    private void CheckNext()
    {
        if (_keysToCheck.Count > 0)
        {
            _phase = Phase.Checking;
            return;
        }

        (_phase, _reportsChanges, HasStarted, IsUpToDate) = (Phase.Following, true, HasStarted || Polls, Polls);
        if (Polls)
        {
            BeginScan();
        }
    }

    private void ConfirmIfDue()
    {
        if (!HasUncertainKeys)
        {
            _readsBetweenConfirms = _readsUntilConfirm = 0;
        }
        else if (IsUpToDate && _readsUntilConfirm-- == 0)
        {
            var keys = _keys.UncertainKeys.Select(Encoding.UTF8.GetBytes).ToList();
            keys.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
            (_phase, IsUpToDate) = (Phase.Confirming, false);
            _unscanned = new KeyRange(keys[0], (byte[])[.. keys[^1], 0]);
            _readsUntilConfirm = _readsBetweenConfirms =
                Math.Clamp(2 * _readsBetweenConfirms, 4, MaxReadsBetweenConfirms);
        }
    }

    /// <summary>Applies a confirming scan. A key without a state is being written, and stays in doubt.</summary>
    /// <param name="page">Null if the scan has failed.</param>
    private WatchBatch? OnConfirmingScan(KeyPage? page)
    {
        var scanned = page?.Rest is { } rest ? _unscanned with { End = rest.Start } : _unscanned;
        (_phase, _unscanned) = page?.Rest is { } next ? (Phase.Confirming, next) : (Phase.Following, _unscanned);
        if (page is null)
        {
            return null;
        }

        var absent = _keys.UncertainKeys.Where(key => scanned.Contains(Encoding.UTF8.GetBytes(key)))
            .Except(page.Keys.Select(static key => key.Key)).Select(static key => new KeyChange(key, 0, null, null));
        return NewChanges(
            [.. StatesOf(page).Where(state => _keys.UncertainKeys.Contains(state.Key)), .. absent], areCurrent: true);
    }

    private WatchBatch? Report(IEnumerable<KeyChange> states)
    {
        if (_reportsChanges)
        {
            return NewChanges(states, areCurrent: Polls);
        }

        foreach (var state in states)
        {
            _keys.StartAt(state);
            _locks.StartAt(state);
        }

        InitialState?.Enqueue(new WatchBatch(
            [.. states.Select(static state => LockEntries.IsShown(state.Entry) ? state : state with { Entry = null })],
            0));
        return null;
    }
}
