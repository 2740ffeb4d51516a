using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>A holder gives a lease up before the store can.</summary>
public sealed class LeaseRenewalTests : IDisposable
{
    private static readonly TimeSpan Ten = TimeSpan.FromSeconds(10);

    private readonly UnsteadyClient _store = new();

    private IEnumerable<RenewLeases> Renewals => _store.Sent.OfType<RenewLeases>();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_lease_counts_from_when_its_last_successful_renewal_was_sent()
    {
        var lease = await _store.Client.GrantLeaseAsync(Ten);
        var (lost, answer) = (lease.Lost, new TaskCompletionSource<Reply>());
        _store.Network = (_, execute) =>
        {
            _store.Network = (_, _) => answer.Task;
            _store.Clock.Advance(4);
            return Task.FromResult(execute());
        };
        _store.Clock.Advance(4);
        await UnsteadyClient.UntilAsync(() => Renewals.Count() == 2);

        _store.Clock.Advance(4.9);
        Assert.False(lease.Lost.IsCancellationRequested);
        _store.Clock.Advance(0.1);
        await UnsteadyClient.UntilAsync(() => lost.IsCancellationRequested);
    }

    [Theory]
    [InlineData(10, 5)]
    [InlineData(100, 50)]
    [InlineData(1_000_000, 86_400)]
    public async Task A_renewal_waits_until_the_lease_is_lost_or_for_the_longest_timeout(int timeToLive, int timeout)
    {
        await _store.Client.GrantLeaseAsync(TimeSpan.FromSeconds(timeToLive));
        _store.Clock.Advance(0.4 * timeToLive);
        await UnsteadyClient.UntilAsync(() => Renewals.Any());

        Assert.Equal(TimeSpan.FromSeconds(timeout), Renewals.First().Timeout);
    }

    [Fact]
    public async Task After_a_pause_of_the_process_it_is_lost_at_the_first_look()
    {
        var lease = await _store.Client.GrantLeaseAsync(Ten);
        _store.Clock.Advance(9);
        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Empty(Renewals);
    }

    [Fact]
    public async Task A_token_that_was_read_earlier_is_cancelled_while_the_thread_pool_serves_no_timer()
    {
        _store.Clock.Unserved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var lost = (await _store.Client.GrantLeaseAsync(TimeSpan.FromSeconds(1))).Lost;
        await _store.Clock.Unserved.Task.WaitAsync(UnsteadyClient.WaitTimeout);
        _store.Clock.Advance(0.9);
        await UnsteadyClient.UntilAsync(() => lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_renewal_that_is_not_done_is_tried_again_and_does_not_count()
    {
        var lease = await _store.Client.GrantLeaseAsync(Ten);
        _store.Network = static (_, execute) => Task.FromResult(execute() with { Outcome = Outcome.Unknown });
        _store.Clock.Advance(4);
        while (Renewals.Count() < 3)
        {
            _store.Clock.Advance(_store.Clock.GetTimestamp() < 8 * TimeSpan.TicksPerSecond ? 0.01 : 0);
            await Task.Delay(1);
        }

        _store.Clock.Advance(5);
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Many_are_renewed_by_few_commands_while_the_callback_of_a_revoked_one_blocks()
    {
        var leases = await Task.WhenAll(Enumerable.Range(0, 5000).Select(_ => _store.Client.GrantLeaseAsync(Ten)));
        var (called, release) =
            (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        leases[0].Lost.Register(() =>
        {
            called.SetResult();
            release.Task.Wait();
        });
        _store.Do<StoreResult>(new RevokeLease(leases[0].Id));
        for (var round = 1; round <= 4; round++)
        {
            _store.Clock.Advance(3.5);
            var until = _store.Clock.GetTimestamp() + (9 * TimeSpan.TicksPerSecond);
            await UnsteadyClient.UntilAsync(() => leases.Skip(1).All(lease => ((HeldLease)lease).LostAt == until));
            await called.Task.WaitAsync(UnsteadyClient.WaitTimeout);
        }

        release.SetResult();
        Assert.InRange(Renewals.Count(), 4 * 5, 4 * 6);
        Assert.Same(leases[0], Assert.Single(leases, static lease => lease.Lost.IsCancellationRequested));
    }

    [Fact]
    public async Task All_tokens_are_cancelled_although_every_callback_blocks()
    {
        var leases = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => _store.Client.GrantLeaseAsync(Ten)));
        var tokens = leases.Select(static lease => lease.Lost).ToList();
        var release = new TaskCompletionSource();
        tokens.ForEach(token => token.Register(release.Task.Wait));
        _store.Dispose();
        var cancelled = tokens.Count(static token => token.IsCancellationRequested);
        release.SetResult();
        Assert.Equal(tokens.Count, cancelled);
    }

    [Fact]
    public async Task A_callback_that_throws_keeps_no_other_lease_from_being_lost()
    {
        var (one, other) = (await _store.Client.GrantLeaseAsync(Ten), await _store.Client.GrantLeaseAsync(Ten));
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        one.Lost.Register(static () => throw new InvalidOperationException());
        other.Lost.Register(called.SetResult);
        _store.Clock.Advance(9);
        await called.Task.WaitAsync(UnsteadyClient.WaitTimeout);
        Assert.True(one.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Disposing_of_it_ends_its_keys_and_the_end_of_the_client_loses_it()
    {
        var (one, other) = (await _store.Client.GrantLeaseAsync(Ten), await _store.Client.GrantLeaseAsync(Ten));
        await _store.Client.PutAsync(new Put("k", default) { Lease = one.Id });
        _store.LoseHalf(1);
        await one.DisposeAsync();
        Assert.Empty(_store.Keys());
        Assert.Equal((true, false), (one.Lost.IsCancellationRequested, other.Lost.IsCancellationRequested));
        _store.Dispose();
        Assert.True(other.Lost.IsCancellationRequested);
    }
}
