using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Subcommands of several steps, when replies are lost or other clients write in between.</summary>
public sealed class InterferenceTests
    : CommandLineSpec, IClassFixture<CoordinationVerbTests.OneReplica>, IAsyncLifetime
{
    private readonly IPaxiClient _client;
    private readonly Interceptor _interceptor;

    public InterferenceTests(CoordinationVerbTests.OneReplica replica)
    {
        _client = replica.Client;
        Cluster.Store = DispatchProxy.Create<IPaxiClient, Interceptor>();
        _interceptor = (Interceptor)Cluster.Store;
        _interceptor.Inner = _client;
    }

    public Task InitializeAsync() => _client.DeleteRangeAsync(KeyRange.All);

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(typeof(GetStoreStatus), Outcome.Unknown)]
    [InlineData(typeof(BumpRevision), Outcome.Unknown)]
    [InlineData(typeof(BumpRevision), Outcome.Failed)]
    public async Task A_restore_repeats_the_bump_after_a_timeout(Type lost, Outcome outcome)
    {
        var saved = await BackUpAsync();
        var sent = 0;
        _interceptor.Answer = command =>
            command.GetType() == lost && command.Mode == ReadMode.Log && ++sent == 1 ? TimedOut(outcome) : null;

        var run = await RunAsync($"restore {PathOf("file")} --overwrite");
        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.InRange((await _client.GetEntryAsync("k"))!.ModRevision, saved + 3, long.MaxValue);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_restore_writes_nothing_when_the_outcome_of_the_bump_stays_unknown()
    {
        await BackUpAsync();
        await _client.DeleteRangeAsync(KeyRange.All);
        _interceptor.Answer = static command => command is BumpRevision ? TimedOut(Outcome.Unknown) : null;

        var run = await RunAsync($"restore {PathOf("file")}");
        Assert.Matches("^1 .*without effect: .*cannot be raised", $"{run.Status} {run.Error}");
        Assert.Null(await _client.GetEntryAsync("k"));
    }

    [Theory]
    [InlineData("import", "shop/%offset")]
    [InlineData("restore --overwrite", "shop/cart/highest")]
    public async Task A_journal_is_marked_until_all_its_keys_are_written(string verb, string key)
    {
        const string Marker = "shop/%restoring";
        await _client.SetAsync(key, "0000000000000000001");
        await BackUpAsync();
        var full = new Reply { Outcome = Outcome.Failed, Error = "full", Store = new StoreRefusal(StoreFault.Full, 0) };
        _interceptor.Answer = command => command is Conditional or Set { Key: "k" } ? Task.FromResult(full) : null;
        Assert.Equal(1, (await RunAsync($"{verb} {PathOf("file")}")).Status);
        Assert.NotNull(await _client.GetEntryAsync(Marker));

        _interceptor.Answer = static _ => null;
        Assert.Equal(0, (await RunAsync($"backup {PathOf("incomplete")}")).Status);
        Assert.Equal(0, (await RunAsync($"{verb} {PathOf("file")}")).Status);
        Assert.Null(await _client.GetEntryAsync(Marker));

        await _client.SetAsync(Marker, "another file");
        Assert.Contains("another file", (await RunAsync($"{verb} {PathOf("file")}")).Error, StringComparison.Ordinal);
        Assert.NotNull(await _client.GetEntryAsync(Marker));
        await _client.DeleteAsync(Marker);

        Assert.Contains(Marker, (await RunAsync($"{verb} {PathOf("incomplete")}")).Error, StringComparison.Ordinal);
        Assert.NotNull(await _client.GetEntryAsync(Marker));
    }

    [Fact]
    public async Task A_denied_backup_does_not_suggest_that_the_quorum_is_lost()
    {
        var denied = new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.PermissionDenied, Error = "no" };
        _interceptor.Answer = _ => Task.FromResult(denied);
        Assert.Equal("paxi backup: failed, without effect: no\n", (await RunAsync($"backup {PathOf("file")}")).Error);
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("import")]
    public async Task A_restore_that_may_not_raise_the_revisions_writes_nothing(string verb)
    {
        await BackUpAsync();
        await _client.DeleteRangeAsync(KeyRange.All);
        var empty = new Reply { Outcome = Outcome.Done, Store = await StatusOfNewStoreAsync() };
        _interceptor.Answer = command => command switch
        {
            GetStoreStatus => Task.FromResult(empty),
            BumpRevision => Denied(),
            _ => null,
        };

        var run = await RunAsync($"{verb} {PathOf("file")}");

        Assert.Equal(1, run.Status);
        Assert.Matches($"^paxi {verb}: .*cannot be raised.*: denied; .*permission members\n$", run.Error);
        Assert.Null(await _client.GetEntryAsync("k"));

        async Task<StoreStatus> StatusOfNewStoreAsync() =>
            (StoreStatus)(await _client.SendAsync(new GetStoreStatus())).Store! with { Revision = 1 };
    }

    [Theory]
    [InlineData("a")]
    [InlineData("shop/cart/highest")]
    public async Task A_denied_restore_that_wrote_a_key_or_a_marker_says_how_to_continue(string other)
    {
        // The keys before "k" fill a batch, which succeeds.
        string[] keys = other == "a" ? [.. Enumerable.Range(0, 128).Select(static number => $"a{number}")] : [other];
        await Task.WhenAll(keys.Select(key => _client.SetAsync(key, "0000000000000000001")));
        await BackUpAsync();
        await _client.DeleteRangeAsync(KeyRange.All);
        _interceptor.Answer = static command =>
            command is Conditional batch && batch.Then.Any(static put => put is Put { Key: "k" }) ? Denied() : null;

        var run = await RunAsync($"restore {PathOf("file")}");

        Assert.Matches("denied; grant that permission, and then .* --overwrite", run.Error);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public async Task A_writer_of_later_keys_cannot_keep_a_prefix_delete_going()
    {
        const int MostScans = 8;
        var (written, scans) = (0, 0);
        await AppendAsync(26_000);
        _interceptor.Answer =
            command => command is Scan && ++scans is > 1 and < MostScans ? RefillAsync(command) : null;

        var run = await RunAsync("delete log/ --prefix");
        Assert.InRange(scans, 1, MostScans - 2);
        Assert.Equal(0, run.Status);
        Assert.Equal(0, await _client.CountAsync(KeyRange.Between("log/", "log/026000")));

        _interceptor.Answer = static _ => null;
        Assert.Equal($"deleted {written - 26_000}\n", (await RunAsync("delete log/ --prefix")).Out);

        async Task<Reply> RefillAsync(Command scan)
        {
            await AppendAsync(10_000);
            return await _client.SendAsync(scan);
        }

        async Task AppendAsync(int count)
        {
            foreach (var keys in Enumerable.Range(written, count).Chunk(1000))
            {
                await _client.SendAsync(
                    new Conditional([], [.. keys.Select(static key => new Put($"log/{key:d6}", default))], []));
            }

            written += count;
        }
    }

    private static Task<Reply> TimedOut(Outcome outcome) =>
        Task.FromResult(new Reply { Outcome = outcome, FailureKind = FailureKind.TimedOut, Error = "timed out" });

    private static Task<Reply> Denied() => Task.FromResult(
        new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.PermissionDenied, Error = "denied" });

    private async Task<long> BackUpAsync()
    {
        var revision = (await _client.PutAsync(new Put("k", default))).Revision;
        Assert.Equal(0, (await RunAsync($"backup {PathOf("file")}")).Status);
        return revision;
    }

    /// <summary>Passes every call on to a client, except the commands that the test answers.</summary>
    public class Interceptor : DispatchProxy
    {
        internal IPaxiClient? Inner { get; set; }

        internal Func<Command, Task<Reply>?> Answer { get; set; } = static _ => null;

        /// <summary>Thrown by the reads of pages, which do not pass <see cref="Answer"/>.</summary>
        internal Exception? ScanFault { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(IPaxiClient.ScanPageAsync) && ScanFault is not null
                ? Task.FromException<ScanResult>(ScanFault)
                : Forward(targetMethod, args);

        private object? Forward(MethodInfo targetMethod, object?[]? args) =>
            (targetMethod.Name == nameof(IPaxiClient.SendAsync) && args![0] is Command sent ? Answer(sent) : null)
            ?? targetMethod.Invoke(Inner, args);
    }
}
