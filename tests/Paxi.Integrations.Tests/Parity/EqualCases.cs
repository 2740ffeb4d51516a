using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Integrations.Tests.Parity;

/// <summary>The programs that must give the same results on both protocols.</summary>
internal static class EqualCases
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly ReadOnlyMemory<byte> X = "x"u8.ToArray();

    public static IEnumerable<Case> All => new Func<Trial, Task>[]
    {
        PlainCommandsAsync, CompareAndSetAsync, PlainTransactionsAsync, HistoryAsync, OtherStoresAsync, PutsAsync,
        AdditionsAsync, ScansAsync, SingleKeyScansAsync, DeletesAsync, ConditionsAsync, RevisionsOfOneKeyAsync,
        TransactionsAsync, UpdatesAsync, InvalidCommandsAsync, RetentionAsync, WatchesAsync, PreviousValuesAsync,
        LargePreviousValuesAsync, WatchFromRevisionAsync, ProgressAsync, ExpiryAsync, LeasesAsync, LocksAsync,
        ReleasedLocksAsync, LocksInWatchesAsync, ElectionsAsync, ObserversAsync, MirrorAsync,
    }.Select(static run => new Case(run.Method.Name, run));

    private static async Task PlainCommandsAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.GetAsync(trial.A));
        await trial.NoteAsync(client.SetAsync(trial.A, "1"));
        await trial.NoteAsync(client.SetAsync(trial.A, X));
        await trial.NoteAsync(client.GetStringAsync(trial.A));
        foreach (var mode in Enum.GetValues<ReadMode>().Except([ReadMode.Quorum]))
        {
            await trial.NoteAsync(client.GetAsync(trial.A, mode));
        }

        await trial.NoteAsync(client.SendAsync(new Get(trial.A) { Mode = ReadMode.Any, Timeout = Hour }));
        await trial.NoteAsync(client.SetAsync(trial.A, ""));
        await trial.NoteAsync(client.GetEntryAsync(trial.A));
        await trial.NoteAsync(client.DeleteAsync(trial.A));
        await trial.NoteAsync(client.DeleteAsync(trial.A));
        await trial.NoteAsync(client.GetEntryAsync(trial.A));
    }

    private static async Task CompareAndSetAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.CompareAndSetAsync(trial.A, "0", "1"));
        await trial.NoteAsync(client.CompareAndSetAsync(trial.A, null, "x"));
        await trial.NoteAsync(client.CompareAndSetAsync(trial.A, (ReadOnlyMemory<byte>?)X, X));
        await trial.NoteAsync(client.CompareAndSetAsync(trial.A, new ExpectedBytes([1]), X));
        await trial.NoteAsync(client.GetEntryAsync(trial.A));
    }

    private static async Task PlainTransactionsAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.TransactAsync([new Set(trial.A, "1"), new Set(trial.B, "2"), new Get(trial.A)]));
        await trial.NoteAsync(client.TransactAsync([new CompareAndSet(trial.A, "1", "2"), new Get(trial.B)]));
        await trial.NoteAsync(client.TransactAsync([new Delete(trial.B), new Get(trial.B), new Delete(trial.C)]));
        await trial.TryAsync(() => client.TransactAsync([new CompareAndSet(trial.A, "2", "3"), new Delete(trial.B)]));
        await trial.TryAsync(() => client.TransactAsync([]));
        await trial.NoteAsync(client.ScanAsync(trial.Prefix));
    }

    private static async Task HistoryAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.HistoryAsync(trial.A));
        await client.SetAsync(trial.A, "1");
        await client.PutAsync(new Put(trial.A, "2"));
        await client.AddAsync(trial.A);
        await trial.NoteAsync(client.HistoryAsync(trial.A));
        await client.DeleteAsync(trial.A);
        await trial.NoteAsync(client.HistoryAsync(trial.A));
    }

    private static async Task OtherStoresAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.TryAsync(() => client.InvokeAsync(X));
        await trial.TryAsync(() => client.InvokeAsync(X, isReadOnly: true));
        await trial.TryAsync(() => client.GetSiblingsAsync(trial.A));
        await trial.TryAsync(() => client.SetAfterAsync(trial.A, X, ""));
        await trial.TryAsync(() => client.SetAfterAsync(trial.A, "x", ""));
        await trial.TryAsync(() => client.DeleteAfterAsync(trial.A, ""));
    }

    private static async Task PutsAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.TryAsync(() => client.PutAsync(new Put(trial.A, "") { KeepsValue = true }));
        await trial.TryAsync(() => client.PutAsync(new Put(trial.A, "1") { KeepsLease = true }));
        await trial.TryAsync(() => client.PutAsync(new Put(trial.A, "1") { Lease = 12345 }));
        await trial.NoteAsync(client.PutAsync(new Put(trial.A, "1") { WantsPrevious = true, HasPriority = true }));
        await trial.NoteAsync(client.PutAsync(trial.A, "2", Hour));
        await trial.NoteAsync(client.PutAsync(trial.A, X, Hour));
        await trial.NoteAsync(client.PutAsync(new Put(trial.A, "3") { KeepsLease = true, WantsPrevious = true }));
        await trial.NoteAsync(client.PutAsync(new Put(trial.A, "") { KeepsValue = true, WantsPrevious = true }));
        await trial.NoteAsync(client.PutAsync(new Put(trial.A, "4") { TimeToLive = Hour, WantsPrevious = true }));
        await client.SetAsync(trial.A, "5");
        await trial.NoteAsync(client.GetEntryAsync(trial.A));
    }

    private static async Task AdditionsAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.AddAsync(trial.A));
        await trial.NoteAsync(client.SendAsync(new Add(trial.A, -5)));
        await trial.TryAsync(() => client.AddAsync(trial.A, long.MinValue));
        await client.PutAsync(trial.B, "7", Hour);
        await trial.NoteAsync(client.AddAsync(trial.B, 0));
        await client.SetAsync(trial.C, "x");
        await trial.TryAsync(() => client.AddAsync(trial.C));
        await trial.NoteAsync(client.ScanAsync(trial.Prefix));
    }

    private static async Task ScansAsync(Trial trial)
    {
        var (client, scan) = (trial.Client, new Scan(trial.Range));
        await trial.NoteAsync(client.ScanPageAsync(scan));
        await trial.FillAsync();
        await trial.NoteAsync(client.ScanAsync(KeyRange.Between(trial.A, trial.C)));
        await trial.NoteAsync(client.ScanAsync(KeyRange.Between(trial.C, trial.A)));
        await trial.NoteAsync(client.CountAsync(trial.Range));
        await trial.NoteAsync(client.ScanPageAsync(scan with { KeysOnly = true }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { CountOnly = true, Limit = 1 }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { Descending = true }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { Mode = ReadMode.Any }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { Limit = 3 }));
        var page = await client.ScanPageAsync(scan with { Limit = 2, Descending = true });
        trial.Note(page.Entries);
        trial.Note(page.HasMore);
        await trial.TryAsync(() => client.ScanPageAsync(scan with { Limit = -1 }));
    }

    private static async Task SingleKeyScansAsync(Trial trial)
    {
        var (client, scan) = (trial.Client, new Scan(KeyRange.Of(trial.A)));
        await trial.NoteAsync(client.ScanPageAsync(scan));
        var revision = (await client.PutAsync(new Put(trial.A, "1"))).Revision;
        await trial.NoteAsync(client.CountAsync(scan.Range));
        await trial.NoteAsync(client.ScanAsync(scan.Range));
        await trial.NoteAsync(client.SendAsync(scan with { KeysOnly = true, SortBy = EntryField.Value }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { MinModRevision = revision + 1 }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { MaxModRevision = revision }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { MinCreateRevision = revision }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { MaxCreateRevision = revision - 1 }));
    }

    private static async Task DeletesAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.FillAsync();
        await trial.NoteAsync(client.SendAsync(new DeleteRange(KeyRange.Of(trial.A)) { WantsPrevious = true }));
        await trial.NoteAsync(client.DeleteRangeAsync(KeyRange.Of(trial.A)));
        await trial.NoteAsync(client.DeleteRangeAsync(trial.Range));
        await trial.NoteAsync(client.DeleteRangeAsync(trial.Range));
        await trial.NoteAsync(client.ScanAsync(trial.Prefix));
    }

    /// <summary>Tests each field with each relation, on a present, a deleted and an unused key.</summary>
    private static async Task ConditionsAsync(Trial trial)
    {
        await trial.Client.SetAsync(trial.A, "x");
        await trial.Client.SetAsync(trial.B, "x");
        await trial.Client.DeleteAsync(trial.B);
        var conditions =
            from key in new[] { trial.A, trial.B, trial.C }
            from field in Enum.GetValues<EntryField>().Skip(1)
            from relation in Enum.GetValues<Relation>()
            select new Condition(KeyRange.Of(key), field, relation) { Value = field == EntryField.Value ? X : default };
        foreach (var condition in conditions)
        {
            trial.Note((await trial.Client.TransactIfAsync([condition], [])).Succeeded);
        }
    }

    private static async Task RevisionsOfOneKeyAsync(Trial trial)
    {
        var client = trial.Client;
        var created = (await client.TransactIfAsync([], [new Put(trial.A, "1"), new Put(trial.B, "1")])).Results[0];
        var updated = await client.PutAsync(new Put(trial.A, "2"));
        var entry = (await client.GetEntryAsync(trial.A))!;
        trial.Note(entry.CreateRevision == created.Revision);
        trial.Note(entry.ModRevision == updated.Revision && updated.Revision > created.Revision);
        await NoteGuardsAsync();
        await client.DeleteAsync(trial.A);
        await NoteGuardsAsync();
        trial.Note((await client.PutAsync(new Put(trial.A, "3"))).Revision > updated.Revision);
        await NoteGuardsAsync();

        async Task NoteGuardsAsync()
        {
            Condition[] guards =
            [
                Condition.CreatedAt(trial.A, created.Revision), Condition.ModifiedAt(trial.A, created.Revision),
                Condition.ModifiedAt(trial.A, updated.Revision), Condition.ModifiedAt(trial.A, 0),
            ];
            foreach (var guard in guards)
            {
                trial.Note((await client.TransactIfAsync([guard], [new Put(trial.C, "")])).Succeeded);
            }
        }
    }

    private static async Task TransactionsAsync(Trial trial)
    {
        var (client, read) = (trial.Client, new Scan(KeyRange.Of(trial.A)));
        StoreOperation[] writes =
        [
            new Put(trial.A, "1") { WantsPrevious = true }, read, new Add(trial.B, 2),
            new Conditional([Condition.Holds(trial.A, "1")], [new Put(trial.C, "then")], [new Put(trial.C, "else")]),
        ];
        await trial.NoteAsync(client.TransactIfAsync([Condition.Absent(trial.A)], writes, [read]));
        await trial.NoteAsync(client.TransactIfAsync([Condition.Absent(trial.A)], writes, [read]));
        await trial.NoteAsync(client.SendAsync(new Conditional([Condition.Present(trial.A)], writes, [])));
        await trial.NoteAsync(client.TransactIfAsync(
            [], [new DeleteRange(read.Range) { WantsPrevious = true }, new Put(trial.B, "x") { TimeToLive = Hour }]));
        await trial.TryAsync(() => client.TransactIfAsync([], [new Put(trial.A, "1"), new Put(trial.A, "2")]));
        await trial.TryAsync(() => client.TransactIfAsync([], [new Put(trial.A, "1"), new Add(trial.B, 1)]));
        await trial.NoteAsync(client.ScanAsync(trial.Prefix));
    }

    private static async Task UpdatesAsync(Trial trial)
    {
        await trial.Client.SetAsync(trial.A, "1");
        await trial.NoteAsync(trial.Client.UpdateAsync([trial.A, trial.B], entries =>
        {
            trial.Note(entries.Values);
            return [new Put(trial.B, entries[trial.A]!.Value), new DeleteRange(KeyRange.Of(trial.A))];
        }));
        await trial.NoteAsync(trial.Client.UpdateAsync([trial.A], static _ => []));
        await trial.NoteAsync(trial.Client.ScanAsync(trial.Prefix));
    }

    private static async Task InvalidCommandsAsync(Trial trial)
    {
        await trial.TrySendAsync(new Set("", "1"));
        await trial.TrySendAsync(new Put("", "1"));
        await trial.TrySendAsync(new Put(trial.A, new byte[KeyValueStore.MaxLargeValueBytes + 1]));
        await trial.TrySendAsync(new Put(trial.A, "1") { TimeToLive = TimeSpan.Zero });
        await trial.TrySendAsync(new Put(trial.A, "1") { KeepsValue = true });
        await trial.TrySendAsync(new Conditional([Condition.ModifiedAt(trial.A, StoreResult.NoRevision)], [], []));
    }

    /// <summary>The limits are too high to affect the other cases.</summary>
    private static async Task RetentionAsync(Trial trial)
    {
        await trial.TrySendAsync(new SetRetention { MaxVersions = 16, MaxOldVersionBytes = 1 << 30 });
        var retention = (RetentionResult)(await trial.Client.SendAsync(new GetRetention())).Store!;
        trial.Note(retention.MaxVersions);
        trial.Note(retention.MaxOldVersionBytes);
    }

    private static Task WatchesAsync(Trial trial) => WatchWritesAsync(trial, wantsPrevious: false);

    private static Task PreviousValuesAsync(Trial trial) => WatchWritesAsync(trial, wantsPrevious: true);

    private static async Task WatchWritesAsync(Trial trial, bool wantsPrevious)
    {
        var client = trial.Client;
        await client.SetAsync(trial.A, "0");
        await using var changes = await trial.WatchAsync(trial.Range, wantsPrevious);
        await client.SetAsync(trial.A, "1");
        await client.SetAsync(trial.A, "1");
        await client.CompareAndSetAsync(trial.A, "0", "unmatched");
        await client.DeleteAsync(trial.B);
        await client.AddAsync(trial.A);
        await client.DeleteAsync(trial.A);
        await using (var lease = await client.GrantLeaseAsync(Hour))
        {
            await client.PutAsync(new Put(trial.A, "3") { Lease = lease.Id });
        }

        await client.TransactIfAsync([Condition.Absent(trial.A)], [new Put(trial.B, "4")]);
        await client.SetAsync(trial.B, "last");
        while (await changes.NextAsync() is { Entry: not { Text: "last" } } change)
        {
            trial.Note(change);
        }
    }

    private static async Task LargePreviousValuesAsync(Trial trial)
    {
        await trial.Client.SetAsync(trial.A, Enumerable.Repeat((byte)1, KeyValueStore.MaxValueBytes).ToArray());
        await using var changes = await trial.WatchAsync(KeyRange.Of(trial.A), wantsPrevious: true);
        await trial.Client.SetAsync(trial.A, new byte[KeyValueStore.MaxValueBytes]);
        await trial.NoteAsync(changes.NextAsync());
    }

    private static async Task WatchFromRevisionAsync(Trial trial)
    {
        var (client, key) = (trial.Client, KeyRange.Of(trial.A));
        var next = (await client.PutAsync(new Put(trial.A, "1"))).Revision + 1;
        await client.SetAsync(trial.A, "2");
        await trial.NoteAsync(client.WatchAsync(key, next).Take(1));
        await trial.NoteAsync(client.WatchBatchesAsync(key, new() { FromRevision = next })
            .SelectMany(static batch => batch.Changes).Take(1));

        // Nothing shows when this watch has started, so the key is written until it reports that.
        var first = client.WatchAsync(trial.Prefix).FirstAsync(static change => change.Entry?.Text == "3").AsTask();
        await Eventually.TrueAsync(async () => await client.SetAsync(trial.B, "3") is not null && first.IsCompleted);
        trial.Note((await first).Key);
    }

    private static Task ProgressAsync(Trial trial) => trial.NoteAsync(
        trial.Client.WatchBatchesAsync(trial.Range, new() { ProgressInterval = Second / 100 })
            .Select(static batch => batch.Changes.Count > 0 || batch.HasGap).Take(3));

    private static async Task MirrorAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.FillAsync();
        await (await client.AcquireLockAsync(trial.A)).DisposeAsync();
        var held = await client.AcquireLockAsync(trial.B);
        await using var snapshots = client.MirrorAsync(trial.Prefix)
            .Where(static snapshot => snapshot is { State: MirrorState.Ready, Changes.Count: > 0 })
            .GetAsyncEnumerator();
        trial.Note((await snapshots.NextAsync()).Entries.Count);
        await held.DisposeAsync();
        trial.Note((await snapshots.NextAsync()).Entries.Values);
        await client.SetAsync(trial.A, "4");
        trial.Note((await snapshots.NextAsync()).Changes);
        await client.DeleteAsync(trial.B);
        trial.Note((await snapshots.NextAsync()).Changes);
    }

    private static async Task ExpiryAsync(Trial trial)
    {
        await using var changes = await trial.WatchAsync(trial.Range, wantsPrevious: true);
        await trial.Client.PutAsync(trial.A, "1", Second);
        await trial.NoteAsync(changes.NextAsync());
        await trial.NoteAsync(changes.NextAsync());
        await trial.NoteAsync(trial.Client.GetAsync(trial.A));
    }

    private static async Task LeasesAsync(Trial trial)
    {
        var client = trial.Client;
        var lease = await client.GrantLeaseAsync(Hour);
        var put = new Put(trial.A, "1") { Lease = lease.Id };
        trial.Note(lease.TimeToLive);
        await trial.NoteAsync(client.TransactIfAsync([Condition.Absent(trial.A)], [put]));
        await trial.NoteAsync(client.PutAsync(put with { WantsPrevious = true }));
        trial.Note((await client.GetEntryAsync(trial.A))!.Lease == lease.Id);
        trial.Note(lease.Lost.IsCancellationRequested);
        await lease.DisposeAsync();
        trial.Note(lease.Lost.IsCancellationRequested);
        await trial.NoteAsync(client.GetAsync(trial.A));
        await trial.TryAsync(() => client.PutAsync(put));
    }

    private static async Task LocksAsync(Trial trial)
    {
        var client = trial.Client;
        var first = await client.AcquireLockAsync(trial.A, new() { Value = "ann", TimeToLive = Hour });
        trial.Note(first.Name);
        trial.Note((await client.LeaderAsync(trial.A))!.Text);
        trial.Note(await client.TryAcquireLockAsync(trial.A) is null);
        await trial.NoteAsync(client.TransactIfAsync([first.IsHeld], [new Put(trial.B, "1")]));
        await using (var nested = await client.TryAcquireLockAsync(trial.A + "/nested"))
        {
            trial.Note(nested is null);
        }

        var waiting = client.AcquireLockAsync(trial.A);
        await first.DisposeAsync();
        await using var second = await waiting;
        trial.Note(first.Lost.IsCancellationRequested);
        trial.Note(second.Fence > first.Fence);
        await trial.NoteAsync(client.TransactIfAsync([first.IsHeld], [new Put(trial.B, "2")]));
    }

    private static async Task ReleasedLocksAsync(Trial trial)
    {
        var (client, scan) = (trial.Client, new Scan(trial.Range));
        await trial.FillAsync();
        await using (await client.AcquireLockAsync(trial.A))
        await using (await client.AcquireLockAsync(trial.B))
        {
            await trial.NoteAsync(client.CountAsync(trial.Range));
            trial.Note((await client.ScanPageAsync(scan with { KeysOnly = true })).Entries.Select(static entry =>
                entry.Value));
        }

        await trial.NoteAsync(client.ScanAsync(trial.Prefix));
        await trial.NoteAsync(client.CountAsync(trial.Range));
        await trial.NoteAsync(client.ScanPageAsync(scan with { KeysOnly = true }));
        await trial.NoteAsync(client.ScanPageAsync(scan with { KeysOnly = true, Descending = true, Limit = 3 }));
        await trial.NoteAsync(client.DeleteRangeAsync(trial.Range));
        await trial.NoteAsync(client.GetAsync(trial.A + "/.lock/state"));
    }

    /// <summary>One leadership begins before the watch and one after it. Both are renewed meanwhile.</summary>
    private static async Task LocksInWatchesAsync(Trial trial)
    {
        var (client, options) = (trial.Client, new LockOptions { TimeToLive = 9 * Second });
        await trial.FillAsync();
        var earlier = await client.ElectAsync(trial.A, "ann", options);
        await using var changes = await trial.WatchAsync(trial.Range, wantsPrevious: true);
        var later = await client.ElectAsync(trial.B, "bob", options);
        await trial.AwaitExpiryAsync(4 * Second);
        await later.ProclaimAsync("bob at work");
        await earlier.DisposeAsync();
        await later.DisposeAsync();
        await (await client.AcquireLockAsync(trial.B)).DisposeAsync();
        await client.SetAsync(trial.C, "last");
        for (var change = await changes.NextAsync(); change.Key != trial.C; change = await changes.NextAsync())
        {
            trial.Note($"{change.Key[..trial.A.Length]} {(change.Previous is null ? "absent" : "held")} to "
                + $"{(change.Entry is null ? "absent" : "held")}{(change.HasGap ? " after a gap" : "")}");
        }
    }

    private static async Task ElectionsAsync(Trial trial)
    {
        var client = trial.Client;
        await trial.NoteAsync(client.LeaderAsync(trial.A));
        var ann = await client.ElectAsync(trial.A, "ann");
        await ann.ProclaimAsync("ann at work");
        var leader = (await client.LeaderAsync(trial.A))!;
        var lasts = Condition.CreatedAt(leader.Key, leader.CreateRevision);
        trial.Note(leader.Text);
        trial.Note(leader.Version);
        trial.Note(leader.Key == ann.Key && leader.CreateRevision == ann.Fence);
        await trial.NoteAsync(client.TransactIfAsync([lasts], [new Put(trial.B, "1")]));
        await ann.DisposeAsync();
        await trial.NoteAsync(client.LeaderAsync(trial.A));
        await trial.TryAsync(() => ann.ProclaimAsync("late"));
        await using var bob = await client.ElectAsync(trial.A, "bob");
        await trial.NoteAsync(client.TransactIfAsync([lasts], [new Put(trial.B, "2")]));
    }

    private static async Task ObserversAsync(Trial trial)
    {
        await using var leaders = trial.Client.ObserveLeaderAsync(trial.A).GetAsyncEnumerator();
        await using var states = trial.Client.ObserveElectionAsync(trial.A).GetAsyncEnumerator();
        await trial.NoteAsync(states.NextAsync());
        foreach (var name in new[] { "ann", "bob" })
        {
            var next = leaders.NextAsync();
            await using (var leadership = await trial.Client.ElectAsync(trial.A, name))
            {
                trial.Note((await next).Text);
                trial.Note((await states.NextAsync())?.Text);
                await leadership.ProclaimAsync("at work");
                trial.Note((await leaders.NextAsync()).Text);
                trial.Note((await states.NextAsync())?.Text);
            }

            await trial.NoteAsync(states.NextAsync());
        }
    }
}
