using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.TestKit.Simulation;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.Scans;

/// <summary>Range deletes without a total order, by the real client code.</summary>
public sealed class RangeDeleteTests
{
    private static readonly KeyRange Drafts = KeyRange.Prefix("drafts/");

    [Theory]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", "store.revisions = off")]
    [InlineData("epaxos", "")]
    public async Task A_prefix_is_deleted_and_its_neighbors_remain(string algorithm, string settings)
    {
        using var store = Filled(algorithm, settings);
        var client = ClientOf(command => store.Client.Execute(command));

        Assert.Equal(3, (await client.DeleteRangeAsync(Drafts, default)).Deleted);

        var rest = await client.ScanPageAsync(new Scan(KeyRange.All), default);
        Assert.Equal(["drafts", "drafts0"], rest.Entries.Select(static entry => entry.Key));
    }

    [Theory]
    [InlineData("drafts/1", Outcome.Failed, Outcome.Failed, "planted")]
    [InlineData("drafts/1", Outcome.Unknown, Outcome.Unknown, "at least 0 keys were deleted")]
    [InlineData("drafts/3", Outcome.Failed, Outcome.Unknown, "at least 2 keys were deleted")]
    public async Task A_stop_is_a_failure_only_if_nothing_was_deleted(
        string key, Outcome ofKey, Outcome expected, string error)
    {
        using var store = Filled("wpaxos", "");
        var client = ClientOf(command =>
            command is DeleteRange delete && delete.Range == KeyRange.Of(key)
                ? new Reply { Outcome = ofKey, Error = "planted" }
                : store.Client.Execute(command));

        var fault = await Assert.ThrowsAnyAsync<PaxiException>(() => client.DeleteRangeAsync(Drafts, default));

        Assert.Equal(expected, fault.Reply.Outcome);
        Assert.Contains(error, fault.Message);
    }

    /// <summary>The task runs without a synchronization context, so each answer resumes the delete at once.</summary>
    [Theory]
    [InlineData(100, 1, 512)]
    [InlineData(100_000, KeyByKeyDelete.MaxInFlight, KeyByKeyDelete.MaxInFlight)]
    public Task The_window_follows_the_speed_of_the_cluster(int perSecond, int least, int most) => Task.Run(async () =>
    {
        const int Pages = 8;
        var (pages, largestWindow, time) = (0, 0, new ManualTime());
        var queued = new Queue<TaskCompletionSource<Reply>>();

        var deleting = new StoreClient(SendAsync, time).DeleteRangeAsync(Drafts, default);
        while (queued.TryDequeue(out var answer))
        {
            time.Ticks += TimeSpan.TicksPerSecond / perSecond;
            answer.SetResult(Done(new DeleteResult(1, [])));
        }

        Assert.InRange(largestWindow, least, most);
        Assert.Equal(Pages * ScanKeys.MaxKeys, (await deleting).Deleted);

        Task<Reply> SendAsync(Command command, CancellationToken cancellationToken)
        {
            if (command is DeleteRange { Range.IsSingle: true })
            {
                var answer = new TaskCompletionSource<Reply>();
                queued.Enqueue(answer);
                largestWindow = Math.Max(largestWindow, queued.Count);
                return answer.Task;
            }

            return Task.FromResult(command is ScanKeys
                ? Done(Page(++pages))
                : new Reply { Outcome = Outcome.Failed, Store = new StoreRefusal(StoreFault.NoOrder, 0) });
        }

        static KeyPage Page(int page) => new(
            [
                .. Enumerable.Range(0, ScanKeys.MaxKeys).Select(number => $"drafts/{page}/{number:0000}")
                    .Select(static key => new PageKey(key, new StoreEntry(key, default, 2, 2, 1, 0))),
            ],
            page < Pages ? Drafts : null);

        static Reply Done(StoreResult result) => new() { Outcome = Outcome.Done, Store = result };
    });

    [Theory]
    [InlineData(Outcome.Done)]
    [InlineData(Outcome.Failed)]
    [InlineData(Outcome.Unknown)]
    public async Task A_sweep_without_a_count_has_an_unknown_outcome(Outcome ofAcceptance)
    {
        var entry = new StoreEntry("drafts/1", default, 2, 2, 1, 0);
        var client = ClientOf(command => command switch
        {
            ScanKeys => Result(Outcome.Done, new KeyPage([new PageKey(entry.Key, entry)], Drafts.After(entry.Key))),
            EraseKeys { Offer: null } => Result(Outcome.Done, new EraseResult.Listed(new(default, 1), Rest: null)),
            EraseKeys => Result(ofAcceptance, ofAcceptance == Outcome.Done ? new EraseResult.Forgotten() : null),
            _ => Result(Outcome.Failed, new StoreRefusal(StoreFault.NoOrder, 0)),
        });

        var fault = await Assert.ThrowsAnyAsync<PaxiException>(() => client.DeleteRangeAsync(Drafts, default));

        Assert.Equal(Outcome.Unknown, fault.Reply.Outcome);

        static Reply Result(Outcome outcome, StoreResult? result) => new() { Outcome = outcome, Store = result };
    }

    private static StoreCluster Filled(string algorithm, string settings)
    {
        var store = new StoreCluster(algorithm, new ClusterOptions { Settings = settings });
        store.Client.Execute(ClientProbes.Revisions);
        foreach (var key in (string[])["drafts", "drafts/1", "drafts/2", "drafts/3", "drafts0"])
        {
            Assert.Equal(Outcome.Done, store.Client.Execute(new Set(key, "v"u8.ToArray())).Outcome);
        }

        return store;
    }

    private static StoreClient ClientOf(Func<Command, Reply> execute) =>
        new((command, _) => Task.FromResult(execute(command)), TimeProvider.System);

    private sealed class ManualTime : TimeProvider
    {
        public long Ticks { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Ticks;
    }
}
