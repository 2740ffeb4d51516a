using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Commands;
using Paxi.Actors.Remoting;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Xunit;

namespace Paxi.Node.Tests.Budgets;

public sealed class MemoryBudgetTests
{
    private const int Megabyte = 1 << 20;

    [Theory]
    [InlineData(192, 32, 1024)]
    [InlineData(768, 64, 4096)]
    [InlineData(3072, 256, 10_000)]
    [InlineData(1 << 20, 256, 10_000)]
    public void The_limits_follow_the_heap(long heap, int budget, int connections)
    {
        var scale = new HeapScale(heap * Megabyte);
        Assert.Equal((budget * Megabyte, connections), (scale.Of(256 * Megabyte), scale.MaxConnections));
    }

    [Fact]
    public async Task Calls_wait_for_memory_until_too_many_wait()
    {
        var budget = new MemoryBudget(2 * Megabyte, Megabyte);
        using var first = await budget.ReserveAsync(5 * Megabyte, Megabyte, default);
        var second = budget.ReserveAsync(Megabyte, Megabyte, default).AsTask();

        Assert.Null(await budget.ReserveAsync(Megabyte, Megabyte, default));
        Assert.False(second.IsCompleted);
        first!.Dispose();
        using var granted = await second;
        Assert.NotNull(granted);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("shop")]
    public async Task A_caller_that_has_gone_gives_up_its_place(string? user)
    {
        var budget = new MemoryBudget(4 * Megabyte, 4 * Megabyte);
        using var gone = new CancellationTokenSource();
        using var first = budget.TryReserve(4 * Megabyte);
        var second = budget.ShareOf(user).ReserveAsync(3 * Megabyte, 3 * Megabyte, gone.Token).AsTask();

        await gone.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        var third = budget.ShareOf(user).ReserveAsync(3 * Megabyte, 3 * Megabyte, default).AsTask();
        first!.Dispose();
        using var granted = await third;
        Assert.NotNull(granted);
    }

    [Fact]
    public void A_user_does_not_wait_behind_another()
    {
        var budget = new MemoryBudget(4 * Megabyte, Megabyte);
        Assert.NotNull(budget.ShareOf("shop").TryReserve(3 * Megabyte));
        Assert.False(budget.ShareOf("shop").ReserveAsync(Megabyte, 0, default).AsTask().IsCompleted);
        Assert.NotNull(budget.ShareOf("bank").TryReserve(Megabyte));
        Assert.Null(budget.ShareOf("bank").TryReserve(Megabyte));
    }

    [Fact]
    public void A_slow_transfer_is_aborted_only_if_another_call_needs_its_memory()
    {
        var (clock, aborts) = (new ManualTimer(), 0);
        var budget = new MemoryBudget(4 * Megabyte, 0) { Time = clock };
        using var slow = budget.ShareOf("shop").TryReserve(3 * Megabyte)!.BeginTransfer(() => aborts++);
        clock.Fire!(null);
        Assert.Equal(0, aborts);

        Assert.Null(budget.ShareOf("bank").TryReserve(2 * Megabyte));
        clock.Fire(null);
        Assert.Equal(1, aborts);
    }

    [Fact]
    public void A_batch_counts_once_until_its_last_watch_has_sent_it()
    {
        var (budget, batches, shared) = (new MemoryBudget(Megabyte, 0), new SharedBatches(), Read());
        foreach (var hold in Enumerable.Range(0, 100).Select(_ => batches.TryHold(budget, shared, Megabyte)).ToList())
        {
            Assert.Null(batches.TryHold(budget, Read(), Megabyte));
            hold!.Dispose();
        }

        Assert.NotNull(batches.TryHold(budget, Read(), Megabyte));

        static KeyChange[] Read() => [new(new string('k', 2), 2, null, null)];
    }

    [Fact]
    public void A_client_with_stalled_frames_is_closed_only_if_other_frames_have_no_room()
    {
        var budget = new FrameBudget(4 * Megabyte);
        FrameBudget.Share stalled = new(budget), reading = new(budget), other = new(budget);
        Assert.False(stalled.TryResize((2 * Megabyte) + 1));
        Assert.True(stalled.TryResize(2 * Megabyte) && reading.TryResize(Megabyte));
        for (var check = 0; check < FrameBudget.MaxStalledChecks; check++)
        {
            Assert.False(stalled.CheckStalled() || reading.CheckStalled());
        }

        Assert.True(other.TryResize(FrameBudget.UncountedBytes) && reading.TryResize(Megabyte / 2));
        Assert.False(other.TryResize(Megabyte));
        Assert.Equal((true, false, false), (stalled.CheckStalled(), reading.CheckStalled(), other.CheckStalled()));
        stalled.Close();
        Assert.False(stalled.TryResize(Megabyte));
        Assert.True(other.TryResize(Megabyte));
    }

    [Theory]
    [InlineData(null, null, 4)]
    [InlineData("shop", "bank", 100)]
    public void Stalled_clients_leave_room_for_the_frames_of_another(string? user, string? other, int clients)
    {
        var budget = new FrameBudget(64 * Megabyte);
        var stalled = Enumerable.Range(0, clients).Select(_ => new FrameBudget.Share(budget, user)).ToList();
        foreach (var share in stalled)
        {
            for (var frames = 1; frames <= 64; frames++)
            {
                share.TryResize(frames * Megabyte);
            }
        }

        Assert.True(new FrameBudget.Share(budget, other).TryResize(2 * Megabyte));
        stalled.ForEach(static share => share.Close());
        Assert.True(new FrameBudget.Share(budget, user).TryResize(31 * Megabyte));
    }

    [Fact]
    public void A_full_heap_omits_only_the_large_reads_after_the_first_block_and_blocks_share_no_large_buffer()
    {
        var results = new ResultBlocks(3);
        Assert.False(results.TryOmitRead(2, Megabyte, busyHeapBytes: 0));
        results.Add(1, CommandStatus.Done, new byte[Megabyte]);
        Assert.False(results.TryOmitRead(2, Megabyte, busyHeapBytes: long.MaxValue));
        Assert.True(results.TryOmitRead(2, Megabyte, busyHeapBytes: 0));
        Assert.False(results.TryOmitRead(2, 100, busyHeapBytes: 0));
        results.Add(3, CommandStatus.Done, new byte[100]);

        Assert.True(MemoryMarshal.TryGetArray(results.ToBlocks()[1].Results, out var small));
        Assert.InRange(small.Array!.Length, 100, 1000);
    }

    [Fact]
    public void A_burst_of_equal_reads_waits_only_until_their_result_is_known_to_be_small()
    {
        var port = new HttpConnections(new NodeMemory(new HeapScale(768 * Megabyte)), int.MaxValue);
        Assert.DoesNotContain(Enumerable.Range(0, 200).Select(key => Read($"{key}")), static read => read.Waits);
        var burst = Enumerable.Range(0, 200).Select(_ => Read("hot")).ToList();
        Assert.Contains(burst, static read => read.Waits);

        burst.FindLast(static read => !read.Waits).Memory.RecordResult(10);
        Assert.False(Read("hot").Waits);

        (ConnectionMemory Memory, bool Waits) Read(string key)
        {
            var (context, memory) = (new DefaultHttpContext(), new ConnectionMemory(port, static () => { }));
            context.Features.Set(memory);
            return (memory, !ConnectionMemory.ExpectResultAsync(context, key, command: null).AsTask().IsCompleted);
        }
    }

    [Fact]
    public void The_waiting_requests_of_one_user_leave_room_for_the_watches_of_another()
    {
        var port = new HttpConnections(new NodeMemory(new HeapScale(768 * Megabyte)), maxSockets: 100);
        Assert.Equal(60, Take(WaitKind.Watch, "shop"));
        port.EndWait("shop");
        Assert.Equal(1, Take(WaitKind.Watch, "shop"));
        Assert.Equal(12, Take(WaitKind.Memory, "shop"));
        Assert.Equal(8, Take(WaitKind.Watch, "bank"));

        int Take(WaitKind kind, string user) => Enumerable.Range(0, 100).Count(_ => port.TryBeginWait(kind, user));
    }

    private sealed class ManualTimer : TimeProvider
    {
        public TimerCallback? Fire { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Fire = callback;
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
