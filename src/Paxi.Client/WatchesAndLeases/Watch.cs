using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Client.Sessions;
using Paxi.Core.Commands;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// A watch of a key range: the cursor and buffer of one listener. While the watch is up to date, a
/// <see cref="WatchChannel"/> fills the buffer. If the buffer is full or the watch starts in the past, it catches up by
/// reading one page itself whenever the listener asks.
/// </summary>
internal sealed class Watch
{
    /// <summary>A buffer that holds this much takes no further page.</summary>
    public const int BufferBytes = 1 << 20;

    private const int BytesOfChange = 128;

    /// <summary>A watch without a reply for this long is stale. It allows time for a failover.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);

    private readonly StoreClient _store;
    private readonly WatchOptions _options;
    private readonly Signal _changed;
    private readonly Lock _gate = new();
    private readonly Queue<(WatchBatch Batch, long Bytes)> _buffer = new();
    private long _bytes;
    private WatchCursor _cursor;
    private bool _isShared;
    private long _seen;
    private long _nameShare;

    /// <summary>Set where each key has its own log. The cursor is then a position in one replica's feed.</summary>
    private KeyCursor? _keys;

    /// <summary>The revision of the last batch that the listener got.</summary>
    private long _delivered;

    /// <summary>Ends the watch when its buffer is empty.</summary>
    private PaxiFailedException? _failure;

    /// <summary>Whether the listener is waiting, so that the next batch will not stay in the buffer.</summary>
    private bool _isAsked;

    /// <summary>
    /// The last batch has part of the cursor's revision, so the listener is notified when that revision is complete.
    /// </summary>
    private bool _isUnfinished;

    /// <summary>Set until it has read all that the nearest replica has executed.</summary>
    private bool _readsLocally;

    /// <summary>Where each key has its own log, how many of its own reads have failed since it last advanced.</summary>
    private int _failures;

    private long _failedAt = long.MaxValue;
    private long _answeredAt;

    private Watch(StoreClient store, KeyRange range, WatchOptions options)
    {
        (_store, _options, _changed) = (store, options, new Signal(store.Time));
        _readsLocally = options is { BeginsLocally: true, FromRevision: > 0 };

        // The bounds are keys of a dictionary, and the caller may reuse its arrays.
        Range = new KeyRange(range.Start.ToArray(), range.End.ToArray());
    }

    public KeyRange Range { get; }

    public bool WantsPrevious => _options.WantsPrevious;

    /// <summary>
    /// Where each key has its own log, whether its reads have <see cref="StoreCommand.IsPinned"/>. A watch whose read
    /// fails alternates between both kinds, so it tries the other replicas without moving the watches that are served.
    /// It does not change while the watch is in a channel.
    /// </summary>
    public bool IsPinned { get; private set; }

    /// <summary>
    /// Where each key has its own log, whether the replica reaches no quorum for the range. It does not change while
    /// the watch is in a channel.
    /// </summary>
    public bool IsCutOff { get; private set; }

    /// <summary>Null while the watch is catching up.</summary>
    public WatchCursor? SharedCursor
    {
        get
        {
            lock (_gate)
            {
                return _isShared ? _cursor : null;
            }
        }
    }

    /// <summary>The highest revision at which a read for this watch has found the store.</summary>
    public long Seen => Volatile.Read(ref _seen);

    /// <summary>
    /// Where each key has its own log, when its reads began to fail, in ticks of <see cref="StoreClient.Now"/>. It is
    /// the maximum while they succeed.
    /// </summary>
    public long FailedAt => Volatile.Read(ref _failedAt);

    private WatchBounds Bounds => _store.Watches.Bounds;

    private bool IsStale => IsCutOff || _store.Now - Volatile.Read(ref _answeredAt) > StaleAfter.Ticks;

    private bool IsProgressDue =>
        _options.Progress?.Wanted is { } wanted && _delivered < wanted && wanted < _cursor.Revision;

    public static IAsyncEnumerable<WatchBatch> BatchesAsync(
        StoreClient store, KeyRange range, WatchOptions options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegative(options.FromRevision);
        if (options.ProgressInterval is { } interval)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromMilliseconds(1), nameof(options));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(interval, TimeSpan.FromDays(1), nameof(options));
        }

        return ListenAsync(store, range, options, cancellation);
    }

    public static async IAsyncEnumerable<KeyChange> ChangesAsync(
        StoreClient store, KeyRange range, long fromRevision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var options = new WatchOptions { FromRevision = fromRevision };
        await foreach (var batch in BatchesAsync(store, range, options, cancellation).ConfigureAwait(false))
        {
            foreach (var change in batch.Changes)
            {
                yield return change;
            }
        }
    }

    /// <summary>The approximate memory that the changes take.</summary>
    public static long SizeOf(IReadOnlyList<KeyChange> changes)
    {
        var bytes = 0L;
        for (var at = 0; at < changes.Count; at++)
        {
            var change = changes[at];
            bytes += BytesOfChange + (2 * change.Key.Length) + (change.Entry?.Value.Length ?? 0)
                + (change.Previous?.Value.Length ?? 0);
        }

        return bytes;
    }

    /// <summary>
    /// Receives from its channel all changes of its range from <paramref name="start"/> up to <paramref name="end"/>.
    /// </summary>
    /// <param name="revision">The store's revision when it answered.</param>
    public void Offer(IReadOnlyList<KeyChange> changes, long bytes, WatchCursor start, WatchCursor end, long revision)
    {
        Volatile.Write(ref _answeredAt, _store.Now);
        lock (_gate)
        {
            if (_keys is null)
            {
                Volatile.Write(ref _seen, Math.Max(_seen, revision));
            }
            else if (_isShared && _cursor.Index != end.Index)
            {
                // The page is from another feed.
                Release();
            }

            // Changes do not carry their index, so a watch in the middle of a revision needs a page that begins exactly
            // there.
            if (!_isShared || _cursor.IsBefore(start) || !_cursor.IsBefore(end)
                || (_keys is null && _cursor.Index > 0 && _cursor != start))
            {
                return;
            }

            if (changes.Count > 0 && !_isAsked && (_bytes >= BufferBytes || !Bounds.HasRoom(_bytes, bytes)))
            {
                Release();
                return;
            }

            if (_keys is null)
            {
                Take(changes, bytes, end);
            }
            else
            {
                TakeKeys(_keys.Follow(changes, end));
                if (_keys.HasUncertainKeys)
                {
                    Release();
                }
            }
        }
    }

    /// <summary>The store has gone back to that revision. A watch that has seen a later one fails.</summary>
    public void Reset(long revision)
    {
        lock (_gate)
        {
            if (_seen > revision)
            {
                _failure ??= StoreRefusedException.WentBack(_seen, revision);
                Release();
            }
        }
    }

    /// <summary>Called when the listener requests the progress in <see cref="WatchProgress.Wanted"/>.</summary>
    public void CatchUp()
    {
        if (SharedCursor?.Revision <= _options.Progress?.Wanted)
        {
            _store.Watches.CatchUp(this);
        }

        _changed.Set();
    }

    /// <summary>Leaves the channel, so that the watch catches up with its own reads.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _isShared = false;
            _store.Watches.Remove(this);
        }

        _changed.Set();
    }

    /// <summary>Leaves the channel. Its next read is pinned, because a refusal of that comes at once.</summary>
    public void OnChannelRefused()
    {
        lock (_gate)
        {
            if (_isShared)
            {
                Release();
                IsPinned = _keys is not null;
            }
        }
    }

    private static async IAsyncEnumerable<WatchBatch> ListenAsync(
        StoreClient store, KeyRange range, WatchOptions options,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var watch = new Watch(store, range, options);
        options.Progress?.Attach(watch);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, store.Closed);
        using var waking = ended.Token.UnsafeRegister(static changed => ((Signal)changed!).Set(), watch._changed);
        try
        {
            var batch = await watch.BeginAsync(cancellation).ConfigureAwait(false);
            while (true)
            {
                watch._delivered = batch.Revision;
                yield return watch.IsStale ? batch with { IsStale = true } : batch;

                // Otherwise every waiting watch would keep its last page in memory.
                batch = null;
                batch = await watch.NextAsync(cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            watch.Release();
            watch.Bounds.Count(-watch._bytes);
            options.NameBudget?.Return(watch._nameShare);
        }
    }

    private async Task<WatchBatch> BeginAsync(CancellationToken cancellation)
    {
        try
        {
            if (!_store.Watches.IsPerKey)
            {
                return await BeginInTotalOrderAsync(cancellation).ConfigureAwait(false);
            }
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoOrder)
        {
            // The keys may have their own logs. If not, the next command is refused too.
        }

        if (WantsPrevious || (_options.FromRevision > 0 && !Range.IsSingle))
        {
            throw StoreRefusedException.Of(StoreFault.NoOrder,
                "the protocol has no total order, so a watch has no previous values, and only a watch of "
                + "one key can begin at a revision; watch from now on, and then scan "
                + "(docs/concepts/per-object-store.md)");
        }

        // It joins a channel right away, or the replica could close its feed before the listener asks again.
        _keys = new KeyCursor(
            Range, _options.FromRevision, _options.NameBudget is null ? null : NameBudget.DeletedBytes)
        {
            InitialState = _options.OnInitialState is null ? null : new(),
        };
        IsPinned = true;
        using var reservation = _options.OnInitialState is null ? null : new PageReservation(Bounds);
        while (!_keys.IsUpToDate && _buffer.Count == 0)
        {
            await ReadKeysAsync(_keys, reservation, cancellation).ConfigureAwait(false);
            if (_failure is { } failure)
            {
                throw failure;
            }

            while (_keys.InitialState?.TryDequeue(out var state) == true)
            {
                await _options.OnInitialState!(state).ConfigureAwait(false);
            }
        }

        _store.Watches.IsPerKey = true;
        return new WatchBatch([], 0);
    }

    private async Task<WatchBatch> BeginInTotalOrderAsync(CancellationToken cancellation)
    {
        var from = _options.FromRevision;
        var page = await ReadAsync(new WatchCursor(from, 0), cancellation).ConfigureAwait(false);

        // A watch that starts in the future joins the others, and drops the changes before its first revision.
        var isAhead = from == 0 || from > page.Revision;
        TakeOwn(isAhead ? page with { NextRevision = page.Revision + 1, NextIndex = 0 } : page);
        return new WatchBatch([], isAhead ? page.Revision : from - 1);
    }

    private async ValueTask<WatchBatch> NextAsync(CancellationToken cancellation)
    {
        var progressAt = _options.ProgressInterval is { } interval ? _store.Now + interval.Ticks : (long?)null;
        while (true)
        {
            _store.ThrowIfEnded(cancellation);
            var wait = progressAt is { } at ? TimeSpan.FromTicks(at - _store.Now) : (TimeSpan?)null;
            WatchCursor? own;
            lock (_gate)
            {
                if (_buffer.TryDequeue(out var next))
                {
                    _bytes -= next.Bytes;
                    Bounds.Count(-next.Bytes);
                    return next.Batch;
                }

                if (_failure is { } failure)
                {
                    throw failure;
                }

                _isAsked = !(wait < TimeSpan.FromMilliseconds(1) / 2) && !IsProgressDue;
                if (!_isAsked)
                {
                    return new WatchBatch([], _keys is null ? _cursor.Revision - 1 : 0);
                }

                own = _isShared ? null : _cursor;
            }

            if (own is not null && _keys is not null)
            {
                await ReadKeysAsync(_keys, reservation: null, cancellation).ConfigureAwait(false);
            }
            else if (own is { } cursor)
            {
                TakeOwn(await ReadAsync(cursor, cancellation).ConfigureAwait(false));
            }
            else if (BlockingCall.IsActive)
            {
                WaitBlocking();
            }
            else
            {
                await _changed.WaitAsync(wait ?? Timeout.InfiniteTimeSpan, CancellationToken.None)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>Channels run on the thread pool. While that is starved, the watch reads for itself.</summary>
    private void WaitBlocking()
    {
        var probe = Task.Factory.StartNew(
            static () => { }, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
        if (!_changed.Wait(WatchChannel.PollInterval * 1.5) && !probe.IsCompleted)
        {
            Release();
        }
    }

    private async Task<ChangesResult> ReadAsync(WatchCursor from, CancellationToken cancellation)
    {
        // A read from the current revision returns no changes. Blocking reads are bounded by their threads.
        var reads = from.Revision == 0 || BlockingCall.IsActive ? null : Bounds.Reads;
        await (reads?.WaitAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            var (read, seen) = (from.Read([Range], WantsPrevious), Seen);
            if (_readsLocally)
            {
                var local = await _store
                    .DoWithRetriesAsync<ChangesResult>(read with { Mode = ReadMode.Any }, cancellation)
                    .ConfigureAwait(false);
                _readsLocally = local.NextRevision <= local.Revision;

                // A replica that is behind the cursor says nothing about the store.
                if (local.Revision >= Math.Max(seen, from.Revision - 1))
                {
                    return local;
                }
            }

            var page = await _store.DoWithRetriesAsync<ChangesResult>(read, cancellation).ConfigureAwait(false);
            return page.Revision >= seen ? page : throw StoreRefusedException.WentBack(seen, page.Revision);
        }
        finally
        {
            reads?.Release();
        }
    }

    private async Task ReadKeysAsync(KeyCursor keys, PageReservation? reservation, CancellationToken cancellation)
    {
        if (keys.Pauses)
        {
            await _store.SleepAsync(KeyCursor.PollInterval, cancellation).ConfigureAwait(false);
            _store.ThrowIfEnded(cancellation);
        }

        var command = keys.Next(WatchHold.AtOnce);
        if (reservation is not null && command is ScanKeys scan)
        {
            command = scan with { Limit = reservation.Limit };
        }

        if (await TrySendAsync(keys, command, cancellation).ConfigureAwait(false) is not { } reply)
        {
            return;
        }

        if (reply.Store is KeyPage page
            && reservation?.TryHold(page.Keys.Select(static key => (key.Key, key.Entry))) == false)
        {
            return;
        }

        lock (_gate)
        {
            TakeKeys(keys.Take(reply));
            if (_failure is null && keys is { IsUpToDate: true, Pauses: false })
            {
                _isShared = true;
                _store.Watches.Add(this);
            }
        }

        if (reply.Outcome != Outcome.Done)
        {
            await _store.PauseAsync(failures: 0, cancellation).ConfigureAwait(false);
        }
        else if (reply.Store is KeyPage && _options.OnPageListed is { } onListed)
        {
            await onListed().ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt. Returns null if the command is to be sent again.</summary>
    private async Task<Reply?> TrySendAsync(KeyCursor keys, StoreCommand command, CancellationToken cancellation)
    {
        var reads = BlockingCall.IsActive ? null : _failures > 0 || keys.IsConfirming ? Bounds.SlowReads : Bounds.Reads;
        await (reads?.WaitAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _store.Closed);
            var sent = command with { HasPriority = !keys.IsConfirming, IsPinned = IsPinned && command.FollowsWatches };
            var reply = await _store.SendAsync(sent, ended.Token).ConfigureAwait(false);
            if (reply.Outcome == Outcome.Done)
            {
                // A replica may open its feed and then refuse the scan.
                _failures = command is ReadChanges { FromRevision: 0 } ? _failures : 0;
                Volatile.Write(ref _failedAt, long.MaxValue);
                Volatile.Write(ref _answeredAt, _store.Now);
                IsCutOff = command is ReadChanges ? WatchHold.CutOffRanges(reply) > 0 : IsCutOff;
                return reply;
            }

            _store.ThrowIfEnded(cancellation);
            if (keys.Survives(command, reply))
            {
                _failures += KeyCursor.IsRefusedScan(command, reply) && !keys.IsConfirming ? 1 : 0;
                return reply;
            }

            if (!_store.IsTransient(reply))
            {
                throw StoreClient.Fault(reply, isRead: true);
            }

            IsPinned = !IsPinned;
            Volatile.Write(ref _failedAt, Math.Min(_failedAt, _store.Now));
            if (_failures++ > 0)
            {
                // It keeps its slot, which limits the rate of attempts however many watches fail.
                await _store.PauseAsync(_failures - 2, ended.Token).ConfigureAwait(false);
            }

            return null;
        }
        finally
        {
            reads?.Release();
        }
    }

    private void TakeKeys(WatchBatch? batch)
    {
        _cursor = _keys!.Position;
        if (_options.NameBudget?.TryGrow(ref _nameShare, _keys.NameBytes) == false)
        {
            _failure = NameBudget.Refusal();
            _keys.Abandon();
            Release();
        }
        else if (batch is not null)
        {
            Enqueue(batch, SizeOf(batch.Changes));
        }
    }

    private void Enqueue(WatchBatch batch, long bytes)
    {
        _buffer.Enqueue((batch, bytes));
        (_bytes, _isAsked) = (_bytes + bytes, false);
        Bounds.Count(bytes);
        _changed.Set();
    }

    private void TakeOwn(ChangesResult page)
    {
        Volatile.Write(ref _answeredAt, _store.Now);
        lock (_gate)
        {
            Volatile.Write(ref _seen, Math.Max(_seen, page.Revision));
            Take(page.Changes, SizeOf(page.Changes), WatchCursor.After(page));
            if (page.NextRevision > page.Revision)
            {
                _isShared = true;
                _store.Watches.Add(this);
            }
        }
    }

    private void Take(IReadOnlyList<KeyChange> changes, long bytes, WatchCursor end)
    {
        var first = Math.Max(_cursor.Revision, _options.FromRevision);
        if (changes.Count > 0 && changes[0].Revision < first)
        {
            changes = From(first, changes);
        }

        var finishes = _isUnfinished && end.Revision > _cursor.Revision;
        _cursor = end;
        if (changes.Count > 0 || finishes)
        {
            _isUnfinished = changes.Count > 0 && changes[^1].Revision == end.Revision;
            Enqueue(new WatchBatch(changes, end.Revision - 1), bytes);
        }
        else if (IsProgressDue)
        {
            _changed.Set();
        }
    }

    private static KeyChange[] From(long revision, IReadOnlyList<KeyChange> changes) =>
        [.. changes.SkipWhile(change => change.Revision < revision)];
}
