using System.Runtime.InteropServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>A mirror of a real store, over a connection that the test cuts or leads to a second store.</summary>
[Trait("Category", "processes")]
public sealed class MirrorTests
{
    private const string Prefix = "p/";
    private const string Record = "p/job/.lock/state";

    public static TheoryData<string> Deployed => ["paxos", "raft", "wpaxos"];

    [Theory]
    [MemberData(nameof(Deployed))]
    [InlineData("wankeeper")]
    [InlineData("vpaxos")]
    public async Task AMirrorBeginsWithTheKeysAndFollowsThem(string protocol)
    {
        await using var replica = await StartAsync(protocol, "b=1 a=1 gone=1 gone");
        await replica.Client.SetAsync("q/other", "1");
        await using var mirror = new MirrorListener(replica.Client, Prefix);
        await mirror.UntilAsync("Ready p/a=1 p/b=1");
        await WriteAsync(replica, "a=2 b c=1");
        await mirror.UntilAsync("Ready p/a=2 p/c=1");

        var first = mirror.Snapshots.First();
        Assert.Equal(["p/a", "p/b"], first.Changes.Select(static change => change.Key));
        Assert.Equal("1", first.Entries["p/a"].Text);
        Assert.Empty((await replica.Client.MirrorAsync("none/").FirstAsync()).Entries);
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task AMirrorIsStaleInAnOutageAndFindsTheDeletesOfAGap(string protocol)
    {
        await using var replica = await StartAsync(protocol, "a=1 gone=1 same=1");
        var line = new Line(replica.Client);
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Ready p/a=1 p/gone=1 p/same=1");
        line.IsCut = true;
        await mirror.UntilAsync("Stale p/a=1 p/gone=1 p/same=1");

        await WriteAsync(replica, "a=2 gone brief=1 brief new=1");
        if (protocol == "wpaxos")
        {
            LoseFeed(line);
        }
        else
        {
            await replica.Client.CompactAsync((await replica.Client.PutAsync(new Put("q/other", ""))).Revision);
        }

        line.IsCut = false;
        await mirror.UntilAsync("Ready p/a=2 p/new=1 p/same=1");
        Assert.Equal(
            ["p/a", "p/gone", "p/new"],
            mirror.Snapshots.Skip(1).SelectMany(static one => one.Changes).Select(static one => one.Key).Order());
        Assert.All(
            mirror.Snapshots.SkipWhile(static one => one.Entries["p/a"].Text == "1")
                .Where(static one => one.State == MirrorState.Ready),
            static one => Assert.Equal("Ready p/a=2 p/new=1 p/same=1", MirrorListener.Show(one)));
        Assert.Equal(protocol != "wpaxos", mirror.Snapshots.Any(static one => one.State == MirrorState.Reset));
        Assert.All(mirror.Snapshots.Last().Entries.Values, static entry =>
        {
            Assert.True(MemoryMarshal.TryGetArray(entry.Value, out var value));
            Assert.Equal(value.Count, value.Array!.Length);
        });
    }

    [Fact]
    public async Task AKeyThatWasErasedDuringAGapIsRemoved()
    {
        await using var replica = await InMemoryReplica.StartAsync(
            ProtocolList.Find("wpaxos"), settings: "store.reclaim-bytes = 1, sessions.result-retention = 1s");
        await WriteAsync(replica, "a=1 erased=1");
        var line = new Line(replica.Client);
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Ready p/a=1 p/erased=1");
        line.IsCut = true;
        await mirror.UntilAsync("Stale p/a=1 p/erased=1");

        await WriteAsync(replica, "erased a=2");
        var scan = new ScanKeys(KeyRange.Prefix(Prefix)) { WantsDeleted = true, Mode = ReadMode.Any };
        await Eventually.TrueAsync(async () => (await replica.Client.SendAsync(scan)).Store is KeyPage { Keys: [_] });
        LoseFeed(line);
        line.IsCut = false;
        await mirror.UntilAsync("Ready p/a=2");
        await WriteAsync(replica, "erased=2");
        await mirror.UntilAsync("Ready p/a=2 p/erased=2");
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task AMirrorFollowsAStoreThatWentBack(string protocol)
    {
        await using var replica = await StartAsync(protocol, "a=1 a=2 a=3 a=4 a=5 b=1 later=1 later=2");
        await using var restored = await StartAsync(protocol, "a=1 b=other");
        var line = new Line(replica.Client);
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Ready p/a=5 p/b=1 p/later=2");

        line.Intercept = command => restored.Client.SendAsync(command);
        await mirror.UntilAsync("Ready p/a=1 p/b=other");
        Assert.Contains("Reset p/a=1 p/b=other", mirror.Snapshots.Select(MirrorListener.Show));
        await WriteAsync(restored, "later=again");
        await mirror.UntilAsync("Ready p/a=1 p/b=other p/later=again");
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public async Task AMirrorContinuesAfterTheRevisionsOfARestore(string protocol)
    {
        await using var replica = await StartAsync(protocol, "a=1 gone=1");
        await using var mirror = new MirrorListener(replica.Client, Prefix);
        await mirror.UntilAsync("Ready p/a=1 p/gone=1");

        Assert.Equal(Outcome.Done, (await replica.Client.SendAsync(new BumpRevision(1_000_000))).Outcome);
        await WriteAsync(replica, "a=2 gone");
        await mirror.UntilAsync("Ready p/a=2");
    }

    [Fact]
    public async Task TheFirstSnapshotWaitsForAReplicaThatLags()
    {
        await using var quorum = await StartAsync("wpaxos", "a=1 gone=1 a=2 gone new=1 brief=1 brief");
        await using var lagging = await StartAsync("wpaxos", "a=1 gone=1");
        var line = new Line(quorum.Client);
        line.Intercept = command => command.Mode == ReadMode.Any ? lagging.Client.SendAsync(command) : null;
        await using var mirror = new MirrorListener(line, Prefix);
        await Eventually.TrueAsync(() => line.Replies.Any(static reply => reply.Store is KeyPage { Keys.Count: 4 }));

        await WriteAsync(lagging, "a=2 gone new=1");
        await mirror.UntilAsync("Ready p/a=2 p/new=1");
        Assert.Equal(["p/a", "p/new"], mirror.Snapshots.First().Entries.Keys);

        // The quorum has deleted this key before the mirror began.
        await WriteAsync(lagging, "brief=1 brief a=3");
        await mirror.UntilAsync("Ready p/a=3 p/new=1");
        Assert.DoesNotContain(mirror.Changes, static one => one.Key == "p/brief");
    }

    [Fact]
    public async Task AReplicaThatLagsMovesNoKeyBack()
    {
        await using var quorum = await StartAsync("wpaxos", "a=1 gone=1 a=2 gone a=3");
        await using var lagging = await StartAsync("wpaxos", "a=1 gone=1");
        var line = new Line(quorum.Client);
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Ready p/a=3");

        line.Intercept = command => command.Mode == ReadMode.Any ? lagging.Client.SendAsync(command) : null;
        await Eventually.TrueAsync(() => mirror.Snapshots.Any(static one => one.State == MirrorState.Stale));
        await mirror.UntilAsync("Ready p/a=3");
        await WriteAsync(quorum, "a=4");
        await WriteAsync(lagging, "a=2 gone a=3 a=4");
        await mirror.UntilAsync("Ready p/a=4");
        Assert.Equal(["3", "4"], mirror.Changes.Select(static one => one.Entry?.Text));
    }

    [Fact]
    public async Task WithoutCompleteScansAMirrorFollowsOneReplicaAndSaysSo()
    {
        await using var replica = await StartAsync("wpaxos", "a=1");
        var line = new Line(replica.Client);
        line.Intercept = command => command is ScanKeys { Mode: ReadMode.Log } ? Task.FromResult(Line.Lost) : null;
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Stale p/a=1");
        await WriteAsync(replica, "a b=1");
        await mirror.UntilAsync("Stale p/b=1");
        Assert.All(mirror.Snapshots, static one => Assert.Equal(MirrorState.Stale, one.State));

        line.Intercept = null;
        await mirror.UntilAsync("Ready p/b=1");
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task ALargePrefixBecomesReadyWhileItsKeysComeAndGo(string protocol)
    {
        await using var replica = await StartAsync(protocol, "");
        var (client, options) = (replica.Client, new ParallelOptions { MaxDegreeOfParallelism = 128 });
        await Parallel.ForAsync(0, 9000, options, async (key, token) => await client.SetAsync($"p/{key}", "1", token));
        await using var held = await client.AcquireLockAsync("p/lock");
        var ready = client.MirrorAsync(Prefix).FirstAsync(static one => one.State == MirrorState.Ready).AsTask()
            .WaitAsync(Eventually.WaitTimeout);
        while (!ready.IsCompleted)
        {
            await WriteAsync(replica, "job=1 0=2 job");
        }

        var entries = (await ready).Entries;
        Assert.All(Enumerable.Range(0, 9000), key => Assert.True(entries.ContainsKey($"p/{key}")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AMirrorIsNotReadyWithAFormerHolder(bool isHeld)
    {
        await using var quorum = await StartAsync("wpaxos", "a=1");
        await using var lagging = await StartAsync("wpaxos", "a=1");
        var (former, last) = (Held(fence: 1), isHeld ? Held(fence: 2) : Held(fence: 1).Released());
        await WriteAsync(quorum, former, last, last with { Write = 2 });
        await WriteAsync(lagging, former);
        var line = new Line(quorum.Client);
        line.Intercept = command => command.Mode == ReadMode.Any ? lagging.Client.SendAsync(command) : null;
        await using var mirror = new MirrorListener(line, Prefix);
        await Eventually.TrueAsync(() => !mirror.Snapshots.IsEmpty);
        Assert.Equal(MirrorState.Stale, mirror.Snapshots.First().State);

        // The watch would not report the quorum's last write, so the mirror must not wait for that.
        await WriteAsync(lagging, last);
        await Eventually.TrueAsync(() => mirror.Snapshots.Last().State == MirrorState.Ready);
        var shown = mirror.Snapshots.Last().Entries.GetValueOrDefault(Record);
        Assert.Equal(isHeld ? last.Fence : null, LockEntries.HolderOf(shown)?.Fence);
    }

    [Fact]
    public async Task ANewWatchAtAReplicaThatLagsAppliesOnlyHigherRevisionsWhileScansFail()
    {
        await using var quorum = await StartAsync("wpaxos", "a=1 a=2 b=1 early=1 early kept=1 later=1");
        await using var lagging = await StartAsync("wpaxos", "a=1 b=1 b=2 early=1 later=1 later");
        var line = new Line(quorum.Client);
        var last = await ((IPaxiClient)line).MirrorAsync(Prefix).FirstAsync();
        line.Intercept = command =>
            command.Mode == ReadMode.Any ? lagging.Client.SendAsync(command) : Task.FromResult(Line.Lost);
        await using var mirror = Follow(line, last);
        Assert.Equal("Stale p/a=2 p/b=2 p/kept=1", await NextAsync(mirror));
        await WriteAsync(lagging, "a=2 new=1");
        Assert.Equal("Stale p/a=2 p/b=2 p/kept=1 p/new=1", await NextAsync(mirror));

        // The next replica has yet to execute a write and the delete that the mirror has reported.
        await using var third = await StartAsync("wpaxos", "a=1 a=2 a=3");
        line.Intercept = command =>
            command.Mode == ReadMode.Any ? third.Client.SendAsync(command) : Task.FromResult(Line.Lost);
        await using var next = Follow(line, mirror.Current);
        Assert.Equal("Stale p/a=3 p/b=2 p/kept=1 p/new=1", await NextAsync(next));
        await WriteAsync(third, "later=1 a=4");
        Assert.Equal("Stale p/a=4 p/b=2 p/kept=1 p/new=1", await NextAsync(next));

        line.Intercept = command => third.Client.SendAsync(command);
        Assert.Equal("Reset p/a=4 p/later=1", await NextAsync(next));
    }

    [Fact]
    public async Task ARenewalIsNoChangeAfterANewLoad()
    {
        await using var replica = await StartAsync("wpaxos", "a=1");
        await WriteAsync(replica, Held(fence: 1));
        var last = await replica.Client.MirrorAsync(Prefix).FirstAsync();
        await WriteAsync(replica, Held(fence: 1) with { Write = 2 });
        await using var mirror = Follow(replica.Client, last);
        while (!(await NextAsync(mirror)).StartsWith("Ready", StringComparison.Ordinal))
        {
            Assert.Empty(mirror.Current.Changes);
        }

        Assert.Equal(last.Entries[Record].ModRevision, mirror.Current.Entries[Record].ModRevision);
    }

    [Fact]
    public async Task AnEmptyMirrorFollowsAClusterThatWasReplaced()
    {
        await using var replica = await StartAsync("wpaxos", "a=1 a=2 a=3 a");
        await using var replaced = await StartAsync("wpaxos", "");
        var line = new Line(replica.Client);
        await using var mirror = new MirrorListener(line, Prefix);
        await mirror.UntilAsync("Ready");
        line.Intercept = command => replaced.Client.SendAsync(command);
        await Eventually.TrueAsync(() => mirror.Snapshots.Any(static one => one.State == MirrorState.Stale));
        await mirror.UntilAsync("Ready");
        await WriteAsync(replaced, "a=new");
        await mirror.UntilAsync("Ready p/a=new");
    }

    [Fact]
    public async Task ARefusalEndsTheMirror()
    {
        await using var replica = await StartAsync("paxos", "a=1");
        var line = new Line(replica.Client);
        await using var mirror = ((IPaxiClient)line).MirrorAsync(Prefix).GetAsyncEnumerator();
        await mirror.MoveNextAsync();

        line.Intercept = _ => Task.FromResult(Replies.Failed("no permission", FailureKind.PermissionDenied));
        var fault = await Assert.ThrowsAsync<PaxiFailedException>(async () =>
        {
            while (await mirror.MoveNextAsync().AsTask().WaitAsync(Eventually.WaitTimeout))
            {
                Assert.Empty(mirror.Current.Changes);
            }
        });
        Assert.Equal(FailureKind.PermissionDenied, fault.FailureKind);
    }

    private static LockRecord Held(long fence) =>
        new(fence, IsHeld: true, Holder: fence, Write: 1, TimeSpan.FromHours(1), WrittenAt: 0, Version: 1, default);

    private static IAsyncEnumerator<MirrorSnapshot> Follow(IPaxiClient client, MirrorSnapshot last) =>
        new RangeMirror(StoreClient.Of(client), KeyRange.Prefix(Prefix)).FollowAsync(last, CancellationToken.None)
            .GetAsyncEnumerator();

    private static async Task<string> NextAsync(IAsyncEnumerator<MirrorSnapshot> mirror)
    {
        Assert.True(await mirror.MoveNextAsync().AsTask().WaitAsync(Eventually.WaitTimeout));
        return MirrorListener.Show(mirror.Current);
    }

    private static async Task WriteAsync(InMemoryReplica replica, params LockRecord[] records)
    {
        foreach (var record in records)
        {
            await replica.Client.SetAsync(Record, record.ToBytes());
        }
    }

    private static async Task<InMemoryReplica> StartAsync(string protocol, string writes)
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));
        await WriteAsync(replica, writes);
        return replica;
    }

    /// <param name="writes">Words such as <c>a=1</c>, which puts a key, and <c>a</c>, which deletes it.</param>
    private static async Task WriteAsync(InMemoryReplica replica, string writes)
    {
        foreach (var write in writes.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            await (write.Split('=') is [var key, var value]
                ? replica.Client.PutAsync(new Put(Prefix + key, value))
                : (Task)replica.Client.DeleteAsync(Prefix + write));
        }
    }

    /// <summary>Refuses every position in the change feed until a watch opens the feed again.</summary>
    private static void LoseFeed(Line line) => line.Intercept = command =>
    {
        if (command is ReadChanges { FromRevision: > 0 })
        {
            return Task.FromResult(StoreRefusedException.Of(StoreFault.Compacted, "the position is lost").Reply);
        }

        line.Intercept = command is ReadChanges ? null : line.Intercept;
        return null;
    };
}
