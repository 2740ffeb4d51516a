using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

[Trait("Category", "processes")]
public sealed class WatchMemoryTests(ApiReplicas replicas) : IClassFixture<ApiReplicas>
{
    [Fact]
    public void A_watch_of_100_changing_names_stays_small_and_reports_gaps_of_forgotten_keys()
    {
        var keys = new WatchedKeys(NameBudget.DeletedBytes);
        for (var number = 0; number < 5000; number++)
        {
            keys.StartAt(new KeyChange($"old/{number}", 3, null, null));
        }

        for (var number = 0; number < 5000; number++)
        {
            Assert.False(Create(number, 2).HasGap);
            keys.Take([new KeyChange($"{number - 100:d200}", 3, null, null)], areCurrent: false);
            Assert.InRange(keys.Bytes, 1, NameBudget.SmallWatchBytes);
        }

        Assert.False(Create(4899, 4).HasGap);
        Assert.True(Create(0, 6).HasGap);

        KeyChange Create(int number, long revision)
        {
            var entry = new StoreEntry($"{number:d200}", default, revision, revision, 1, 0);
            return keys.Take([new KeyChange(entry.Key, revision, entry, null)], areCurrent: false)!.Changes[0];
        }
    }

    [Fact]
    public void Large_watches_leave_room_for_1024_small_ones()
    {
        var (budget, shares) = (new NameBudget(256 << 20), new long[2000]);
        Assert.True(budget.TryGrow(ref shares[0], 128 << 20));
        Assert.False(budget.TryGrow(ref shares[1], NameBudget.SmallWatchBytes + 1));
        Assert.Equal(
            1024, Enumerable.Range(1, 1999).Count(at => budget.TryGrow(ref shares[at], NameBudget.SmallWatchBytes)));
    }

    [Fact]
    public void The_watches_of_one_user_leave_room_for_those_of_another()
    {
        var budget = new NameBudget(400);
        var (shop, bank) = (0L, 0L);
        Assert.True(budget.ShareOf("shop").TryGrow(ref shop, 300));
        Assert.False(budget.ShareOf("shop").TryGrow(ref shop, 301));
        Assert.True(budget.ShareOf("bank").TryGrow(ref bank, 100));
        Assert.False(budget.ShareOf("bank").TryGrow(ref bank, 101));

        budget.ShareOf("shop").Return(shop);
        Assert.True(budget.ShareOf("bank").TryGrow(ref bank, 300));
    }

    [Fact]
    public async Task A_watch_whose_names_do_not_fit_fails_and_returns_its_share()
    {
        var api = await replicas.OfAsync("wpaxos");
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        var options = new WatchOptions { NameBudget = new NameBudget(200) };
        await api.ExpectAsync(204, "PUT kv/n/a v");
        await using var growing = Batches("n/").GetAsyncEnumerator();
        Assert.True(await growing.MoveNextAsync());
        await api.ExpectAsync(204, "PUT kv/n/b v");
        var fault = await Assert.ThrowsAsync<PaxiFailedException>(() => growing.MoveNextAsync().AsTask());
        Assert.Equal(FailureKind.Overloaded, fault.Reply.FailureKind);
        await Assert.ThrowsAsync<PaxiFailedException>(() => Batches("n/").AnyAsync().AsTask());
        Assert.True(await Batches("n/a").AnyAsync());

        IAsyncEnumerable<WatchBatch> Batches(string prefix) =>
            api.Client.WatchBatchesAsync(KeyRange.Prefix(prefix), options, stop.Token)
                .Where(static batch => !batch.HasGap);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task With_full_buffers_the_state_comes_in_small_pages_despite_a_failed_read(string protocol)
    {
        var (api, value, scans) = (await replicas.OfAsync(protocol), new string('v', 40_000), 0);
        string[] keys = ["p/a", "p/b", "p/c", "p/d"];
        await Task.WhenAll(keys.Select(key => api.ExpectAsync(204, $"PUT kv/{key} {value}")));
        using var seen = new InterceptedApi((command, cancellation) => IsSmall(command) && ++scans == 2
            ? Task.FromResult(Replies.Failed("no answer", FailureKind.TimedOut))
            : api.Client.SendAsync(command, cancellation));
        seen.Store.Watches.Bounds.Count(64 << 20);
        using var stop = new CancellationTokenSource();
        var (pipe, response) = (new Pipe(), new DefaultHttpContext().Response);
        response.Body = pipe.Writer.AsStream();
        var events = new EventStream(response, static () => 0, stop.Token);
        var running = new StreamedWatch(seen.Store, KeyRange.Prefix("p/"), events, protocol == "paxos", 1, new(1 << 20))
            .RunAsync(lastId: null, wantsState: true, stop.Token);

        using var watch = new ApiWatch(pipe.Reader.AsStream());
        await watch.ExpectAsync(["reset", .. keys.Select(key => $"put {key} {value}"), "ready"]);
        Assert.True(seen.Sent.Count(IsSmall) > keys.Length);
        Assert.True(seen.Store.Watches.Bounds.HasRoom(WatchBuffer.MaxBytes, 0));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        static bool IsSmall(object command) => command is Scan { Limit: 1 } or ScanKeys { Limit: 1 };
    }

    [Fact]
    public async Task A_slow_listing_sends_comments_that_end_no_event()
    {
        var (api, now) = (await replicas.OfAsync("wpaxos"), 0L);
        using var seen = new InterceptedApi((command, cancellation) => api.Client.SendAsync(command, cancellation));
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        var (pipe, response) = (new Pipe(), new DefaultHttpContext().Response);
        response.Body = pipe.Writer.AsStream();
        var events = new EventStream(response, () => now += EventStream.MaxSilence.Ticks, stop.Token);
        var running = new StreamedWatch(seen.Store, KeyRange.Prefix("slow/"), events, false, 1, null)
            .RunAsync(lastId: null, wantsState: false, stop.Token);

        using var reader = new StreamReader(pipe.Reader.AsStream());
        Assert.Equal(": listing", await reader.ReadLineAsync(stop.Token));
        Assert.Matches("^(: listing|event: ready)$", await reader.ReadLineAsync(stop.Token));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
