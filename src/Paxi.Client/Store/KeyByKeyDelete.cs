using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Deletes a range where the protocol has no total order, which is not atomic. It scans the range, and keeps a window
/// of single-key deletes in flight while it reads the next page. If the range has several pages, it first lets a
/// <see cref="SweepDelete"/> erase most of them. An instance runs once.
/// </summary>
internal sealed class KeyByKeyDelete(StoreClient store, KeyRange range)
{
    /// <summary>Why the delete stops if its <see cref="Guard"/> does not hold.</summary>
    public static readonly Reply GuardFailed =
        Replies.Failed("the lock is no longer held", FailureKind.FailedPrecondition);

    /// <summary>
    /// The range deletes of one client share this limit, which leaves half of its default window to other commands.
    /// </summary>
    internal const int MaxInFlight = 4096;

    /// <summary>Guarded deletes are transactions on one shared key, so a long queue of them would time out.</summary>
    private const int MaxGuardedInFlight = 64;

    /// <summary>Each plain <see cref="Delete"/> may return a previous value of 1 MiB.</summary>
    private const int MaxPlainInFlight = 128;

    /// <summary>What a delete counts in the congestion window, which thus grows to <see cref="MaxInFlight"/>.</summary>
    private const int Weight = CongestionWindow.MaxBytes / MaxInFlight;

    /// <summary>Keeps the deletes from timing out in the queue of a slow cluster.</summary>
    private readonly CongestionWindow _congestion = new(timeout: TimeSpan.Zero);
    private readonly Queue<(string Key, Task<Reply> Reply, long SentAt, int InFlight)> _inFlight = new();
    private long _deleted;
    private Reply? _stop;

    /// <summary>The conditions of each delete, which all name the record of one lock.</summary>
    public IReadOnlyList<Condition> Guard { get; init; } = [];

    /// <summary>The timeout of each command, or null for the client's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Called before each page and after each sweep, with the number of keys deleted so far.</summary>
    public Action<long>? OnPage { get; init; }

    private KeyRange? GuardKey => Guard is [var first, ..] ? first.Range : null;

    /// <summary>Stops at the first command that does not succeed, and waits for those that it has sent.</summary>
    public async Task<RangeDeletion> RunAsync(CancellationToken cancellationToken)
    {
        store.CountDeletes(1);
        try
        {
            await DeletePagesAsync(cancellationToken).ConfigureAwait(false);
            await AwaitDeletesAsync(remaining: 0).ConfigureAwait(false);

            // The other deletes need the record of the lock, so it goes last.
            if (_stop is null && GuardKey is { } record && range.Contains(record.Start.Span))
            {
                var reply = await store.SendCommandAsync(Guarded(record), cancellationToken).ConfigureAwait(false);
                Record(record.ToString(), reply);
            }

            return new RangeDeletion(_deleted, _stop);
        }
        finally
        {
            store.CountDeletes(-1);
        }
    }

    /// <summary>Only the deleted value shows whether a lock was released, so that its key does not count.</summary>
    private static DeleteRange DeleteOf(KeyRange key) =>
        new(key) { WantsPrevious = LockWrites.IsStateKey(key.Start.Span) };

    private static long CountOf(DeleteResult result) =>
        result.Deleted - result.Previous.Count(static entry => !LockEntries.IsShown(entry));

    private async Task DeletePagesAsync(CancellationToken cancellationToken)
    {
        // A sweep cannot check a guard.
        var sweeps = Guard is [] ? new SweepDelete(store, Timeout, OnErased) : null;
        var rest = range;
        for (var reading = ReadAsync(rest, cancellationToken); reading is not null;)
        {
            var (page, failure) = await reading.ConfigureAwait(false);
            _stop ??= failure;
            if (page is null || _stop is not null)
            {
                return;
            }

            OnPage?.Invoke(_deleted);
            if (page.HasMore && sweeps?.MayErase(rest) == true)
            {
                var before = _deleted;
                _stop = await sweeps.RunAsync(rest, cancellationToken).ConfigureAwait(false);
                if (_stop is not null || _deleted > before)
                {
                    reading = _stop is null ? ReadAsync(rest, cancellationToken) : null;
                    continue;
                }
            }

            rest = page.HasMore ? range.After(page.Entries[^1].Key) : rest;
            reading = page.HasMore ? ReadAsync(rest, cancellationToken) : null;
            foreach (var entry in page.Entries.Where(entry => GuardKey is null || KeyRange.Of(entry.Key) != GuardKey))
            {
                var (command, maxInFlight) = DeleteOf(entry);
                var congestionLimit = (int)(_congestion.LimitAt(store.Now) / Weight);
                var window = Math.Clamp(maxInFlight / store.RunningDeletes, 1, congestionLimit);
                await AwaitDeletesAsync(remaining: window - 1).ConfigureAwait(false);
                if (_stop is not null)
                {
                    return;
                }

                var sent = store.SendCommandAsync(command, cancellationToken);
                _inFlight.Enqueue((entry.Key, sent, store.Now, _inFlight.Count + 1));
            }
        }
    }

    private void OnErased(long count)
    {
        _deleted += count;
        OnPage?.Invoke(_deleted);
    }

    /// <summary>An unanswered scan counts as failed, because it changes nothing.</summary>
    private async Task<(ScanResult? Page, Reply? Failure)> ReadAsync(KeyRange rest, CancellationToken cancellationToken)
    {
        try
        {
            var scan = new Scan(rest) { KeysOnly = true, IncludesReleasedLocks = true, Timeout = Timeout };
            return (await store.ScanPageAsync(scan, cancellationToken).ConfigureAwait(false), null);
        }
        catch (PaxiException fault)
        {
            return (null, fault.Reply with { Outcome = Outcome.Failed });
        }
        catch (OperationCanceledException cancelled) when (cancelled.InnerException is PaxiException fault)
        {
            return (null, fault.Reply with { Outcome = Outcome.Failed });
        }
    }

    private (Command Command, int MaxInFlight) DeleteOf(StoreEntry entry)
    {
        if (Guard is not [])
        {
            return (Guarded(KeyRange.Of(entry.Key)), MaxGuardedInFlight);
        }

        // A DeleteRange need not return a value, but needs revisions. Only a key with one shows that they are enabled.
        if (entry.ModRevision <= 0)
        {
            return (new Delete(entry.Key) { Timeout = Timeout }, MaxPlainInFlight);
        }

        var delete = DeleteOf(KeyRange.Of(entry.Key)) with { Timeout = Timeout };
        return (delete, delete.WantsPrevious ? MaxPlainInFlight : MaxInFlight);
    }

    private Conditional Guarded(KeyRange key) => new(Guard, [DeleteOf(key)], []) { Timeout = Timeout };

    /// <summary>Also records the deletes that have ended already, so that a failure is noticed early.</summary>
    private async ValueTask AwaitDeletesAsync(int remaining)
    {
        while (_inFlight.TryPeek(out var oldest) && (_inFlight.Count > remaining || oldest.Reply.IsCompleted))
        {
            Record(oldest.Key, await _inFlight.Dequeue().Reply.ConfigureAwait(false));
            var now = store.Now;
            _congestion.OnAnswered(Weight, oldest.InFlight * Weight, now - oldest.SentAt, now);
        }
    }

    private void Record(string key, Reply reply)
    {
        if (reply.Outcome == Outcome.Failed)
        {
            _stop ??= reply;
        }
        else if (reply.Outcome == Outcome.Unknown)
        {
            // This replaces a failure, because the count is no longer exact.
            _stop = reply;
        }
        else if (reply.Store is ConditionalResult { Succeeded: false })
        {
            _stop ??= GuardFailed;
        }
        else
        {
            _deleted += reply.Store switch
            {
                DeleteResult result => CountOf(result),
                ConditionalResult { Results: [DeleteResult result] } => CountOf(result),
                _ => reply.Value is { } value && !LockEntries.IsReleased(key, value.Span) ? 1 : 0,
            };
        }
    }
}

/// <summary>How a <see cref="KeyByKeyDelete"/> has ended.</summary>
/// <param name="Deleted">A lower bound if the outcome of <paramref name="Stop"/> is unknown.</param>
/// <param name="Stop">Why keys may remain; null if the delete is complete.</param>
internal sealed record RangeDeletion(long Deleted, Reply? Stop)
{
    /// <summary>Whether it stopped, and certainly deleted nothing.</summary>
    public bool HasFailed => Deleted == 0 && Stop?.Outcome == Outcome.Failed;

    /// <summary>Describes a delete that stopped partway.</summary>
    public string PartialError => FormattableString.Invariant(
        $"at least {Deleted} keys were deleted, and others may remain: {Stop?.Error}; repeat it to delete the rest");
}
