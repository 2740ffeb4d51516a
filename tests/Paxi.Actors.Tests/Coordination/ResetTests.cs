using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>Watches and locks of a store that was put back from a copy.</summary>
public sealed class ResetTests : IDisposable
{
    private readonly UnsteadyClient _store = new();
    private readonly CancellationTokenSource _timeout = new(UnsteadyClient.WaitTimeout);

    public void Dispose()
    {
        _store.Dispose();
        _timeout.Dispose();
    }

    [Theory]
    [InlineData(false, "went back from revision 3 to 1")]
    [InlineData(true, "continues at revision 1000")]
    public async Task A_watch_fails_and_a_new_one_works(bool isBumped, string error)
    {
        var putBack = _store.Copy();
        _store.Put("a");
        _store.Put("other");
        await using var watch = await BeginAsync();
        var resume = await PauseAsync();
        putBack();
        if (isBumped)
        {
            _store.Do<StoreResult>(new BumpRevision(1000));
        }

        resume();
        var refusal = await Assert.ThrowsAsync<StoreRefusedException>(async () => await watch.MoveNextAsync());
        Assert.Equal((StoreFault.Compacted, true), (refusal.Fault, refusal.IsReset));
        Assert.Contains(error, refusal.Message, StringComparison.Ordinal);

        await using var next = await BeginAsync();
        var revision = _store.Put("a");
        await next.MoveNextAsync();
        Assert.Equal(revision, Assert.Single(next.Current.Changes).Revision);
    }

    [Fact]
    public async Task An_answer_that_was_overtaken_is_no_reset()
    {
        var (held, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var first = await BeginAsync();
        _store.Network = async (_, execute) =>
        {
            var reply = execute();
            if (held.TrySetResult())
            {
                await release.Task;
            }

            return reply;
        };
        await held.Task;
        _store.Put("other");
        await using var second = await BeginAsync();
        release.SetResult();

        var revision = _store.Put("a");
        foreach (var watch in new[] { first, second })
        {
            await watch.MoveNextAsync();
            Assert.Equal(revision, Assert.Single(watch.Current.Changes).Revision);
        }
    }

    [Fact]
    public async Task The_next_holder_of_a_lock_never_shares_the_lease_of_one_that_the_copy_lacks()
    {
        var putBack = _store.Copy();
        await using var first = await _store.Client.AcquireLockAsync("job", cancellationToken: _timeout.Token);
        putBack();
        await using var second = await _store.Client.AcquireLockAsync("job", cancellationToken: _timeout.Token);
        Assert.NotEqual(first.Key, second.Key);
    }

    [Fact]
    public async Task A_bump_ends_the_locks_in_the_copy_and_the_next_fence_is_higher()
    {
        await using var first = await _store.Client.AcquireLockAsync("job", cancellationToken: _timeout.Token);
        _store.Do<StoreResult>(new BumpRevision(1000) { ExpiresLeases = true });
        await UnsteadyClient.UntilAsync(() => first.Lost.IsCancellationRequested);
        await using var second = await _store.Client.AcquireLockAsync("job", cancellationToken: _timeout.Token);
        Assert.Equal(1001, second.Fence);
    }

    /// <summary>Holds the next poll back until the result is called.</summary>
    private async Task<Action> PauseAsync()
    {
        var (held, resumed) = (new TaskCompletionSource(), new TaskCompletionSource());
        _store.Network = async (_, execute) =>
        {
            held.TrySetResult();
            await resumed.Task;
            return execute();
        };
        await held.Task;
        return resumed.SetResult;
    }

    private async Task<IAsyncEnumerator<WatchBatch>> BeginAsync()
    {
        var watch =
            _store.Client.WatchBatchesAsync(KeyRange.Of("a"), new WatchOptions(), _timeout.Token).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        return watch;
    }
}
