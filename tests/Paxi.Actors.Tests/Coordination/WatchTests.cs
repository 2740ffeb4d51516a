using System.Runtime.InteropServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>Each change once and in order, whatever is lost and however slow the listener is.</summary>
public sealed class WatchTests : IDisposable
{
    private readonly UnsteadyClient _store = new();
    private readonly CancellationTokenSource _timeout = new(UnsteadyClient.WaitTimeout);

    public void Dispose()
    {
        _store.Dispose();
        _timeout.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "swarm")]
    public async Task Watches_that_begin_anywhere_see_every_change_once_while_half_of_the_reads_are_lost(int seed)
    {
        var random = new Random(seed);
        string[] keys = ["a", "a/1", "a/2", "b", "b/1", "é", "\uffff", "😀"];
        KeyRange[] ranges =
            [KeyRange.All, KeyRange.Of("a"), KeyRange.Prefix("a/"), KeyRange.Between("a/2", "é"), KeyRange.From("\uffff")];
        var (log, large) = (new List<(long Revision, string Key)>(), new byte[600_000]);
        var watches = new List<(KeyRange Range, long From, Task<List<(long, string)>> Seen)>();
        _store.LoseHalf(seed);
        for (var step = 0; step < 100; step++)
        {
            // With their previous values some revisions are larger than a page.
            var isLarge = step % 40 < 2;
            var some = keys.Where(_ => random.Next(3) == 0).Take(3).DefaultIfEmpty("a").ToArray();
            var revision = Write(isLarge ? keys[..3] : some, isLarge ? large : []);
            if (step % 4 == 1)
            {
                var (range, from) = (ranges[random.Next(ranges.Length)], random.NextInt64(1, revision + 3));
                watches.Add((range, from, ListenAsync(range, from, wantsPrevious: step % 8 == 1)));
                await Task.Delay(1);
            }
        }

        Write(keys, "end"u8.ToArray());
        foreach (var (range, from, seen) in watches)
        {
            Assert.Equal(
                log.Where(change => change.Revision >= from && range.Contains(KeyRange.Of(change.Key).Start.Span)), await seen);
        }

        Assert.All(_store.Sent.Cast<ReadChanges>(), static read =>
            Assert.Equal(WatchHold.ChannelOf(read) is null ? ReadMode.Log : ReadMode.Any, read.Mode));

        long Write(string[] written, byte[] value)
        {
            var revision = _store.Do<StoreResult>(new Conditional([], [.. written.Select(key => new Put(key, value))], [])).Revision;
            log.AddRange(written.Select(key => (revision, key)));
            return revision;
        }
    }

    [Fact]
    [Trait("Category", "swarm")]
    public async Task Thousands_of_watches_share_a_few_commands()
    {
        var watches = await Task.WhenAll(Enumerable.Range(0, 2500).Select(number => BeginAsync(KeyRange.Of($"k{number}"))));
        _store.Sent.Clear();
        for (var number = 0; number < watches.Length; number++)
        {
            _store.Put($"k{number}");
        }

        for (var number = 0; number < watches.Length; number++)
        {
            Assert.Equal($"k{number}", Assert.Single((await NextAsync(watches[number])).Changes).Key);
        }

        await UnsteadyClient.UntilAsync(() => Sizes().Contains(2500 - (2 * WatchChannels.MaxRanges)));
        Assert.Equal(1024, Sizes().Max());

        IEnumerable<int> Sizes() => _store.Sent.OfType<ReadChanges>().Select(static read => read.Ranges.Count);
    }

    [Fact]
    public async Task A_listener_that_does_not_ask_keeps_little_delays_nobody_and_ends_when_it_is_behind_the_history()
    {
        await using var slow = await BeginAsync(KeyRange.All);
        await using var quick = await BeginAsync(KeyRange.All);
        await using var idle = await BeginAsync(KeyRange.Of("idle"));
        var last = 0L;
        for (var number = 0; number < 20; number++)
        {
            last = _store.Put("k", new string('x', WatchBuffer.MaxBytes / 4));
            Assert.Equal(last, (await NextAsync(quick)).Revision);
        }

        _store.Do<StoreResult>(new Compact(last));
        for (var buffered = 0; buffered < 4; buffered++)
        {
            Assert.Equal(2 + buffered, (await NextAsync(slow)).Revision);
        }

        var refusal = await Assert.ThrowsAsync<StoreRefusedException>(() => NextAsync(slow));
        Assert.Equal((StoreFault.Compacted, last), (refusal.Fault, refusal.OldestRevision));
        Assert.Equal(_store.Put("idle"), (await NextAsync(idle)).Revision);
    }

    [Fact]
    public async Task Changes_that_a_late_page_repeats_take_no_room_in_the_buffer()
    {
        var reader = new TotalOrderWatchReader(StoreClient.Of(_store), KeyRange.All, new(), new WatchBounds());
        var start = new WatchCursor(await reader.BeginAsync(_timeout.Token) + 1, 0);
        for (var puts = 0; puts < 2; puts++)
        {
            _store.Put("k", new string('x', WatchBuffer.MaxBytes / 5 * 2));
            var page = _store.Do<ChangesResult>(start.Read([KeyRange.All], wantsPrevious: false));
            reader.Take(new(page.Changes, WatchBuffer.SizeOf(page.Changes), start, WatchCursor.After(page), 0));
        }

        Assert.True(reader.Buffer.HasRoom(bytes: 1));
    }

    [Fact]
    public async Task A_buffered_change_does_not_hold_on_to_the_page_that_it_shared_with_other_watches()
    {
        var options = new WatchOptions { WantsPrevious = true };
        _store.Put("small", "u");
        await using var slow = await BeginAsync(KeyRange.Of("small"), options);
        await using var quick = await BeginAsync(KeyRange.Of("large"), options);
        await UnsteadyClient.UntilAsync(() => _store.Sent.OfType<ReadChanges>().Any(static read => read.Ranges.Count == 2));
        _store.Do<StoreResult>(new Conditional([], [new Put("small", "v"u8.ToArray()), new Put("large", new byte[1 << 20])], []));
        await NextAsync(quick);

        var change = Assert.Single((await NextAsync(slow)).Changes);
        Assert.All([change.Entry!, change.Previous!], static entry =>
            Assert.Equal(1, MemoryMarshal.TryGetArray(entry.Value, out var held) ? held.Array!.Length : 0));
    }

    [Fact]
    public async Task A_watch_from_the_future_tells_of_its_progress_and_of_nothing_before_its_time()
    {
        await using var watch = await BeginAsync(
            KeyRange.All, new WatchOptions { FromRevision = 4, ProgressInterval = TimeSpan.FromSeconds(1) });
        Assert.Equal(1, watch.Current.Revision);
        _store.Put("early");
        _store.Put("early");
        while (watch.Current.Revision < 3)
        {
            var next = NextAsync(watch);
            _store.Clock.Advance(1);
            Assert.Empty((await next).Changes);
        }

        _store.Put("due");
        Assert.Equal("due", Assert.Single((await NextAsync(watch)).Changes).Key);
    }

    [Fact]
    public async Task Stalled_watchers_share_one_buffer_limit()
    {
        var slow = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => BeginAsync(KeyRange.All)));
        await using var quick = await BeginAsync(KeyRange.All);
        var large = _store.Put("k", new string('x', 1 << 20));
        Assert.Equal(large, (await NextAsync(quick)).Revision);
        Assert.Equal(_store.Put("k"), (await NextAsync(quick)).Revision);

        // Who has not kept it must read it, and so finds it compacted.
        _store.Do<StoreResult>(new Compact(large + 1));
        var ends = await Task.WhenAll(slow.Select(static watch => Record.ExceptionAsync(() => NextAsync(watch))));
        Assert.InRange(ends.Count(static end => end is null), 32, 64);
    }

    [Fact]
    public async Task A_watcher_that_received_part_of_a_revision_is_notified_when_it_is_complete()
    {
        Array.ForEach(["a", "b", "c", "d"], key => _store.Put(key, new string('x', 900_000)));
        var options = new WatchOptions { WantsPrevious = true };

        // With this one's changes the common page ends behind "b".
        await using var wide = await BeginAsync(KeyRange.All, options);
        await using var early = await BeginAsync(KeyRange.Of("a"), options);
        await using var late = await BeginAsync(KeyRange.Of("d"), options);
        var deleted = _store.Do<StoreResult>(new DeleteRange(KeyRange.All)).Revision;
        Assert.Equal(deleted, (await NextAsync(late)).Revision);
        var again = _store.Put("a");

        WatchBatch[] told = [await NextAsync(early), await NextAsync(early)];
        Assert.Equal([(1, deleted - 1), (0, deleted)], told.Select(static batch => (batch.Changes.Count, batch.Revision)));
        Assert.Equal(again, Assert.Single((await NextAsync(early)).Changes).Revision);
    }

    [Fact]
    public async Task Only_so_many_watches_read_the_past_at_once()
    {
        _store.Put("k");
        var (open, reading) = (new TaskCompletionSource(), 0);
        _store.Network = async (command, execute) =>
        {
            if (command is ReadChanges { FromRevision: 1 })
            {
                Interlocked.Increment(ref reading);
                await open.Task;
            }

            return execute();
        };
        var watches = Task.WhenAll(
            Enumerable.Range(0, 200).Select(_ => BeginAsync(KeyRange.All, new WatchOptions { FromRevision = 1 })));
        await UnsteadyClient.UntilAsync(() => reading >= 64);
        Assert.Equal(64, _store.Sent.Count);
        open.SetResult();
        Assert.All(await Task.WhenAll((await watches).Select(NextAsync)), static batch => Assert.Single(batch.Changes));
    }

    [Fact]
    public async Task Revisions_that_have_not_begun_end_a_watch_only_before_they_were_seen()
    {
        _store.Network = static (_, _) => Task.FromResult(UnsteadyClient.NotBegun);
        await Assert.ThrowsAsync<StoreRefusedException>(() => BeginAsync(KeyRange.All));

        var refused = 0;
        _store.Network = (_, execute) =>
            Task.FromResult(Interlocked.Increment(ref refused) is > 1 and < 10 ? UnsteadyClient.NotBegun : execute());
        await using var watch = await BeginAsync(KeyRange.All);
        Assert.Equal(_store.Put("k"), (await NextAsync(watch)).Revision);
    }

    [Fact]
    public async Task A_compaction_up_to_the_newest_revision_leaves_time_for_the_next_poll()
    {
        await using var watch = await BeginAsync(KeyRange.Of("k"));
        var (poll, clock) = (new TaskCompletionSource(), new HeldTimer());
        _store.Network = async (command, execute) =>
        {
            await (command is ReadChanges ? poll.Task : Task.CompletedTask);
            return execute();
        };
        var (changed, newest) = (_store.Put("k"), _store.Put("other"));
        var compacting = new StoreClient(_store.SendAsync, clock).CompactAsync(newest, _timeout.Token);
        await Task.WhenAny(compacting, clock.Set.Task);

        poll.SetResult();
        Assert.Equal(changed, Assert.Single((await NextAsync(watch)).Changes).Revision);
        var (due, fire) = await clock.Set.Task;
        Assert.True(due > 4 * WatchChannel.PollInterval);
        fire();
        await compacting;
        Assert.Equal(newest, _store.Do<StoreStatus>(new GetStoreStatus()).OldestRevision);
    }

    [Fact]
    public async Task A_replica_that_lags_and_holds_no_read_neither_resets_a_watch_nor_stalls_it()
    {
        _store.Put("k");
        await using var watch = await BeginAsync(KeyRange.All);
        foreach (var revision in new[] { 1, 3 })
        {
            _store.Network = (command, execute) => Task.FromResult(command is ReadChanges { Mode: ReadMode.Any } read
                ? execute() with { Store = new ChangesResult([], read.FromRevision, 0) { Revision = revision } }
                : execute());
            Assert.Equal(_store.Put("k"), Assert.Single((await NextAsync(watch)).Changes).Revision);
        }
    }

    [Fact]
    public async Task A_watch_polls_while_no_replica_holds_its_reads()
    {
        _store.Network = (command, execute) =>
            Task.FromResult(command.Mode == ReadMode.Any
                ? Replies.Failed(Replies.NotHeld, FailureKind.Unavailable)
                : execute());
        await using var watch = await BeginAsync(KeyRange.All);
        await UnsteadyClient.UntilAsync(() => _store.Sent.Count(static command => command.Mode == ReadMode.Any) > 2);
        Assert.Equal(_store.Put("k"), Assert.Single((await NextAsync(watch)).Changes).Revision);
    }

    [Fact]
    public async Task A_new_watch_and_a_request_for_progress_do_not_wait_for_the_held_read()
    {
        TaskCompletionSource? held = null;
        _store.Network = async (command, execute) =>
        {
            if (command is ReadChanges { Mode: ReadMode.Any } read)
            {
                // A replica answers a held read when the next one of the channel arrives. The channel relies on that,
                // because it has at most two reads in flight. No timeout ends a read of "a" here.
                var replaced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Interlocked.Exchange(ref held, replaced)?.SetResult();
                await (read.Ranges.Contains(KeyRange.Of("b")) ? Task.CompletedTask : replaced.Task);
            }

            return execute();
        };
        var progress = new WatchProgress();
        await using var first = await BeginAsync(KeyRange.Of("a"), new WatchOptions { Progress = progress });
        await HeldReadAsync();
        var revision = _store.Put("other");
        progress.Ask(revision);
        Assert.Equal(revision, (await NextAsync(first)).Revision);

        await HeldReadAsync();
        await using var second = await BeginAsync(KeyRange.Of("b"));
        Assert.Equal(_store.Put("b"), (await NextAsync(second)).Revision);

        Task HeldReadAsync() => UnsteadyClient.UntilAsync(() => _store.Sent.Last().Mode == ReadMode.Any);
    }

    [Fact]
    public async Task A_denial_ends_only_the_watch_that_it_is_meant_for()
    {
        await using var open = await BeginAsync(KeyRange.Of("open"));
        await using var secret = await BeginAsync(KeyRange.Of("secret"));
        _store.Network = static (command, execute) => Task.FromResult(
            ((ReadChanges)command).Ranges.Contains(KeyRange.Of("secret")) ? Replies.Failed("denied: no right") : execute());
        Assert.Equal("denied: no right", (await Assert.ThrowsAsync<PaxiFailedException>(() => NextAsync(secret))).Reply.Error);
        Assert.Equal(_store.Put("open"), (await NextAsync(open)).Revision);
    }

    [Fact]
    public async Task A_channel_ends_with_the_last_watch_and_watches_end_with_the_client()
    {
        await (await BeginAsync(KeyRange.All)).DisposeAsync();
        await UnsteadyClient.UntilAsync(() => StoreClient.Of(_store).Watches.Channels.Count == 0);

        await using var watch = await BeginAsync(KeyRange.All);
        var next = NextAsync(watch);
        _store.Network = static (_, _) => Task.FromResult(Replies.Failed("any text", FailureKind.ClientStopped));
        await Assert.ThrowsAsync<PaxiFailedException>(() => next);
    }

    [Fact]
    public async Task A_scan_reads_all_pages_at_one_revision()
    {
        string[] keys = ["p/1", "p/2", "p/3", "p/4", "p/5"];
        Array.ForEach(keys, key => _store.Put(key, new string('x', 900_000)));
        var seen = new List<string>();
        await foreach (var entry in _store.Client.ScanAsync("p/"))
        {
            seen.Add(entry.Key);
            _store.Do<DeleteResult>(new DeleteRange(KeyRange.All));
            _store.Put("p/6");
        }

        Assert.Equal(keys, seen);
        Assert.Equal(3, _store.Sent.Count);
    }

    private static async Task<WatchBatch> NextAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return watch.Current;
    }

    private async Task<IAsyncEnumerator<WatchBatch>> BeginAsync(KeyRange range, WatchOptions? options = null)
    {
        var watch = _store.Client.WatchBatchesAsync(range, options ?? new WatchOptions()).GetAsyncEnumerator(_timeout.Token);
        Assert.Empty((await NextAsync(watch)).Changes);
        return watch;
    }

    private async Task<List<(long, string)>> ListenAsync(KeyRange range, long from, bool wantsPrevious)
    {
        await using var watch = await BeginAsync(range, new WatchOptions { FromRevision = from, WantsPrevious = wantsPrevious });
        var seen = new List<(long, string)>();
        while (watch.Current.Changes is not [.., { Entry.Value.Length: 3 }])
        {
            var told = watch.Current.Revision;
            foreach (var change in (await NextAsync(watch)).Changes)
            {
                Assert.True(change.Revision > told);
                Assert.Equal(wantsPrevious && change.Entry!.Version > 1, change.Previous is not null);
                seen.Add((change.Revision, change.Key));
            }
        }

        return seen;
    }

    /// <summary>Its one timer fires when the test says so.</summary>
    private sealed class HeldTimer : TimeProvider
    {
        public TaskCompletionSource<(TimeSpan Due, Action Fire)> Set { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Set.SetResult((dueTime, () => callback(state)));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
