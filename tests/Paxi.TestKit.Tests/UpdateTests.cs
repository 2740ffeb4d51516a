using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Xunit;

namespace Paxi.TestKit.Tests;

/// <summary>Changes of several keys that depend on their values, with a real client and a real replica.</summary>
[Trait("Category", "medium")]
public sealed class UpdateTests
{
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(60);

    public static TheoryData<string> Deployed => ["paxos", "raft", "wpaxos"];

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task An_update_creates_deletes_or_writes_nothing(string protocol)
    {
        await using var replica = await StartAsync(protocol);
        var paxi = replica.Client;
        await paxi.SetAsync("old", "value");

        Assert.True(await paxi.UpdateAsync(["old", "new", "old"], Rename));
        var renamed = await paxi.GetEntryAsync("new");
        Assert.Equal("value", renamed?.Text);
        Assert.Null(await paxi.GetStringAsync("old"));

        Assert.False(await paxi.UpdateAsync(["old", "new"], Rename));
        await Assert.ThrowsAsync<InvalidOperationException>(() => paxi.UpdateAsync(["new"], static _ => null!));
        await Assert.ThrowsAsync<FormatException>(
            () => paxi.UpdateAsync(["new"], entries => [Changed(entries, "new", 1)]));
        Assert.Equal(renamed!.ModRevision, (await paxi.GetEntryAsync("new"))!.ModRevision);

        static IReadOnlyList<StoreOperation> Rename(IReadOnlyDictionary<string, StoreEntry?> entries) =>
            entries["old"] is { } old && entries["new"] is null
                ? [new Put("new", old.Value), new DeleteRange(KeyRange.Of("old"))]
                : [];
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task Concurrent_transfers_all_take_effect_once(string protocol)
    {
        await using var replica = await StartAsync(protocol);
        var paxi = replica.Client;
        await Task.WhenAll(Enumerable.Range(1, 8).Select(amount => paxi.UpdateAsync(["ann", "bob"], entries =>
        {
            Assert.Equal(0, Balance(entries["ann"]) + Balance(entries["bob"]));
            return [Changed(entries, "ann", -amount), Changed(entries, "bob", amount)];
        })));

        Assert.Equal(("-36", "36"), (await paxi.GetStringAsync("ann"), await paxi.GetStringAsync("bob")));
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task A_key_that_is_created_changed_or_deleted_meanwhile_causes_another_attempt(string protocol)
    {
        await using var replica = await StartAsync(protocol);
        var others = new Queue<Command>([new Set("k", "1"), new Set("k", "1"), new Delete("k")]);
        var store = new StoreClient(
            async (command, cancellationToken) =>
            {
                if (IsCommit(command) && others.TryDequeue(out var other))
                {
                    await replica.Client.SendAsync(other, cancellationToken);
                }

                return await replica.Client.SendAsync(command, cancellationToken);
            },
            TimeProvider.System);

        var seen = new List<string?>();
        Assert.True(await UpdateAsync(store, entries =>
        {
            seen.Add(entries["k"]?.Text);
            return [new Put("attempts", $"{seen.Count}")];
        }));
        Assert.Equal([null, "1", "1", null], seen);
        Assert.Equal("4", await replica.Client.GetStringAsync("attempts"));
    }

    [Fact]
    public async Task Conflicts_end_at_the_timeout_of_the_client()
    {
        await using var replica = await StartAsync("wpaxos");
        var clock = new ManualClock();
        var store = new StoreClient(
            async (command, cancellationToken) =>
            {
                if (IsCommit(command))
                {
                    await replica.Client.SetAsync("k", "other", cancellationToken);
                    clock.Elapsed += ClientTimeout / 2;
                }

                return await replica.Client.SendAsync(command, cancellationToken);
            },
            clock);

        var fault = await Assert.ThrowsAsync<PaxiFailedException>(() => UpdateAsync(store, _ => [new Put("k", "own")]));
        Assert.Equal(FailureKind.TimedOut, fault.FailureKind);
        Assert.Contains("(2 in all)", fault.Message, StringComparison.Ordinal);
        Assert.Equal("other", await replica.Client.GetStringAsync("k"));
    }

    [Theory]
    [InlineData(false, typeof(PaxiFailedException), null)]
    [InlineData(true, typeof(PaxiUnknownOutcomeException), "1")]
    public async Task A_lost_reply_ends_the_update(bool losesCommit, Type exception, string? value)
    {
        await using var replica = await StartAsync("wpaxos");
        var store = new StoreClient(
            async (command, cancellationToken) =>
            {
                var reply = await replica.Client.SendAsync(command, cancellationToken);
                return IsCommit(command) == losesCommit ? Replies.Unknown("no answer", FailureKind.TimedOut) : reply;
            },
            TimeProvider.System);

        await Assert.ThrowsAsync(exception, () => UpdateAsync(store, entries => [Changed(entries, "k", 1)]));
        Assert.Equal(value, await replica.Client.GetStringAsync("k"));
    }

    [Fact]
    public async Task A_transaction_with_a_comparison_and_another_write_is_refused()
    {
        await using var replica = await StartAsync("wpaxos");
        var paxi = replica.Client;
        var debit = new CompareAndSet("ann", "100", "70");
        KeyCommand[] credits = [new CompareAndSet("bob", null, "30"), new Set("bob", "30"), new Delete("debt")];
        foreach (var credit in credits)
        {
            var fault = await Assert.ThrowsAsync<PaxiFailedException>(() => paxi.TransactAsync([debit, credit]));
            Assert.Equal(FailureKind.Invalid, fault.FailureKind);
            var asked = await replica.ClientActor.Ask<Reply>(new Transact([credit, debit]), ClientTimeout);
            Assert.Equal((Outcome.Failed, fault.Reply.Error), (asked.Outcome, asked.Error));
        }

        var replies = await paxi.TransactAsync([new Get("bob"), credits[0]]);
        Assert.Equal((null, true), (replies[0].Text, replies[1].Swapped));
    }

    private static Task<InMemoryReplica> StartAsync(string protocol) => InMemoryReplica.StartAsync(
        ProtocolList.Find(protocol), settings: $"client.timeout = {ClientTimeout.TotalSeconds}s");

    private static Task<bool> UpdateAsync(
        StoreClient store, Func<IReadOnlyDictionary<string, StoreEntry?>, IReadOnlyList<StoreOperation>> update) =>
        OptimisticUpdate.RunAsync(store, ["k"], update, CancellationToken.None);

    private static bool IsCommit(Command command) => command is Conditional { When.Count: > 0 };

    private static int Balance(StoreEntry? entry) => int.Parse(entry?.Text ?? "0", CultureInfo.InvariantCulture);

    private static Put Changed(IReadOnlyDictionary<string, StoreEntry?> entries, string key, int amount) =>
        new(key, (Balance(entries[key]) + amount).ToString(CultureInfo.InvariantCulture));

    /// <summary>Only the test advances its timestamps. Its timers run in real time.</summary>
    private sealed class ManualClock : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;
    }
}
