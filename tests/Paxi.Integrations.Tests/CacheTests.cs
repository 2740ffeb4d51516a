using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>
/// The cache's clock is the test's, so the leases, which go by the store's, are all still there when entries expire.
/// </summary>
[Trait("Category", "medium")]
public sealed class CacheTests : IClassFixture<ReplicaFixture>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly ReplicaFixture _replica;
    private readonly Clock _clock = new();
    private readonly string _prefix = $"{Guid.NewGuid():N}/";
    private readonly Line _line;
    private readonly PaxiCache _cache;

    public CacheTests(ReplicaFixture replica)
    {
        (_replica, _line) = (replica, new Line(replica.Client));
        _cache = new PaxiCache(_line, new() { Prefix = _prefix, Clock = _clock });
    }

    [Fact]
    public void ItIsAmongTheServicesAndKeepsAnyKeyAndValue()
    {
        using var services = new ServiceCollection().AddSingleton(_replica.Client).AddPaxiCache().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        string[] keys = ["", "a", "A", "a/value", "a/", new('k', 5000)];
        Array.ForEach(keys, key => cache.SetString(key, key));
        Assert.All(keys, key => Assert.Equal(key, cache.GetString(key)));

        cache.Remove("a");
        cache.Refresh("a");
        Assert.Null(cache.Get("a"));
        Assert.Equal("a/value", cache.GetString("a/value"));
        cache.Set("large", new byte[1 << 20], new() { SlidingExpiration = Hour });
        Assert.Equal(1 << 20, cache.Get("large")!.Length);
    }

    [Theory]
    [InlineData("get")]
    [InlineData("refresh")]
    [InlineData("set")]
    [InlineData("remove")]
    public async Task ACallThatIsCancelledDuringItsWriteThrowsOperationCanceled(string call)
    {
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = Hour };
        await _cache.SetAsync("k", [1], sliding);
        _clock.Now += Hour / 2;
        using var caller = new CancellationTokenSource();
        _line.Intercept = command => command is Conditional ? WriteAndCancelAsync(command) : null;

        var error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call switch
        {
            "get" => _cache.GetAsync("k", caller.Token),
            "refresh" => _cache.RefreshAsync("k", caller.Token),
            "set" => _cache.SetAsync("k", [2], sliding, caller.Token),
            _ => _cache.RemoveAsync("k", caller.Token),
        });

        _line.Intercept = null;
        Assert.Equal(caller.Token, error.CancellationToken);
        Assert.Equal(call switch { "set" => [2], "remove" => null, _ => (byte[])[1] }, await _cache.GetAsync("k"));

        async Task<Reply> WriteAndCancelAsync(Command command)
        {
            await _replica.Client.SendAsync(command);
            await caller.CancelAsync();
            return Line.Lost;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnEntryIsNotReturnedFromItsAbsoluteExpirationOn(bool isRelative)
    {
        await _cache.SetAsync(
            "k", [1], isRelative ? new() { AbsoluteExpirationRelativeToNow = Hour } : new() { AbsoluteExpiration = _clock.Now + Hour });
        _clock.Now += Hour - TimeSpan.FromTicks(1);
        Assert.NotNull(await _cache.GetAsync("k"));
        _clock.Now += TimeSpan.FromTicks(1);
        Assert.Null(await _cache.GetAsync("k"));
        Assert.Equal(2, await _replica.Client.CountAsync(KeyRange.Prefix(_prefix)));
    }

    [Fact]
    public async Task GetAndRefreshSlideButDoNotRevive()
    {
        await _cache.SetAsync("k", [1], new() { SlidingExpiration = Hour });
        _clock.Now += Hour * 0.9;
        Assert.NotNull(await _cache.GetAsync("k"));
        _clock.Now += Hour * 0.9;
        await _cache.RefreshAsync("k");
        _clock.Now += Hour * 0.9;
        Assert.NotNull(await _cache.GetAsync("k"));
        Assert.Equal(3, _line.Replies.Count(reply => reply.Store is RenewResult { TimesToLive: [var time] } && time == Hour));

        _clock.Now += Hour;
        await _cache.RefreshAsync("k");
        Assert.Null(await _cache.GetAsync("k"));
    }

    [Fact]
    public async Task TheAbsoluteExpirationCapsSlidingAndTheLease()
    {
        var before = await _replica.LeasesAsync();
        await _cache.SetAsync("k", [1], new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = Hour * 1.25 });
        _clock.Now += Hour * 0.75;
        await Task.WhenAll(_cache.RefreshAsync("k"), _cache.RefreshAsync("k"));
        var lease = Assert.Single((await _replica.LeasesAsync()).Except(before));
        Assert.Equal(Hour / 2, ((LeaseResult)(await _replica.Client.SendAsync(new GetLease(lease))).Store!).TimeToLive);

        _clock.Now += Hour * 0.4;
        Assert.Equal([1], await _cache.GetAsync("k"));
        _clock.Now += Hour * 0.1;
        Assert.Null(await _cache.GetAsync("k"));
    }

    [Fact]
    public async Task OverwrittenAndRemovedEntriesLeaveNoLeases()
    {
        var before = await _replica.LeasesAsync();
        var hour = new DistributedCacheEntryOptions { SlidingExpiration = Hour };
        await Task.WhenAll(Enumerable.Range(0, 50).Select(value => _cache.SetAsync("k", [(byte)value], hour)));
        await Assert.ThrowsAnyAsync<PaxiFailedException>(() => _cache.SetAsync("k", new byte[(3 << 19) + 1], hour));
        Assert.Single((await _replica.LeasesAsync()).Except(before));

        await _cache.SetAsync("k", [1], new());
        await _cache.SetAsync("other", [1], hour);
        await _cache.RemoveAsync("other");
        Assert.Empty((await _replica.LeasesAsync()).Except(before));
        _clock.Now += Hour * 2;
        Assert.Equal([1], await _cache.GetAsync("k"));
    }

    [Fact]
    public async Task ALateSlideDoesNotTouchTheEntryThatReplacedItsOwn()
    {
        await _cache.SetAsync("k", [1], new() { SlidingExpiration = Hour * 10 });
        _clock.Now += Hour;
        Command? slide = null;
        _line.Intercept = command => command is Conditional && (slide = command) is not null ? Task.FromResult(Line.Lost) : null;
        await Assert.ThrowsAsync<PaxiUnknownOutcomeException>(() => _cache.GetAsync("k"));
        _line.Intercept = null;

        await _cache.SetAsync("k", [2], new() { AbsoluteExpirationRelativeToNow = Hour });
        await _replica.Client.SendAsync(slide!);
        _clock.Now += Hour;
        Assert.Null(await _cache.GetAsync("k"));
    }

    [Fact]
    public async Task AnEntryThatExpiresOnItsWayStillReplacesTheOldOne()
    {
        await _cache.SetAsync("k", [1], new());
        _line.Intercept = command => command is GrantLease ? GrantAndEndAsync(command) : null;
        await _cache.SetAsync("k", [2], new() { SlidingExpiration = Hour });
        Assert.Null(await _cache.GetAsync("k"));

        async Task<Reply> GrantAndEndAsync(Command grant)
        {
            var reply = await _replica.Client.SendAsync(grant);
            await _replica.Client.SendAsync(new RevokeLease(((LeaseResult)reply.Store!).Id));
            return reply;
        }
    }

    [Theory]
    [InlineData(1.25)]
    [InlineData(24)]
    public async Task AFullStoreServesASlidingEntryWithoutExtendingIt(double limitHours)
    {
        await _cache.SetAsync(
            "k", [1], new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = limitHours * Hour });
        var full = new Reply { Outcome = Outcome.Failed, Error = "full", Store = new StoreRefusal(StoreFault.Full, 0) };
        _line.Intercept = command => command is Conditional or GrantLease ? Task.FromResult(full) : null;

        _clock.Now += Hour / 2;
        Assert.Equal([1], await _cache.GetAsync("k"));
        await Assert.ThrowsAnyAsync<PaxiFailedException>(() => _cache.RefreshAsync("k"));
        _clock.Now += Hour / 2;
        Assert.Null(await _cache.GetAsync("k"));
    }

    [Fact]
    public async Task TheLeaseTakesAnExpiredEntryOutOfTheStore()
    {
        await _cache.SetAsync("k", [1], new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(1) });
        await Eventually.TrueAsync(async () => await _replica.Client.CountAsync(KeyRange.Prefix(_prefix)) == 0);
    }

    [Fact]
    public async Task AProtocolThatRefusesGetRefusesSetToo()
    {
        await using var other = await InMemoryReplica.StartAsync(ProtocolList.Find("epaxos"));
        var cache = new PaxiCache(other.Client);
        Func<Task>[] uses = [() => cache.SetAsync("k", [1]), () => cache.SetAsync("k", [1], new() { SlidingExpiration = Hour }), () => cache.GetAsync("k")];
        foreach (var use in uses)
        {
            Assert.Contains(
                "epaxos has no total order", (await Assert.ThrowsAnyAsync<PaxiFailedException>(use)).Message);
        }

        Assert.Null(await other.Client.GetStringAsync("cache/k/value"));
    }

    [Fact]
    public async Task TimesAtTheEdges()
    {
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => _cache.SetAsync("k", [1], new() { AbsoluteExpiration = _clock.Now }));
        await _cache.SetAsync(
            "never", [1], new() { AbsoluteExpiration = DateTimeOffset.MaxValue, SlidingExpiration = TimeSpan.MaxValue });
        await _cache.SetAsync("years", [1], new() { SlidingExpiration = TimeSpan.FromDays(3650) });
        _clock.Now += TimeSpan.FromDays(3000);
        Assert.NotNull(await _cache.GetAsync("never"));
        Assert.NotNull(await _cache.GetAsync("years"));
    }

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
