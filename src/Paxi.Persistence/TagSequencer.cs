using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using static Paxi.Persistence.StoredFormat;

namespace Paxi.Persistence;

/// <summary>Gives offsets to the tagged appends of one journal plugin, and commits them in groups.</summary>
/// <remarks>
/// A transaction requires that its offsets exceed the highest one in the store, and advances that. Offsets therefore
/// rise in the order of commits, even if a command is delayed, and no event can appear behind a reader. The plugin has
/// one such transaction in flight, so its own actors never compete. The queue has at most one append for each
/// persistence ID, and the call timeout of the plugin limits how long it stays there.
/// </remarks>
internal sealed class TagSequencer(string root, ITimeProvider time)
{
    /// <summary>
    /// More than 1,024 conditions and operations would raise the feature level, preventing rollback. This leaves room
    /// for those that <see cref="AttemptAsync"/> puts around the appends.
    /// </summary>
    private const int PartsPerGroup = 1016;

    private const int BytesPerGroup = 1 << 20;
    private const int MaxAttempts = 1000;

    private readonly string _key = TagIndex.OffsetKey(root);
    private readonly KeyRange _unusedKey = KeyRange.Of($"{root}%");
    private readonly OffsetClock _clock = new();
    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _queue = [];
    private bool _isRunning;

    /// <summary>The revision that the clock has last observed, or 0 if it must be read.</summary>
    private long _revision;

    /// <returns>The result of the append's own transaction, whose condition does not affect the others.</returns>
    public Task<ConditionalResult> CommitAsync(IPaxiClient client, Append append, CancellationToken cancellation)
    {
        var waiting = new Waiting(append, new(TaskCreationOptions.RunContinuationsAsynchronously), cancellation);
        lock (_gate)
        {
            _queue.Enqueue(waiting);
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(() => RunAsync(client), CancellationToken.None);
            }
        }

        return waiting.Result.Task;
    }

    private async Task RunAsync(IPaxiClient client)
    {
        for (var group = new List<Waiting>(); group.Count > 0 || KeepsRunning();)
        {
            try
            {
                await CommitGroupAsync(client, group).ConfigureAwait(false);
                group.Clear();
            }
            catch (Exception fault)
            {
                // The smaller appends may still fit. Trying each one alone would take too long in a full store.
                var maxBytes = fault is StoreRefusedException { Fault: StoreFault.Full }
                    ? group.Max(static one => one.Append.Bytes) / 2
                    : 0;
                bool Fails(Waiting waiting) => waiting.Append.Bytes > maxBytes;
                group.FindAll(Fails).ForEach(waiting => waiting.Result.TrySetException(fault));
                group.RemoveAll(Fails);
            }
        }
    }

    private bool KeepsRunning()
    {
        lock (_gate)
        {
            return _isRunning = _queue.Count > 0;
        }
    }

    /// <summary>Only a transaction that certainly had no effect is repeated.</summary>
    private async Task CommitGroupAsync(IPaxiClient client, List<Waiting> group)
    {
        var start = time.HighResMonotonicClock;

        // The rest of a refused group does not grow, because further large appends could delay it indefinitely.
        var maxBytes = group.Count == 0 ? BytesPerGroup : 0;
        for (var attempt = 1; FillGroup(group, maxBytes); attempt++)
        {
            // An attempt fails if the known revision was compacted. After a fresh read it is 0, which cannot fail.
            var knownRevision = _revision;
            if (knownRevision == 0)
            {
                var (stored, revision) =
                    await client.ReadNumberAsync(_key, marker: null, CancellationToken.None).ConfigureAwait(false);
                _clock.Observe(stored, revision, start);
                _revision = revision;
            }

            ConditionalResult result;
            long highest;
            try
            {
                (result, highest) = await AttemptAsync(client, group, knownRevision).ConfigureAwait(false);
            }
            catch (StoreRefusedException refused)
                when (knownRevision != 0 && refused.Fault is StoreFault.Compacted or StoreFault.FutureRevision)
            {
                _revision = 0;
                continue;
            }

            _revision = result.Revision;
            _clock.Observe(highest, result.Revision, result.Succeeded ? time.HighResMonotonicClock : start);
            if (result.Succeeded)
            {
                foreach (var (waiting, own) in group.Zip(result.Results))
                {
                    waiting.Result.SetResult((ConditionalResult)own);
                }

                return;
            }

            if (attempt >= MaxAttempts)
            {
                throw new IOException($"Tagged events were not stored, because other processes advanced '{_key}' "
                    + $"first in {MaxAttempts} attempts. Write tagged events from fewer processes.");
            }
        }
    }

    /// <param name="knownRevision">A revision that must still be in the history, or 0.</param>
    private async Task<(ConditionalResult Result, long Highest)> AttemptAsync(
        IPaxiClient client, List<Waiting> group, long knownRevision)
    {
        var first = _clock.Propose(time.HighResMonotonicClock, time.Now);
        var (next, operations) = (first, new List<StoreOperation>(group.Count + 1));
        foreach (var (append, _, _) in group)
        {
            operations.Add(append.At(next));
            next += append.Events;
        }

        operations.Add(new Put(_key, Encoding.UTF8.GetBytes(Sortable(next - 1))));
        var key = KeyRange.Of(_key);

        // The condition is negated, because every comparison with the value of an absent key is false.
        var isOvertaken = Condition.Holds(_key, Sortable(first - 1)) with { Relation = Relation.Greater };
        var hasFloor = new Condition(key, EntryField.ModRevision, Relation.Less) { Number = _clock.NextStep };
        var commit = new Conditional([hasFloor], operations, [new Scan(key)]);

        // `paxi bump-revision` raises the floor of offsets without writing a key, but it compacts the history. So
        // this scan of an unused key at the known revision fails after a bump, and the revision is read again.
        var probe = new Scan(_unusedKey) { Revision = knownRevision };
        var outer = await client
            .TransactIfAsync([isOvertaken], [new Scan(key)], [probe, commit], CancellationToken.None)
            .ConfigureAwait(false);
        var result = outer.Results[^1] is ConditionalResult inner
            ? inner with { Revision = outer.Revision }
            : outer with { Succeeded = false };
        return (result, result.Succeeded ? next - 1 : NumberIn((ScanResult)result.Results[0]));
    }

    /// <summary>Drops the cancelled appends and adds those that fit. A large append forms a group of its own.</summary>
    /// <returns>Whether the group has any append.</returns>
    private bool FillGroup(List<Waiting> group, int maxBytes)
    {
        group.RemoveAll(static waiting => waiting.EndIfCancelled());
        var (parts, bytes) = (group.Sum(static one => one.Append.Parts), group.Sum(static one => one.Append.Bytes));
        lock (_gate)
        {
            while (_queue.TryPeek(out var next) && (group.Count == 0
                || (parts + next.Append.Parts <= PartsPerGroup && bytes + next.Append.Bytes <= maxBytes)))
            {
                if (!_queue.Dequeue().EndIfCancelled())
                {
                    group.Add(next);
                    (parts, bytes) = (parts + next.Append.Parts, bytes + next.Append.Bytes);
                }
            }
        }

        return group.Count > 0;
    }

    /// <param name="Events">How many offsets it takes.</param>
    /// <param name="Parts">The conditions and operations of its transaction, including the transaction itself.</param>
    /// <param name="Bytes">An upper bound of the encoded size.</param>
    /// <param name="At">Creates the transaction from the offset of its first event.</param>
    public sealed record Append(long Events, int Parts, long Bytes, Func<long, Conditional> At);

    private sealed record Waiting(
        Append Append, TaskCompletionSource<ConditionalResult> Result, CancellationToken Cancellation)
    {
        public bool EndIfCancelled() => Cancellation.IsCancellationRequested && Result.TrySetCanceled(Cancellation);
    }
}
