using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>
/// Locks and elections on a store that refuses whatever needs a total order. Only the test moves the clock. The store
/// expires no locks by itself.
/// </summary>
[Trait("Category", "medium")]
public sealed class KeyLockTests : IDisposable
{
    private const string State = "job/.lock/state";
    private const string Next = "job/.lock/next";
    private const string DeadClaim = "0000000000000000000 0000000000000001";

    private static readonly Reply NoOrder =
        Replies.Failed("no order") with { Store = new StoreRefusal(StoreFault.NoOrder, 0) };

    /// <summary>Of a holder whose wall clock, or whose last renewal, is of 1970.</summary>
    private static readonly LockRecord Old =
        new(Fence: 7, IsHeld: true, Holder: 1, Write: 1, TimeSpan.FromSeconds(10), WrittenAt: 0, Version: 1,
            "old"u8.ToArray());

    private readonly UnsteadyClient _store = new();
    private readonly CancellationTokenSource _timeout = new(UnsteadyClient.WaitTimeout);

    public KeyLockTests() => Intercept(static (_, execute) => execute());

    private IPaxiClient Client => _store.Client;

    private LockRecord Record =>
        LockRecord.Parse(_store.Do<ScanResult>(new Scan(KeyRange.Of(State))).Entries[0].Value)!;

    public void Dispose()
    {
        _store.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public async Task One_holds_and_the_next_has_a_greater_fence_and_only_its_guard_holds()
    {
        var first = await AcquireAsync();
        Assert.Null(await Client.TryAcquireLockAsync("job"));
        var waiting = AcquireAsync();
        await RenewAsync();
        Assert.True(await HoldsAsync(first));
        Assert.False(waiting.IsCompleted);

        await first.DisposeAsync();
        Assert.True(first.Lost.IsCancellationRequested);
        Assert.False(await HoldsAsync(first));
        var second = await waiting;
        Assert.True(second.Fence > first.Fence);
        Assert.Equal((false, true), (await HoldsAsync(first), await HoldsAsync(second)));
        await UnsteadyClient.UntilAsync(() => !_store.Keys().Contains(Next));
    }

    [Fact]
    public async Task A_free_lock_costs_one_write_and_no_linearizable_read()
    {
        await (await AcquireAsync()).DisposeAsync();
        _store.Sent.Clear();
        await AcquireAsync();
        Assert.Single(_store.Sent, command => command.Mode != ReadMode.Any);
    }

    [Fact]
    public async Task The_two_reads_of_a_lock_are_sent_together_unless_the_call_blocks()
    {
        await AcquireAsync();
        var sent = _store.Sent.OfType<Conditional>().ToList();
        var first = Assert.Single(sent, static command => command.IsFollowed);
        var second = sent[sent.IndexOf(first) + 1];
        Assert.All([first, second], static read => Assert.Equal(ReadMode.Any, read.Mode));

        _store.Sent.Clear();
        var locks = KeyLockClient.Of(StoreClient.Of(_store));
        BlockingCall.Run(() => locks.RunAsync([LockStep.Send(first, second)], false, _timeout.Token));
        Assert.Equal([false, false], _store.Sent.OfType<Conditional>().Select(static read => read.IsFollowed));
    }

    [Fact]
    public async Task A_waiter_sends_nothing_but_local_reads_to_the_key_and_takes_its_claim_back()
    {
        Put(Old with { WrittenAt = _store.Clock.GetUtcNow().ToUnixTimeMilliseconds() * 1000 });
        using var cancellation = new CancellationTokenSource();
        var waiting = Client.AcquireLockAsync("job", null, cancellation.Token);
        await PolledAsync();
        _store.Clock.Advance(1);
        await UnsteadyClient.UntilAsync(() => _store.Keys().Contains(Next));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Equal([State], _store.Keys());
        Assert.All(
            _store.Sent.OfType<Conditional>().Where(command => command.Mode != ReadMode.Any && !NeedsOrder(command)),
            command => Assert.Equal(KeyRange.Of(Next), command.When[0].Range));
    }

    [Fact]
    public async Task A_dead_holder_is_replaced_after_its_time_to_live_and_not_before()
    {
        Put(Old);
        var attempt = AcquireAsync();
        await PolledAsync();
        _store.Clock.Advance(9.99);
        await PolledAsync();
        Assert.False(attempt.IsCompleted);
        _store.Clock.Advance(0.01);
        await attempt;
        Assert.True(Record is { IsHeld: true, Fence: > 7 });
    }

    [Fact]
    public async Task A_try_and_an_observer_only_read_and_answer_at_once()
    {
        Put(Old);
        Assert.Null(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
        Assert.Equal("old", (await Client.LeaderAsync("job", _timeout.Token))!.Text);
        Assert.All(
            _store.Sent.OfType<Conditional>().Where(command => !NeedsOrder(command)),
            command => Assert.True(StoreBodies.IsReadOnly(command)));

        _store.Do<ConditionalResult>(LockExpiry.Of(Encoding.UTF8.GetBytes(State), Old));
        Assert.Null(await Client.LeaderAsync("job", _timeout.Token));
        Assert.NotNull(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
    }

    [Fact]
    public async Task A_holder_that_the_client_has_seen_unchanged_for_its_time_to_live_counts_as_dead()
    {
        Put(Old);
        Assert.NotNull(await Client.LeaderAsync("job", _timeout.Token));
        _store.Clock.Advance(9.99);
        Assert.NotNull(await Client.LeaderAsync("job", _timeout.Token));
        Assert.Null(await Client.TryAcquireLockAsync("job", null, _timeout.Token));

        _store.Clock.Advance(0.01);
        Assert.Null(await Client.LeaderAsync("job", _timeout.Token));
        Assert.NotNull(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
    }

    [Fact]
    public async Task A_waiter_leaves_a_free_lock_to_a_claimant_until_the_claim_times_out()
    {
        _store.Put(Next, DeadClaim);
        var attempt = AcquireAsync();
        await PolledAsync();
        Assert.False(attempt.IsCompleted);
        _store.Clock.Advance(LockTurn.ClaimTimeout.TotalSeconds);
        await attempt;
        await UnsteadyClient.UntilAsync(() => !_store.Keys().Contains(Next));
    }

    [Fact]
    public async Task A_waiter_that_gives_up_removes_a_lapsed_claim()
    {
        _store.Put(Next, DeadClaim);
        using var cancellation = new CancellationTokenSource();
        var attempt = Client.AcquireLockAsync("job", null, cancellation.Token);
        await PolledAsync();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => attempt);
        Assert.Empty(_store.Keys());
    }

    [Fact]
    public async Task A_try_leaves_only_a_lock_that_was_just_released_to_its_claimant()
    {
        _store.Clock.Wall = DateTimeOffset.UnixEpoch.AddYears(50);
        await (await AcquireAsync()).DisposeAsync();
        _store.Put(Next, DeadClaim);
        Assert.Null(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
        _store.Clock.Wall += LockTurn.ClaimTimeout + TimeSpan.FromMilliseconds(10);
        Assert.NotNull(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
    }

    [Fact]
    public async Task A_claim_that_cannot_be_removed_is_passed_over_for_good()
    {
        _store.Put(Next, DeadClaim);
        Intercept(static (command, execute) => command.Then is [DeleteRange] ? UnsteadyClient.Silence : execute());
        await (await Client.TryAcquireLockAsync("job", null, _timeout.Token))!.DisposeAsync();
        await (await AcquireAsync()).DisposeAsync();
        Assert.NotNull(await Client.TryAcquireLockAsync("job", null, _timeout.Token));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_acquisition_of_unknown_outcome_is_resolved(bool wasExecuted)
    {
        var lost = 0;
        Intercept((command, execute) => command.When.Count > 0 && lost++ == 0
            ? (wasExecuted ? execute() : null, UnsteadyClient.Silence).Silence
            : execute());
        var held = await Client.TryAcquireLockAsync("job");
        Assert.Equal((Record.Fence, true, 2), (held!.Fence, Record.IsHeld, lost));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cancelled_acquisition_holds_nothing_however_late_it_arrives(bool arrivesLate)
    {
        using var cancellation = new CancellationTokenSource();
        Func<Reply>? late = null;
        Intercept((command, execute) =>
        {
            if (command.When.Count == 0 || late is not null)
            {
                return execute();
            }

            late = execute;
            _ = arrivesLate ? null : execute();
            cancellation.Cancel();
            return UnsteadyClient.Silence;
        });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Client.AcquireLockAsync("job", null, cancellation.Token));
        late!();
        Assert.False(Record.IsHeld);
    }

    [Fact]
    public async Task A_holder_that_cannot_renew_hears_of_the_loss_without_the_thread_pool()
    {
        Intercept(static (command, execute) => command.When.Count == 2 ? UnsteadyClient.Silence : execute());
        _store.Clock.Unserved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var lost = (await Client.AcquireLockAsync(
            "job", new LockOptions { TimeToLive = TimeSpan.FromSeconds(1) })).Lost;
        await _store.Clock.Unserved.Task.WaitAsync(_timeout.Token);
        _store.Clock.Advance(0.9);
        await UnsteadyClient.UntilAsync(() => lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_deleted_key_ends_the_lock_at_the_next_renewal_and_fences_still_grow()
    {
        var first = await AcquireAsync();
        _store.Do<DeleteResult>(new DeleteRange(KeyRange.Of(State)));
        Assert.False(await HoldsAsync(first));
        _store.Clock.Advance(4);
        await UnsteadyClient.UntilAsync(() => first.Lost.IsCancellationRequested);
        await first.DisposeAsync();
        Assert.Empty(_store.Keys());

        using var other = new UnsteadyClient { Network = (command, _) => Client.SendAsync(command) };
        Assert.True((await other.Client.AcquireLockAsync("job")).Fence > first.Fence);
    }

    [Theory]
    [InlineData("other", true)]
    [InlineData("paxi-lock/1 0000000000000000007 held 0000000000000001 0000000000000000001 1000 0 1 ", true)]
    [InlineData("text", false)]
    public async Task After_an_overwrite_the_guard_holds_if_the_value_is_smaller(string content, bool holds)
    {
        var held = await AcquireAsync();
        _store.Put(State, content);
        Assert.Equal(holds, await HoldsAsync(held));
    }

    [Theory]
    [InlineData("")]
    [InlineData("text")]
    [InlineData("paxi-lock/2 0000000000000000007 held 0000000000000001 0000000000000000001 1000 0 1 ")]
    [InlineData("paxi-lock/1 7 held 0000000000000001 0000000000000000001 1000 0 1 ")]
    [InlineData("paxi-lock/1 0000000000000000007 gone 0000000000000001 0000000000000000001 1000 0 1 ")]
    [InlineData("paxi-lock/1 9223372036854775807 released 0000000000000001 0000000000000000001 1000 0 1 ")]
    [InlineData("paxi-lock/1 0000000000000000007 held 0000000000000001 0000000000000000001 9223372036854775807 0 1 ")]
    public async Task A_key_with_other_content_is_named_and_left_alone(string content)
    {
        var revision = _store.Put(State, content);
        foreach (var call in (Func<Task>[])
        [
            AcquireAsync, () => Client.TryAcquireLockAsync("job"), () => Client.LeaderAsync("job"),
        ])
        {
            Assert.Contains($"'{State}' holds a value", (await Assert.ThrowsAsync<PaxiFailedException>(call)).Message);
        }

        Assert.Equal(revision, _store.Do<ScanResult>(new Scan(KeyRange.All)).Revision);
    }

    [Fact]
    public void The_stored_format_stays_readable()
    {
        var sample =
            "paxi-lock/1 0000000000000000007 held 0000000000000001 0000000000000000001 10000 0 1 old"u8.ToArray();
        Assert.Equal(sample, Old.ToBytes());
        Assert.Equal(sample, LockRecord.Parse(sample)!.ToBytes());
    }

    [Fact]
    public async Task An_observer_hears_of_each_leader_and_value_but_not_of_renewals()
    {
        Assert.Null(await Client.LeaderAsync("job"));
        await using var leaders = Client.ObserveLeaderAsync("job", _timeout.Token).GetAsyncEnumerator();
        var ann = await Client.ElectAsync("job", "ann");
        Assert.Equal((ann.Fence, "ann"), await NextAsync());

        var next = NextAsync();
        await RenewAsync();
        await PolledAsync();
        await ann.ProclaimAsync("ann at work");
        Assert.Equal((ann.Fence, "ann at work"), await next);
        var tooLong = await Assert.ThrowsAsync<StoreRefusedException>(
            () => ann.ProclaimAsync(new string('x', 1 << 20)));
        Assert.Equal(StoreFault.TooLarge, tooLong.Fault);
        await RenewAsync();
        Assert.Equal("ann at work", (await Client.LeaderAsync("job"))!.Text);

        await ann.DisposeAsync();
        Assert.Null(await Client.LeaderAsync("job"));
        Assert.Equal(
            StoreFault.NoSuchKey, (await Assert.ThrowsAsync<StoreRefusedException>(() => ann.ProclaimAsync(""))).Fault);
        var bob = await Client.ElectAsync("job", "bob");
        Assert.Equal((bob.Fence, "bob"), await NextAsync());

        async Task<(long, string)> NextAsync()
        {
            Assert.True(await leaders.MoveNextAsync());
            return (leaders.Current.CreateRevision, leaders.Current.Text);
        }
    }

    [Fact]
    public async Task Disposing_of_the_client_loses_its_locks_and_ends_its_waits()
    {
        var held = await AcquireAsync();
        Task[] waits = [AcquireAsync(), AcquireAsync()];
        await PolledAsync();
        _store.Dispose();
        Assert.True(held.Lost.IsCancellationRequested);
        foreach (var wait in waits)
        {
            await Assert.ThrowsAsync<PaxiFailedException>(() => wait);
        }
    }

    private void Intercept(Func<Conditional, Func<Reply>, Reply> network) => _store.Network = (command, execute) =>
        Task.FromResult(command is Conditional conditional && !NeedsOrder(conditional)
            ? network(conditional, execute)
            : NoOrder);

    private static bool NeedsOrder(Conditional command) =>
        command.Then.OfType<Scan>().Any(static scan => !scan.Range.IsSingle);

    private Task<IHeldLock> AcquireAsync() => Client.AcquireLockAsync("job", null, _timeout.Token);

    private void Put(LockRecord record) => _store.Put(State, Encoding.UTF8.GetString(record.ToBytes()));

    private async Task<bool> HoldsAsync(IHeldLock held) => (await Client.TransactIfAsync([held.IsHeld], [])).Succeeded;

    private async Task RenewAsync()
    {
        var written = Record.Write;
        _store.Clock.Advance(3.4);
        await UnsteadyClient.UntilAsync(() => Record.Write > written);
    }

    /// <summary>Until the client has made several more polls, so it has acted on all that was there before.</summary>
    private Task PolledAsync()
    {
        var sent = _store.Sent.Count;
        return UnsteadyClient.UntilAsync(() => _store.Sent.Count > sent + 12);
    }
}
