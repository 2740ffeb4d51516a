using Medallion.Threading;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.DistributedLock;
using Xunit;

namespace Paxi.Integrations.Tests;

[Trait("Category", "medium")]
public sealed class DistributedLockTests(ReplicaFixture replica) : IClassFixture<ReplicaFixture>
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(50);

    private readonly PaxiDistributedLockProvider _locks = new(replica.Client);

    [Fact]
    public void AnInvalidTimeoutIsRejectedAtTheCall()
    {
        IDistributedLock named = _locks.CreateLock("invalid");
        Action[] calls =
        [
            () => named.AcquireAsync(TimeSpan.FromSeconds(-2)).AsTask(),
            () => named.TryAcquireAsync(TimeSpan.FromSeconds(-2)).AsTask(),
        ];
        Assert.All(calls, static call => Assert.Throws<ArgumentOutOfRangeException>(call));
    }

    [Fact]
    public async Task HoldersTakeTurnsWithRisingFences()
    {
        var (inside, fences) = (0, new List<long>());
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async worker =>
        {
            await using var handle = await _locks.CreateLock("turns").AcquireAsync(worker % 2 == 0 ? null : Eventually.WaitTimeout);
            Assert.Equal(1, Interlocked.Increment(ref inside));
            fences.Add(handle.Fence);
            Assert.True((await replica.Client.TransactIfAsync([handle.IsHeld], [])).Succeeded);
            Interlocked.Decrement(ref inside);
        }));
        Assert.Equal(fences.Distinct().Order(), fences);
    }

    [Fact]
    public async Task WhoGivesUpLeavesNothingBehind()
    {
        var before = await replica.LeasesAsync();
        await using (await _locks.AcquireLockAsync("busy"))
        {
            Assert.Null(await _locks.TryAcquireLockAsync("busy"));
            Assert.Null(await _locks.TryAcquireLockAsync("busy", Moment));
            await Assert.ThrowsAsync<TimeoutException>(() => _locks.AcquireLockAsync("busy", Moment).AsTask());

            using var cancellation = new CancellationTokenSource();
            var waiting = _locks.AcquireLockAsync("busy", null, cancellation.Token).AsTask();
            await Eventually.TrueAsync(async () => await replica.Client.CountAsync(KeyRange.Prefix("locks/busy/")) == 2);
            await cancellation.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }

        Assert.Equal(0, await replica.Client.CountAsync(KeyRange.Prefix("locks/busy/")));
        await Eventually.TrueAsync(async () => !(await replica.LeasesAsync()).Except(before).Any());
    }

    [Fact]
    public void TheSynchronousMethodsDoTheSame()
    {
        using (_locks.AcquireLock("sync", TimeSpan.FromTicks(1)))
        {
            Assert.Null(_locks.TryAcquireLock("sync"));
            Assert.Throws<TimeoutException>(() => _locks.AcquireLock("sync", Moment));
        }

        using var again = _locks.TryAcquireLock("sync");
        Assert.NotNull(again);
        Assert.Throws<ArgumentOutOfRangeException>(() => _locks.TryAcquireLock("sync", TimeSpan.FromSeconds(-2)));
        Assert.ThrowsAny<OperationCanceledException>(() => _locks.TryAcquireLock("free", default, new CancellationToken(true)));
    }

    [Fact]
    public async Task ALossIsToldAndAReleaseIsNone()
    {
        var released = await _locks.AcquireLockAsync("lost");
        var token = released.HandleLostToken;
        await released.DisposeAsync();
        await released.DisposeAsync();
        Assert.Throws<ObjectDisposedException>(() => released.HandleLostToken);

        await using var handle = await _locks.CreateLock("lost").AcquireAsync();
        var lost = handle.HandleLostToken;
        await replica.Client.DeleteRangeAsync(KeyRange.Prefix("locks/lost/"));
        await Eventually.TrueAsync(() => lost.IsCancellationRequested);
        Assert.False((await replica.Client.TransactIfAsync([handle.IsHeld], [])).Succeeded);
        Assert.False(token.IsCancellationRequested);
    }

    [Fact]
    public async Task TheTokenIsCancelledWithoutTheThreadPool()
    {
        await using var handle = await _locks.CreateLock("direct").AcquireAsync();
        var onPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        handle.HandleLostToken.Register(() => onPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        await replica.Client.DeleteRangeAsync(KeyRange.Prefix("locks/direct/"));
        Assert.False(await onPool.Task.WaitAsync(Eventually.WaitTimeout));
    }

    [Fact]
    public async Task AnAbandonedHandleCancelsItsTokenAndReleasesItsLock()
    {
        var locks = new PaxiDistributedLockProvider(replica.Client, new() { TimeToLive = TimeSpan.FromHours(1) });
        var lost = await Task.Run(() => locks.AcquireLock("abandoned").HandleLostToken);
        await Eventually.TrueAsync(async () =>
        {
            GC.Collect();
            await using var next = await locks.TryAcquireLockAsync("abandoned");
            return next is not null;
        });
        Assert.True(lost.IsCancellationRequested);
    }

    [Fact]
    public async Task EveryNameIsALockOfItsOwn()
    {
        var tall = new string('ü', 5000);
        string[] names = ["", "%%", "a", "A", "a/b", "a%2Fb", "\0", "\ud800", "\ud801", "%uD800", "😀", tall, tall + "x", new('x', 700)];
        var locks = new PaxiDistributedLockProvider(replica.Client, new() { Prefix = new string('p', 256) });
        var handles = await Task.WhenAll(names.Select(name => locks.TryAcquireLockAsync(name).AsTask()));
        Assert.All(handles, Assert.NotNull);
        Assert.All(await Task.WhenAll(names.Select(name => locks.TryAcquireLockAsync(name).AsTask())), Assert.Null);
        await Task.WhenAll(handles.Select(handle => handle!.DisposeAsync().AsTask()));
        Assert.Equal("locks/orders%2F7 ü", _locks.CreateLock("orders/7 ü").Name);
        Assert.Throws<ArgumentException>(() => new PaxiDistributedLockProvider(replica.Client, new() { Prefix = new string('p', 257) }));
    }

    [Fact]
    public async Task ASilentStoreIsNotTakenForAnotherHolder()
    {
        var locks = new PaxiDistributedLockProvider(new Line(replica.Client) { IsCut = true });
        await Assert.ThrowsAnyAsync<PaxiException>(() => locks.TryAcquireLockAsync("cut", Moment).AsTask());
    }
}
