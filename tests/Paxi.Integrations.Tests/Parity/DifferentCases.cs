using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Integrations.Tests.Parity;

/// <summary>The programs whose results differ, each under its row of the manual's table of differences.</summary>
internal static class DifferentCases
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    public static IEnumerable<Case> All =>
    [
        .. Row("Revisions", Differs(ArrivalOrderAsync, "True", "False")),
        .. Row("StoreResult.Revision", Differs(ResultRevisionsAsync, "[False, False, False]", "[True, True, True]")),
        .. Row(
            "Transactions",
            Refuses("a condition in a transaction cannot cover a range", static trial =>
                new Conditional([new(trial.Range, EntryField.Version, Relation.Equal)], [], [])),
            Refuses("a scan in a transaction cannot cover a range", static trial =>
                Transaction(new Put(trial.A, ""), new Scan(trial.Range))),
            Refuses("a delete in a transaction cannot cover a range", static trial =>
                Transaction(Transaction(new DeleteRange(trial.Range)))),
            Refuses("a transaction must name at least one key", static _ => Transaction())),
        .. Row(
            "Scans and counts",
            Differs(WriteDuringScanAsync, "False", "True"),
            Differs(CountOfPageAsync, "3", "-1"),
            Refuses("a scan cannot cover a range", static trial => new Scan(trial.Range)),
            RefusesCall("be sorted", static trial =>
                trial.Client.ScanPageAsync(new(trial.Range) { SortBy = EntryField.CreateRevision })),
            RefusesCall("filter by revision", static trial =>
                trial.Client.ScanPageAsync(new(trial.Range) { MinModRevision = 1 }))),
        .. Row(
            "Deleting a range",
            Refuses("a delete cannot cover a range", static trial => new DeleteRange(trial.Range)),
            Exceeds("a delete cannot set IsBulk", static trial => new DeleteRange(trial.Range) { IsBulk = true })),
        .. Row(
            "Past revisions, Compact, GetStoreStatus",
            RefusesCall("a scan cannot read a past revision", static async trial =>
                await trial.Client.ScanAsync(trial.Prefix, await WriteAsync(trial)).ToListAsync()),
            RefusesCall("a scan in a transaction cannot read a past revision", static async trial =>
                await trial.Client.TransactIfAsync(
                    [], [new Scan(KeyRange.Of(trial.A)) { Revision = await WriteAsync(trial) }])),
            RefusesCall("Compact", static trial => trial.Client.CompactAsync(2)),
            Differs(static trial => trial.TrySendAsync(new Compact(long.MaxValue)),
                "refused as FutureRevision", "refused as NoOrder"),
            Refuses("no history of revisions", static _ => new SetRetention { HistoryBytes = 1 << 30 }),
            Refuses("no GetStoreStatus", static _ => new GetStoreStatus())),
        .. Row(
            "Watches",
            Differs(MissedChangesAsync, "(a, null, a=1 v1, False)", "(a, null, a=2 v2, True)"),
            RefusesCall("a watch of a range cannot begin at a revision", static async trial =>
                await trial.Client.WatchAsync(trial.Prefix, await WriteAsync(trial)).FirstAsync())),
        .. Row(
            "Leases",
            RefusesCall("a lease has one key", SharedLeaseAsync),
            Differs(FractionOfSecondAsync, "01:00:00.5000000", "01:00:01")),
        .. Row("ILease.Lost when the key is deleted or overwritten", Differs(OverwrittenKeyAsync, "False", "True")),
        .. Row(
            "GrantLease, RenewLeases, RevokeLease, GetLease, ListLeases",
            Refuses("no GrantLease", static _ => new GrantLease(Hour) { Id = 7 }),
            Refuses("no RenewLeases", static _ => new RenewLeases([8])),
            RefusesWithLease("no RevokeLease", static lease => new RevokeLease(lease)),
            RefusesWithLease("no GetLease", static lease => new GetLease(lease) { WantsKeys = true }),
            Refuses("no ListLeases", static _ => new ListLeases())),
        .. Row(
            "Locks",
            Differs(KeyOfLockAsync, "True; null; False", "False; released; True"),
            RefusesCall("all holders of a lock share its key", PresenceOfLeaderAsync)),
        .. Row(
            "ReadMode.Quorum",
            Differs(static trial => trial.TryAsync(() => trial.Client.GetAsync(trial.A, ReadMode.Quorum)),
                "done", "Failed as Unsupported") with { Cause = "no quorum reads" }),
        .. Row(
            "Limits",
            Exceeds("the key of a set has 2000", static trial => new Set(trial.A.PadRight(2000), "")),
            Exceeds("the key of a get in a transaction is not", static trial =>
                new Transact([new Set(trial.A, ""), new Get(trial.B + "\udcff")])),
            Exceeds("the value of a put in a transaction has 1048577", static trial =>
                Transaction(new Put(trial.A, new byte[KeyValueStore.MaxValueBytes + 1]))),
            Exceeds("1024 conditions and operations (this has 1025)", static trial =>
                Transaction([.. Enumerable.Repeat(new Scan(KeyRange.Of(trial.A)), 1025)])),
            RefusesCall("the key of a scan has 2000", static trial =>
                trial.Client.GetEntryAsync(trial.A.PadRight(2000)))),
    ];

    private static IEnumerable<Case> Row(string row, params Case[] cases) =>
        cases.Select(one => one with { Row = row, Name = $"{row}: {one.Name}" });

    private static Case Differs(Func<Trial, Task> run, string onPaxos, string onWPaxos) =>
        new(run.Method.Name, run) { OnPaxos = onPaxos, OnWPaxos = onWPaxos };

    private static Case Refusal(string cause, Func<Trial, Task> run, StoreFault fault = StoreFault.NoOrder) =>
        new(cause, run) { OnPaxos = "done", OnWPaxos = $"refused as {fault}", Cause = cause };

    private static Case Refuses(string cause, Func<Trial, Command> command) =>
        Refusal(cause, trial => trial.TrySendAsync(command(trial)));

    private static Case Exceeds(string cause, Func<Trial, Command> command) =>
        Refusal(cause, trial => trial.TrySendAsync(command(trial)), StoreFault.TooLarge);

    private static Case RefusesCall(string cause, Func<Trial, Task> call) =>
        Refusal(cause, trial => trial.TryAsync(() => call(trial)));

    private static Case RefusesWithLease(string cause, Func<long, Command> command) => Refusal(cause, async trial =>
        await trial.TrySendAsync(command((await trial.Client.PutAsync(trial.A, "", Hour)).GrantedLease)));

    private static Conditional Transaction(params StoreOperation[] operations) => new([], operations, []);

    private static async Task<long> WriteAsync(Trial trial) =>
        (await trial.Client.PutAsync(new Put(trial.A, "1"))).Revision;

    private static async Task ArrivalOrderAsync(Trial trial)
    {
        await trial.FillAsync();
        var entries = await trial.Client.ScanAsync(trial.Prefix).ToListAsync();
        trial.Note(entries[0].CreateRevision < entries[1].CreateRevision);
    }

    private static async Task ResultRevisionsAsync(Trial trial)
    {
        StoreResult[] results =
        [
            await trial.Client.TransactIfAsync([], [new Put(trial.A, ""), new Put(trial.B, "")]),
            await trial.Client.ScanPageAsync(new(trial.Range)),
            await trial.Client.DeleteRangeAsync(trial.Range),
        ];
        trial.Note(results.Select(static result => result.Revision == StoreResult.NoRevision));
    }

    /// <summary>The three values do not fit into one page.</summary>
    private static async Task WriteDuringScanAsync(Trial trial)
    {
        foreach (var key in new[] { trial.A, trial.B, trial.C })
        {
            await trial.Client.SetAsync(key, new byte[800_000]);
        }

        await using var entries = trial.Client.ScanAsync(trial.Prefix).GetAsyncEnumerator();
        await entries.NextAsync();
        await trial.Client.SetAsync(trial.C, "");
        await entries.NextAsync();
        trial.Note((await entries.NextAsync()).Value.IsEmpty);
    }

    private static async Task CountOfPageAsync(Trial trial)
    {
        await trial.FillAsync();
        trial.Note((await trial.Client.ScanPageAsync(new(trial.Range) { Limit = 1 })).Count);
    }

    private static async Task MissedChangesAsync(Trial trial)
    {
        var options = new WatchOptions { FromRevision = await WriteAsync(trial), WantsPrevious = true };
        await trial.Client.SetAsync(trial.A, "2");
        trial.Note(await trial.Client.WatchBatchesAsync(KeyRange.Of(trial.A), options)
            .SelectMany(static batch => batch.Changes).FirstAsync());
    }

    private static async Task SharedLeaseAsync(Trial trial)
    {
        await using var lease = await trial.Client.GrantLeaseAsync(Hour);
        await trial.Client.PutAsync(new Put(trial.A, "") { Lease = lease.Id });
        await trial.Client.PutAsync(new Put(trial.B, "") { Lease = lease.Id });
    }

    private static async Task FractionOfSecondAsync(Trial trial)
    {
        await using var lease = await trial.Client.GrantLeaseAsync(Hour + (Second / 2));
        trial.Note(lease.TimeToLive);
    }

    /// <summary>A lease that was not renewed in the meantime would be lost on both protocols.</summary>
    private static async Task OverwrittenKeyAsync(Trial trial)
    {
        await using var lease = await trial.Client.GrantLeaseAsync(6 * Second);
        await trial.Client.PutAsync(new Put(trial.A, "") { Lease = lease.Id });
        await trial.Client.SetAsync(trial.A, "other");
        await trial.AwaitExpiryAsync(lease.TimeToLive);
        trial.Note(lease.Lost.IsCancellationRequested);
    }

    private static async Task KeyOfLockAsync(Trial trial)
    {
        var first = await trial.Client.AcquireLockAsync(trial.A, new() { Value = "ann" });
        trial.Note(await trial.Client.GetStringAsync(first.Key) == "ann");
        await first.DisposeAsync();
        trial.Note((await trial.Client.GetStringAsync(first.Key))?.Split(' ')[2]);
        await using var second = await trial.Client.AcquireLockAsync(trial.A);
        trial.Note(second.Key == first.Key);
    }

    private static async Task PresenceOfLeaderAsync(Trial trial)
    {
        await using var leadership = await trial.Client.ElectAsync(trial.A, "ann");
        await trial.Client.TransactIfAsync([Condition.Present(leadership.Key)], []);
    }
}
