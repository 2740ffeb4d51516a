using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>The work for each waiter of a lock does not grow with the number of waiters.</summary>
public sealed class ManyWaitersTests : IDisposable
{
    private readonly UnsteadyClient _store = new();
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(3));

    public void Dispose()
    {
        _store.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public Task A_hundred_waiters_are_served_in_order() => ServeAsync(100, AcquireAsync);

    /// <summary>The Lock and Election services of etcd's API wait in this way.</summary>
    [Fact]
    public Task A_hundred_waiters_with_given_leases_are_served_in_order() => ServeAsync(100, WaitWithLeaseAsync);

    [Fact]
    [Trait("Category", "swarm")]
    public Task Ten_thousand_waiters_are_served_in_order() => ServeAsync(10_000, AcquireAsync);

    private async Task ServeAsync(int count, Func<Action<long>, Task> wait)
    {
        var first = await _store.Client.AcquireLockAsync("job");
        var fences = new List<long>();
        var waiters = Task.WhenAll(Enumerable.Range(0, count).Select(_ => wait(fences.Add)));
        await UnsteadyClient.UntilAsync(
            () => _store.Do<ScanResult>(new Scan(KeyRange.All) { CountOnly = true }).Count == count + 1);
        Assert.Empty(fences);
        await first.DisposeAsync();
        await waiters;

        Assert.Equal(count, fences.Count);
        Assert.Equal(fences.Distinct().Order(), fences);
        Assert.InRange(_store.SortWork, count, (5 * count) + 2000);
        Assert.InRange(_store.Sent.Count(static command => command is not ReadChanges), count, 8 * count);

        // The number of polls depends on time. Their size must not depend on the number of waiters.
        Assert.InRange(_store.Sent.OfType<ReadChanges>().Average(static read => read.Ranges.Count), 1, 20);
    }

    private async Task AcquireAsync(Action<long> hold)
    {
        await using var held = await _store.Client.AcquireLockAsync("job", cancellationToken: _timeout.Token);
        hold(held.Fence);
    }

    private async Task WaitWithLeaseAsync(Action<long> hold)
    {
        var lease = _store.Do<LeaseResult>(new GrantLease(TimeSpan.FromMinutes(1))).Id;
        hold((await LockQueue.WaitAsync(_store, "job", lease, default, _timeout.Token)).CreateRevision);
        await _store.SendAsync(new RevokeLease(lease));
    }
}
