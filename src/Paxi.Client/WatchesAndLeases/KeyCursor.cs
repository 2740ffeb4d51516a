using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Revisions;

namespace Paxi.Actors.Store;

/// <summary>
/// How far a watch has come where each key has its own log: a position in one replica's feed of changes, and the last
/// revision of each key. When the position is lost, it opens a feed again, scans the range at the same replica, and
/// reports the keys whose revisions have grown. It sends nothing itself, so the simulator can run it.
/// </summary>
internal sealed class KeyCursor
{
    /// <summary>The revisions of so many deleted keys are kept, in case the next replica has them still.</summary>
    private const int MaxDeleted = 65_536;

    private readonly KeyRange _range;
    private readonly Dictionary<string, Known> _known = new(StringComparer.Ordinal);
    private readonly Queue<(string Key, long Revision)> _deleted = new();

    /// <summary>Keys that the last scan did not list. Each is deleted, or the replica does not have it yet.</summary>
    private readonly Queue<string> _missing = new();
    private Phase _phase;
    private ReplicaId? _replica;
    private KeyRange _unscanned;
    private int _scans;

    /// <summary>False until the first scan has ended, which only learns the revisions.</summary>
    private bool _reports;

    /// <param name="fromRevision">For a single key, the first revision to report; otherwise 0.</param>
    public KeyCursor(KeyRange range, long fromRevision)
    {
        _range = range;
        if (fromRevision > 0)
        {
            _known[range.ToString()] = new Known(Math.Max(fromRevision - 1, 1), IsPresent: true, Scan: 0);
            _reports = true;
        }
    }

    private enum Phase
    {
        /// <summary>
        /// A read of one key makes the voters agree on revisions, or shows that the protocol has none.
        /// </summary>
        Enabling,
        Opening,
        Scanning,
        Checking,
        Following,
    }

    /// <summary>Whether every change that is acknowledged from now on will be reported, or covered by a gap.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Whether the last answer reached the end of the feed.</summary>
    public bool IsUpToDate { get; private set; }

    public WatchCursor Position { get; private set; }

    /// <summary>Whether <see cref="Take"/> can continue after this failure.</summary>
    public static bool Survives(StoreCommand command, Reply reply) =>
        reply.Store is StoreRefusal { Fault: StoreFault.Compacted }
        || (command is ScanKeys && reply.Error?.StartsWith("refused: ", StringComparison.Ordinal) == true);

    /// <summary>The command to send next.</summary>
    /// <param name="channel">On which a read of changes waits, or <see cref="WatchHold.AtOnce"/>.</param>
    public StoreCommand Next(int channel)
    {
        StoreCommand command = _phase switch
        {
            Phase.Enabling => new Scan(KeyRange.Of("revisions")) { CountOnly = true },
            Phase.Opening => WatchHold.Of(new ReadChanges([_range], 0), WatchHold.AtOnce),
            Phase.Scanning => new ScanKeys(_unscanned) { KeysOnly = !_reports },
            Phase.Checking => new Scan(KeyRange.Of(_missing.Peek())),
            _ => WatchHold.Of(Position.Read([_range], wantsPrevious: false), channel),
        };
        return command with { Mode = ReadMode.Any, FollowsWatches = true };
    }

    /// <summary>Takes the reply to <see cref="Next"/>, which is done or which it <see cref="Survives"/>.</summary>
    /// <returns>What to report; null for nothing.</returns>
    public WatchBatch? Take(Reply reply)
    {
        IsUpToDate = false;

        // The state of another replica may be older than the position.
        if (reply.Outcome != Outcome.Done || _phase == Phase.Enabling
            || (_phase != Phase.Opening && reply.Leader != _replica))
        {
            _phase = Phase.Opening;
            return null;
        }

        switch (reply.Store)
        {
            case ChangesResult page when _phase == Phase.Opening:
                return Open(page, reply.Leader);
            case ChangesResult page:
                IsUpToDate = page.NextRevision > page.Revision;
                return Follow(page.Changes, WatchCursor.After(page));
            case KeyPage page:
                return Compare(page);
            default:
                return Check((ScanResult)reply.Store!);
        }
    }

    /// <summary>Takes the changes of its range from a page of the feed that begins at or before its position.</summary>
    public WatchBatch? Follow(IReadOnlyList<KeyChange> changes, WatchCursor end)
    {
        Position = end;
        return changes.Count == 0 ? null : Report(changes);
    }

    private WatchBatch? Open(ChangesResult page, ReplicaId? replica)
    {
        (Position, _replica, _phase) = (WatchCursor.After(page), replica, Phase.Scanning);
        _unscanned = _range.IsSingle ? _range with { End = (byte[])[.. _range.Start.Span, 0] } : _range;
        _scans++;
        _missing.Clear();
        if (!_reports)
        {
            _known.Clear();
        }

        // A key that was created and deleted in the meantime has left no trace.
        var batch = HasBegun ? new WatchBatch([], 0) { HasGap = true } : null;
        HasBegun = _reports;
        return batch;
    }

    private WatchBatch? Compare(KeyPage page)
    {
        var entries = page.Keys.Select(static key => key.Entry).OfType<StoreEntry>().ToList();
        var batch = Report(entries.Select(static entry => new KeyChange(entry.Key, entry.ModRevision, entry, null)));
        foreach (var entry in entries)
        {
            _known[entry.Key] = _known[entry.Key] with { Scan = _scans };
        }

        foreach (var unread in page.Keys.Where(static key => key.Entry is null))
        {
            _known.TryAdd(unread.Key, new Known(0, IsPresent: true, Scan: 0));
        }

        batch = _reports ? batch : null;
        if (page.Rest is { } rest)
        {
            _unscanned = rest;
            return batch;
        }

        foreach (var (key, _) in _known.Where(pair => pair.Value.IsPresent && pair.Value.Scan != _scans))
        {
            _missing.Enqueue(key);
        }

        (_phase, _reports, HasBegun) = (_missing.Count > 0 ? Phase.Checking : Phase.Following, true, true);
        return batch;
    }

    private WatchBatch? Check(ScanResult found)
    {
        var key = _missing.Dequeue();
        _phase = _missing.Count > 0 ? Phase.Checking : Phase.Following;
        return Report([new KeyChange(key, found.Revision, found.Entries is [var entry] ? entry : null, null)]);
    }

    /// <summary>Leaves out what is not newer than what it knows, and marks the gaps.</summary>
    private WatchBatch? Report(IEnumerable<KeyChange> changes)
    {
        List<KeyChange>? news = null;
        foreach (var change in changes)
        {
            // Without a revision it is not known whether a value is new, so it is reported to be safe.
            var isKnown = _known.TryGetValue(change.Key, out var known);
            if (known.Revision > 0 && change.Revision <= known.Revision)
            {
                continue;
            }

            var follows = change.Revision > 1
                && (isKnown ? change.Revision == Math.Max(known.Revision, 1) + 1 : change.Entry is { Version: 1 });
            (news ??= []).Add(follows ? change : change with { HasGap = true });
            _known[change.Key] = new Known(change.Revision, change.Entry is not null, known.Scan);
            if (change.Entry is null)
            {
                AddDeleted(change);
            }
        }

        return news is null ? null : new WatchBatch(news, 0);
    }

    private void AddDeleted(KeyChange change)
    {
        _deleted.Enqueue((change.Key, change.Revision));
        if (_deleted.Count > MaxDeleted && _deleted.Dequeue() is var (key, revision)
            && _known.TryGetValue(key, out var known) && !known.IsPresent && known.Revision == revision)
        {
            _known.Remove(key);
        }
    }

    /// <param name="Scan">The number of the last scan that listed it.</param>
    private readonly record struct Known(long Revision, bool IsPresent, int Scan);
}
