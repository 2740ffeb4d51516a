using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>Locks and elections: one holder, in the order of arrival, and no key left behind.</summary>
public sealed class LockTests : IDisposable
{
    private readonly UnsteadyClient _store = new();
    private readonly CancellationTokenSource _timeout = new(UnsteadyClient.WaitTimeout);

    private IPaxiClient Client => _store;

    private CancellationToken Soon => _timeout.Token;

    public void Dispose()
    {
        _store.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public async Task There_is_one_holder_at_a_time_and_fences_ascend_while_half_of_the_commands_are_lost()
    {
        _store.LoseHalf(7);
        var (holders, fences) = (0, new List<long>());
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            for (var round = 0; round < 6; round++)
            {
                await using var held = await Client.AcquireLockAsync("job", cancellationToken: Soon);
                Assert.Equal(1, Interlocked.Increment(ref holders));
                Assert.True(_store.Do<ConditionalResult>(new Conditional([held.IsHeld], [], [])).Succeeded);
                fences.Add(held.Fence);
                await Task.Yield();
                Interlocked.Decrement(ref holders);
            }
        }));
        Assert.Equal(36, fences.Count);
        Assert.Equal(fences.Distinct().Order(), fences);
        Assert.Empty(_store.Keys());
    }

    [Fact]
    public async Task A_waiter_that_is_cancelled_leaves_nothing_and_lets_nobody_past_the_holder()
    {
        var holder = await Client.AcquireLockAsync("job");
        using var impatience = new CancellationTokenSource();
        var second = await EnqueuedAsync(() => Client.AcquireLockAsync("job", cancellationToken: impatience.Token));
        var third = await EnqueuedAsync(() => Client.AcquireLockAsync("job", cancellationToken: Soon));
        Assert.Null(await Client.TryAcquireLockAsync("job"));
        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        Assert.Equal((2, 2), (_store.Keys().Length, _store.Do<StoreStatus>(new GetStoreStatus()).Leases));

        await holder.DisposeAsync();
        Assert.Equal([(await third).Key], _store.Keys());
    }

    [Fact]
    public async Task Every_command_of_a_holder_and_a_waiter_overtakes_the_ordinary_ones()
    {
        var holder = await Client.AcquireLockAsync("job");
        var waiter = await EnqueuedAsync(() => Client.ElectAsync("job", "0", cancellationToken: Soon));
        await holder.DisposeAsync();
        await using (var leader = await waiter)
        {
            await leader.ProclaimAsync("1");
        }

        Assert.All(
            _store.Sent.Cast<StoreCommand>(), static sent => Assert.True(sent.HasPriority || sent is ReadChanges));
    }

    [Fact]
    public async Task Cancelling_while_nobody_knows_whether_the_key_was_written_leaves_none()
    {
        using var impatience = new CancellationTokenSource();
        _store.Network = async (command, execute) =>
        {
            var reply = execute();
            await (command is Conditional ? impatience.CancelAsync() : Task.CompletedTask);
            return command is Conditional ? UnsteadyClient.Silence : reply;
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Client.AcquireLockAsync("job", cancellationToken: impatience.Token));
        Assert.Empty(_store.Keys());
    }

    [Fact]
    public async Task A_write_that_overtakes_its_grant_is_sent_again()
    {
        var written = new TaskCompletionSource();
        _store.Network = async (command, execute) =>
        {
            await (command is GrantLease ? written.Task : Task.CompletedTask);
            var reply = execute();
            written.TrySetResult();
            return reply;
        };
        await using var held = await Client.TryAcquireLockAsync("job", cancellationToken: Soon);
        Assert.Equal([held!.Key], _store.Keys());
        Assert.Equal(2, _store.Sent.OfType<Conditional>().Count());
    }

    [Theory]
    [InlineData("cancelled")]
    [InlineData("tries")]
    [InlineData("waits")]
    public async Task A_grant_whose_reply_is_lost_leaves_no_lease_and_no_key(string caller)
    {
        using var impatience = CancellationTokenSource.CreateLinkedTokenSource(Soon);
        var (granted, lost) = (new TaskCompletionSource(), new TaskCompletionSource<Reply>());
        _store.Network = async (command, execute) =>
        {
            await (command is GrantLease ? Task.CompletedTask : granted.Task);
            var reply = execute();
            return command is GrantLease && granted.TrySetResult() ? await lost.Task : reply;
        };
        var call = caller == "tries"
            ? (Task)Client.TryAcquireLockAsync("job", cancellationToken: impatience.Token)
            : Client.AcquireLockAsync("job", cancellationToken: impatience.Token);
        await UnsteadyClient.UntilAsync(() => _store.Keys().Length == 1);
        await (caller == "cancelled" ? impatience.CancelAsync() : Task.CompletedTask);
        lost.SetResult(UnsteadyClient.Silence);

        Assert.Equal(caller == "waits", await Record.ExceptionAsync(() => call) is null);
        var left = caller == "waits" ? 1 : 0;
        Assert.Equal((left, left), (_store.Keys().Length, _store.Do<StoreStatus>(new GetStoreStatus()).Leases));
    }

    [Fact]
    public async Task A_deleted_key_loses_the_lock_and_a_waiter_without_a_key_goes_to_the_end()
    {
        await using var holder = await Client.AcquireLockAsync("job");
        var waiter = await EnqueuedAsync(() => Client.AcquireLockAsync("job", cancellationToken: Soon));
        var deleted = _store.Do<DeleteResult>(new DeleteRange(KeyRange.Prefix("job/"))).Revision;
        await UnsteadyClient.UntilAsync(() => holder.Lost.IsCancellationRequested);
        Assert.True((await waiter).Fence > deleted);
        Assert.False((await Client.TransactIfAsync([holder.IsHeld], [])).Succeeded);
    }

    [Fact]
    public async Task Holder_and_waiter_go_on_when_their_watches_fall_behind_the_history()
    {
        var holder = await Client.AcquireLockAsync("job");
        var waiter = await EnqueuedAsync(() => Client.AcquireLockAsync("job", cancellationToken: Soon));
        var (refused, compacting) = (0, new Lock());
        _store.Network = (command, execute) =>
        {
            if (command is ReadChanges && Interlocked.Increment(ref refused) < 10)
            {
                // Both watches may read at once, and the store refuses a compaction that a later one has overtaken.
                lock (compacting)
                {
                    _store.Put("other");
                    _store.Do<StoreResult>(new Compact(_store.Put("other")));
                }
            }

            return Task.FromResult(execute());
        };
        await UnsteadyClient.UntilAsync(() => refused > 15);
        Assert.Equal((false, false), (holder.Lost.IsCancellationRequested, waiter.IsCompleted));
        await holder.DisposeAsync();
        Assert.True((await waiter).Fence > holder.Fence);
    }

    [Fact]
    public async Task A_lock_further_down_excludes_nobody_and_hides_nobody()
    {
        await using var below = await Client.AcquireLockAsync("a/b");
        Assert.Null(await Client.LeaderAsync("a"));
        await using var above = await Client.TryAcquireLockAsync("a");
        await using var later = await Client.TryAcquireLockAsync("a/c");
        Assert.NotNull(later);
        Assert.Null(await Client.TryAcquireLockAsync("a"));
        Assert.Equal(above!.Key, (await Client.LeaderAsync("a"))!.Key);
    }

    [Fact]
    public async Task With_a_given_lease_the_key_is_as_in_etcd_and_goes_when_the_wait_is_cancelled()
    {
        Array.ForEach([0x1f, 0x2a, 0x3b], id => _store.Do<LeaseResult>(new GrantLease(TimeSpan.FromMinutes(1)) { Id = id }));
        var first = await LockQueue.WaitAsync(Client, "job", 0x1f, "one"u8.ToArray(), Soon);
        var again = await LockQueue.WaitAsync(Client, "job", 0x1f, "two"u8.ToArray(), Soon);
        Assert.Equal(("job/1f", first.CreateRevision, "two"), (again.Key, again.CreateRevision, again.Text));

        using var impatience = new CancellationTokenSource();
        var cancelled = await EnqueuedAsync(() => LockQueue.WaitAsync(Client, "job", 0x2a, default, impatience.Token));
        var revoked = await EnqueuedAsync(() => LockQueue.WaitAsync(Client, "job", 0x3b, default, Soon));
        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.Equal(["job/1f", "job/3b"], _store.Keys());

        _store.Do<StoreResult>(new RevokeLease(0x3b));
        _store.Do<StoreResult>(new RevokeLease(0x1f));
        Assert.Equal(StoreFault.NoSuchLease, (await Assert.ThrowsAsync<StoreRefusedException>(() => revoked)).Fault);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_late_removal_of_a_cancelled_wait_leaves_the_key_of_its_retry(bool isRetryFirst)
    {
        var lease = Grant();
        var holder = await Client.AcquireLockAsync("job");
        using var impatience = new CancellationTokenSource();
        var cancelled = await EnqueuedAsync(() => LockQueue.WaitAsync(Client, "job", lease, default, impatience.Token));
        Func<Reply>? late = null;
        _store.Network = (command, execute) => Task.FromResult(
            command is DeleteRange or Conditional { Then: [DeleteRange] }
            && Interlocked.CompareExchange(ref late, execute, null) is null
                ? UnsteadyClient.Silence
                : late is not null && !cancelled.IsCompleted ? Replies.Failed("denied: cut off") : execute());
        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);

        _store.Sent.Clear();
        var retry = LockQueue.WaitAsync(Client, "job", lease, default, Soon);
        await UnsteadyClient.UntilAsync(() => _store.Sent.Any(static sent => sent is Conditional { When: [] }));
        if (!isRetryFirst)
        {
            late!();
        }

        await holder.DisposeAsync();
        var held = await retry;
        late!();
        Assert.Equal([held.Key], _store.Keys());
    }

    [Fact]
    public async Task A_cancelled_wait_whose_write_comes_after_that_of_its_retry_leaves_the_key()
    {
        var lease = Grant();
        using var impatience = new CancellationTokenSource();
        var isOvertaken = 0;
        _store.Network = async (_, execute) =>
        {
            if (Interlocked.Exchange(ref isOvertaken, 1) == 0)
            {
                await impatience.CancelAsync();
                await LockQueue.WaitAsync(Client, "job", lease, default, Soon);
            }

            return execute();
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => LockQueue.WaitAsync(Client, "job", lease, default, impatience.Token));
        Assert.Single(_store.Keys());
    }

    [Fact]
    public async Task Only_the_later_of_two_waits_with_one_lease_deletes_the_key_when_cancelled()
    {
        var lease = Grant();
        await using var holder = await Client.AcquireLockAsync("job");
        using CancellationTokenSource one = new(), other = new();
        var earlier = await EnqueuedAsync(() => LockQueue.WaitAsync(Client, "job", lease, default, one.Token));
        var before = _store.Put("job");
        var later = LockQueue.WaitAsync(Client, "job", lease, default, other.Token);
        await UnsteadyClient.UntilAsync(() => _store.Do<StoreStatus>(new GetStoreStatus()).Revision > before);

        await one.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => earlier);
        Assert.Equal(3, _store.Keys().Length);
        await other.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => later);
        Assert.Equal(["job", holder.Key], _store.Keys());
    }

    [Fact]
    public async Task A_late_copy_of_a_candidacy_undoes_no_proclamation()
    {
        Func<Reply>? late = null;
        _store.Network = (command, execute) => Task.FromResult(
            command is Conditional && Interlocked.CompareExchange(ref late, execute, null) is null
                ? UnsteadyClient.Silence
                : execute());
        await using var leader = await Client.ElectAsync("chair", "0");
        await leader.ProclaimAsync("1");
        late!();
        Assert.Equal("1", (await Client.LeaderAsync("chair"))!.Text);
    }

    [Fact]
    public async Task Holder_and_waiter_outlast_a_replica_that_does_not_know_that_revisions_have_begun()
    {
        var holder = await Client.AcquireLockAsync("job");
        var refused = 0;
        _store.Network = (_, execute) =>
            Task.FromResult(Interlocked.Increment(ref refused) < 20 ? UnsteadyClient.NotBegun : execute());
        var waiter = await EnqueuedAsync(() => Client.AcquireLockAsync("job", cancellationToken: Soon));
        Assert.Equal((false, false), (holder.Lost.IsCancellationRequested, waiter.IsCompleted));
        await holder.DisposeAsync();
        Assert.True((await waiter).Fence > holder.Fence);
    }

    [Fact]
    public async Task An_observer_hears_each_leader_and_each_value_once_while_half_of_the_commands_are_lost()
    {
        _store.LoseHalf(3);
        await using var observer = Client.ObserveLeaderAsync("chair", Soon).GetAsyncEnumerator(Soon);
        var heard = HearAsync();
        var ann = await Client.ElectAsync("chair", "ann", cancellationToken: Soon);
        Assert.Equal("ann", await heard);
        var bob = await EnqueuedAsync(() => Client.ElectAsync("chair", "bob", cancellationToken: Soon));
        foreach (var value in (string[])["1", "2", "3", "4", "5"])
        {
            await ann.ProclaimAsync(value, Soon);
            Assert.Equal(value, await HearAsync());
        }

        await ann.DisposeAsync();
        Assert.Equal(("bob", (await bob).Fence), (await HearAsync(), observer.Current.CreateRevision));
        Assert.Equal(StoreFault.NoSuchKey, (await Assert.ThrowsAsync<StoreRefusedException>(() => ann.ProclaimAsync("late"))).Fault);

        async Task<string?> HearAsync() => await observer.MoveNextAsync() ? observer.Current.Text : null;
    }

    [Fact]
    public async Task A_late_copy_undoes_no_later_proclamation_and_a_lost_reply_is_not_told_as_a_failure()
    {
        await using var leader = await Client.ElectAsync("chair", "0");
        Func<Reply>? late = null;
        _store.Network = (command, execute) => Task.FromResult(
            command is Conditional && Interlocked.CompareExchange(ref late, execute, null) is null
                ? UnsteadyClient.Silence
                : execute());
        await leader.ProclaimAsync("1");
        await leader.ProclaimAsync("2");
        late!();
        Assert.Equal("2", (await Client.LeaderAsync("chair"))!.Text);

        _store.Network = (command, execute) =>
        {
            var reply = execute();
            return Task.FromResult(
                command is Conditional && _store.Do<DeleteResult>(new DeleteRange(KeyRange.All)).Deleted > 0
                    ? UnsteadyClient.Silence
                    : reply);
        };
        await Assert.ThrowsAsync<PaxiUnknownOutcomeException>(() => leader.ProclaimAsync("3"));
    }

    private long Grant() => _store.Do<LeaseResult>(new GrantLease(TimeSpan.FromMinutes(1))).Id;

    /// <summary>Begins a wait, and returns it when its key is in the line.</summary>
    private async Task<Task<T>> EnqueuedAsync<T>(Func<Task<T>> wait)
    {
        var before = _store.Keys().Length;
        var waiting = wait();
        await UnsteadyClient.UntilAsync(() => _store.Keys().Length > before);
        return waiting;
    }
}
