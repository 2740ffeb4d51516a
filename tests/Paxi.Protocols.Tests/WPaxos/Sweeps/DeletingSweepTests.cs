using Paxi.Actors.Backups;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.WPaxos.Backups;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using Put = Paxi.Actors.Store.Put;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Range deletes that erase their keys with a sweep.</summary>
public sealed class DeletingSweepTests : BackupScenario
{
    private static readonly KeyRange Old = KeyRange.Prefix("old/");

    [Fact]
    public void An_offer_erases_its_keys_once_and_their_revisions_continue()
    {
        Start();
        Fill("old", "old/1", "old/2", "old0");
        var revision = Entry("old/1")!.ModRevision;
        var accept = Offer();

        Assert.Equal(2, Erased(accept));
        Assert.Equal(1, Sweeps);
        Assert.Null(Entry("old/1"));
        Assert.NotNull(Entry("old"));
        Assert.NotNull(Entry("old0"));

        Fill("old/1");
        Assert.Equal(2, Erased(accept, at: "2.1"));
        Assert.True(Entry("old/1")!.ModRevision > revision + 1);
    }

    [Fact]
    public void A_delayed_request_leaves_the_keys_that_were_written_after_the_offer()
    {
        Start();
        Fill("old/1", "old/2", "old/3");
        var accept = Offer();
        Fill("old/2", "old/4");

        Assert.Equal(2, Erased(accept, at: "3.1"));
        Assert.NotNull(Entry("old/2"));
        Assert.NotNull(Entry("old/4"));
    }

    [Fact]
    public void An_offer_ends_with_its_epoch()
    {
        Start();
        Fill("old/1");
        var accept = Offer();
        BuryAndSweep("gone");

        Assert.Equal(0, Erased(accept));
        Assert.NotNull(Entry("old/1"));
    }

    [Fact]
    public void An_offer_is_valid_only_for_the_range_whose_permissions_were_checked()
    {
        Start();
        Fill("old/1");

        Assert.IsType<EraseResult.Forgotten>(Do("1.1", Offer() with { Range = KeyRange.Prefix("mine/") }).Store);
        Assert.NotNull(Entry("old/1"));
    }

    [Fact]
    public void Leased_keys_and_locks_and_unacknowledged_results_remain()
    {
        Start();
        Do("1.1", new Put("old/leased", Value()) { TimeToLive = TimeSpan.FromHours(1) });
        Fill("old/plain", "old/job/.lock/waited");
        Done(Cluster.AddClient([Cluster.Replicas[0]]).Execute(new Set("old/unacknowledged", Value())));
        Pass(0.2);

        Assert.Equal(1, Erased(Offer()));
        Assert.Null(Entry("old/plain"));
    }

    [Theory]
    [InlineData(Eager, 7)]
    [InlineData("store.reclaim = off", 8)]
    public void There_is_no_offer_without_deleting_sweeps(string settings, int level)
    {
        Start(settings, level: level);
        Fill("old/1");

        Assert.IsType<EraseResult.Unavailable>(Do("1.1", new EraseKeys(Old)).Store);
    }

    [Fact]
    public void A_few_keys_are_not_worth_a_sweep()
    {
        Start("store.reclaim = on");
        Fill("old/1");

        Assert.Null(Assert.IsType<EraseResult.Listed>(Do("1.1", new EraseKeys(Old)).Store).Offer);
    }

    [Fact]
    public void An_absent_owner_does_not_read_an_erased_value_under_its_lease()
    {
        Start($"{Eager}, read = leader");
        var (owner, read) = (Cluster.ClientAt("3.1"), new Get("old/1") { Mode = ReadMode.Leader });
        Done(owner.Execute(new Set("old/1", Value())));
        Done(owner.Execute(new Set("old/2", Value())));
        Until(() => owner.Execute(read) is not null && Figure("3.1", WPaxosRoles.Owners, "leased-reads") > 0);
        Pass(0.2);
        var accept = Offer();
        Isolate("3.1");

        Assert.Equal(1, Erased(accept));
        Assert.NotEqual(Outcome.Done, owner.Execute(read with { Timeout = TimeSpan.FromSeconds(1) }).Outcome);
    }

    [Fact]
    public void A_scan_leaves_a_frozen_value_to_a_read()
    {
        Start();
        Fill("old/1");
        SealWithoutDecision();

        var page = Assert.IsType<KeyPage>(Do("2.1", new ScanKeys(Old) { Mode = ReadMode.Log }).Store);
        Assert.Equal(new PageKey("old/1", Entry: null), page.Keys[0]);
        Assert.NotNull(page.Keys[1].Entry);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_watch_reports_each_delete(bool isAbsent)
    {
        Start();
        Fill("old/1", "old/2");
        var changes = new List<KeyChange>();
        var watcher = new KeyWatcher(
            Cluster, Cluster.ClientAt("3.1"), Old, (_, batch) => changes.AddRange(batch.Changes));
        watcher.Continue();
        Until(() => watcher.HasStarted);
        if (isAbsent)
        {
            Isolate("3.1");
            Pass(2);
        }

        Assert.Equal(2, Erased(Offer()));
        Return("3.1");

        Until(() => changes.Count >= 2);
        Assert.Equal(["old/1", "old/2"], changes.Select(static change => change.Key).Order(StringComparer.Ordinal));
        Assert.All(changes, static change => Assert.Null(change.Entry));
    }

    [Fact]
    public void A_backup_has_the_values_that_are_erased_after_its_cut()
    {
        Start();
        Fill("old/1", "old/2");
        var backup = PauseAt(Begin(Omission.None, "1.1 2.1 3.1"), BackupStep.List);

        Assert.Equal(2, Erased(Offer()));
        Pass(0.1);

        Assert.Equal("old/1=v old/2=v old/z=v", Finish(backup));
        Assert.Equal(1, backup.Attempts);
    }

    [Fact]
    public void A_backup_waits_for_frozen_values()
    {
        Start();
        Fill("old/1");
        SealWithoutDecision();
        var backup = Begin(Omission.None, "2.1 3.1");
        Pass(0.2);

        Assert.False(backup.HasEnded);
        Heal();
        Assert.Equal("old/z=v", Finish(backup));
    }

    [Fact]
    public async Task A_client_erases_a_large_range_with_a_sweep_and_deletes_the_rest()
    {
        const int Keys = ScanKeys.MaxKeys + 4;
        Start("store.reclaim = on");
        var (client, written) = (Cluster.ClientAt("1.1"), 0);
        for (var first = 0; first < Keys; first += 100)
        {
            for (var number = first; number < first + 100; number++)
            {
                client.SendOutsideHistory(Write($"old/{number:0000}", "v"), _ => written++);
            }

            Cluster.World.Run(() => written == first + 100, TimeSpan.FromSeconds(10));
        }

        Pass(1);
        var singleDeletes = 0;
        var store = new StoreClient(SendAsync, TimeProvider.System);

        Assert.Equal(Keys, (await store.DeleteRangeAsync(Old, default)).Deleted);
        Assert.InRange(singleDeletes, 1, 100);
        Assert.Empty((await store.ScanPageAsync(new Scan(Old), default)).Entries);

        Task<Reply> SendAsync(Command command, CancellationToken cancellationToken)
        {
            singleDeletes += command is DeleteRange { Range.IsSingle: true } ? 1 : 0;
            return Task.FromResult(client.Execute(command));
        }
    }

    /// <summary>Also writes old/z, which acknowledges the other results, and which no sweep can erase.</summary>
    private void Fill(params string[] keys)
    {
        var client = Cluster.ClientAt("1.1");
        foreach (var key in keys.Append("old/z"))
        {
            Done(client.Execute(Write(key, "v")));
        }

        Pass(0.2);
    }

    private StoreEntry? Entry(string key) =>
        ((ScanResult)Do("2.1", new Scan(KeyRange.Of(key)) { Mode = ReadMode.Log }).Store!).Entries is [var entry]
            ? entry
            : null;

    /// <summary>Returns the command that accepts an offer of 1.1.</summary>
    private EraseKeys Offer()
    {
        var listed = Assert.IsType<EraseResult.Listed>(Do("1.1", new EraseKeys(Old)).Store);
        Assert.NotNull(listed.Offer);
        return new EraseKeys(Old) { Offer = listed.Offer };
    }

    private long Erased(EraseKeys accept, string at = "1.1")
    {
        StoreResult? result = null;
        Until(() => (result = Do(at, accept).Store) is not EraseResult.Running);
        return Assert.IsType<EraseResult.Ended>(result).Erased;
    }

    private void SealWithoutDecision()
    {
        var accept = Offer();
        IsLost = static (_, _, sent) => sent is SweepAnswer { Number: 2 };
        Cluster.ClientAt("1.1").Send(accept, static _ => { });
        Until(() => IsSealed("2.1") && IsSealed("3.1"));
    }
}
