using System.Text;
using System.Text.RegularExpressions;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Each way to list keys, on three nodes of this process.</summary>
public sealed class BackupTests
{
    /// <summary>After a restart a replica may have the last writes as votes alone.</summary>
    [Theory]
    [InlineData("paxos")]
    [ExtendedData("paxos_groups")]
    [ExtendedData("vpaxos")]
    [ExtendedData("wankeeper")]
    [ExtendedData("epaxos")]
    [ExtendedData("abd")]
    [ExtendedData("dynamo")]
    [Trait("Category", "processes")]
    public async Task What_was_restored_is_in_a_backup_after_all_have_crashed(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}\nstore.revisions = off");
        var (given, taken) = (Path.Combine(cluster.Directory, "given"), Path.Combine(cluster.Directory, "taken"));
        ExportedKey[] keys =
        [
            new("empty", []),
            .. Enumerable.Range(100, 300).Select(static n => new ExportedKey($"k{n}", Encoding.UTF8.GetBytes($"{n}"))),
            new("\uff5e\n", [0xff]), new("\U0001f600", [0]),
        ];
        await using (var file = File.Create(given))
        {
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), file, isSealed: false, CancellationToken.None);
        }

        await cluster.StartAsync(1, 2, 3);
        Assert.Equal("0 restored 303 keys\n", await RunAsync(cluster, "restore", given));
        Assert.Matches("^1 paxi restore: failed, without effect: the cluster already has keys.* --overwrite", await RunAsync(cluster, "restore", given));
        foreach (var node in new[] { 1, 2, 3 })
        {
            await cluster.AbortAsync(node);
        }

        await cluster.StartAsync(algorithm == "dynamo" ? [1, 2, 3] : [2, 3]);
        Assert.Equal(
            "0 saved 303 keys, consistent only for each key\n",
            await RunAsync(cluster, "backup", taken, "--consistency", "per-key"));
        Assert.Matches("^1 .*cannot be saved at one instant", await RunAsync(cluster, "backup", taken));
        var bytes = await File.ReadAllBytesAsync(taken);
        Assert.Equal(File.ReadLines(given).Skip(1).SkipLast(1), File.ReadLines(taken).Skip(1).Take(keys.Length));

        await File.WriteAllBytesAsync(taken, bytes[..(bytes.AsSpan(..^32).LastIndexOf("}\n"u8) + 2)]);
        Assert.Matches("^2 .*it is truncated: the checksum is missing", await RunAsync(cluster, "restore", taken, "--overwrite"));

        bytes[bytes.AsSpan().IndexOf("k200"u8)] = (byte)'x';
        await File.WriteAllBytesAsync(taken, bytes);
        Assert.Matches("^2 .*it is damaged: its SHA-256", await RunAsync(cluster, "restore", taken, "--overwrite"));
    }

    [Theory]
    [InlineData("wpaxos", 0, "^0 restored 1 key\n$", "\"mod_revision\":[0-9]{16}[,}]")]
    [InlineData("m2paxos", 0, "warning: .* store.revision-floor = [0-9]{16} ", "\"mod_revision\":3[,}]")]
    [InlineData("m2paxos", 9_000_000_000, "^0 restored 1 key\n$", "\"mod_revision\":9000000002[,}]")]
    [Trait("Category", "processes")]
    public async Task Revisions_of_keys_continue_above_the_floor_or_the_restore_warns(
        string algorithm, long floor, string restored, string entry)
    {
        await using var cluster = new TestCluster(
            3, $"algorithm = {algorithm}\njournal = memory\nstore.revision-floor = {floor}");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await using (var stream = File.Create(file))
        {
            ExportedKey[] keys = [new("k", [1])];
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), stream, isSealed: false, CancellationToken.None);
        }

        await cluster.StartAsync(1, 2, 3);
        Assert.Matches(restored, await RunAsync(cluster, "restore", file));
        Assert.StartsWith("0 ", await RunAsync(cluster, "put", "k", "v", "--ttl", "600"), StringComparison.Ordinal);
        Assert.Matches(entry, await RunAsync(cluster, "get", "k", "--prefix", "--json"));
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("import")]
    [Trait("Category", "processes")]
    public async Task The_floors_of_wpaxos_need_only_the_addresses_in_the_file(string verb)
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos\njournal = memory");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await File.WriteAllTextAsync(file, Cli.BackupOriginTests.Sample);
        var addresses = string.Join(", ", cluster.Settings.Replicas.Select(one => $"\"{one.Id}\" = \"{one.Remote}\""));
        var bare = PaxiSettings.Parse("client.conf", $"paxi.address {{ {addresses} }}", SettingsOverrides.None);
        await cluster.StartAsync(1, 2);

        Assert.Matches("^0 ", await RunAsync(bare, verb, file));
        Assert.Matches("\"mod_revision\":7[0-9]{16}[,}]", await RunAsync(bare, "get", "k", "--prefix", "--json"));
        Assert.Matches("^0 the keys continue above", await RunAsync(bare, "bump-revision"));
        Assert.Matches("^0 saved .*whole transactions, all at one instant\n$", await RunAsync(bare, "backup", file));
        Assert.Matches("\"fence\":8[0-9]{16}", await RunAsync(bare, "restore", file, "--verify", "--json"));
        Assert.Matches("each key has its own log", await RunAsync(bare, "retention"));
        Assert.Matches("^1 .*no http-address", await RunAsync(bare, "quota", "1g"));

        var incomplete = bare with { Replicas = [bare.Replicas[1]] };
        Assert.Matches("^0 the keys continue above", await RunAsync(incomplete, "bump-revision"));

        var closed = new Uri($"http://127.0.0.1:{FreePorts.Take(1)[0]}");
        var blocked = bare with { Replicas = [.. bare.Replicas.Select(one => one with { Rest = closed })] };
        Assert.Matches("^0 the keys continue above", await RunAsync(blocked, "bump-revision"));
        Assert.Matches("(?s)^0 .*saved ", await RunAsync(blocked, "backup", file));
    }

    [Theory]
    [InlineData("paxos", "paxos")]
    [InlineData("paxos", "wpaxos")]
    [InlineData("wpaxos", "paxos")]
    [InlineData("wpaxos", "wpaxos")]
    [Trait("Category", "processes")]
    public async Task A_used_cluster_that_is_behind_the_file_gets_no_key_until_the_user_decides(string from, string to)
    {
        await using var source = new TestCluster(2, $"algorithm = {from}\njournal = memory");
        await using var target = new TestCluster(2, $"algorithm = {to}\njournal = memory");
        var file = Path.Combine(source.Directory, "keys");
        await Task.WhenAll(source.StartAsync(1, 2), target.StartAsync(1, 2));
        Assert.StartsWith("0 ", await RunAsync(source, "bump-revision"));
        await source.PutAsync(1, "k", "v");
        await target.PutAsync(1, "unrelated", "v");
        Assert.StartsWith("0 ", await RunAsync(source, "export", file));

        Assert.Equal("0 imported 1\n", await RunAsync(source, "import", file));
        var refused = await RunAsync(target, "import", file);
        Assert.Matches("^1 .*paxi bump-revision.*--keep-revisions", refused);
        Assert.Equal("0 absent\n", await RunAsync(target, "get", "k"));
        Assert.Equal("0 imported 1\n", await RunAsync(target, "import", file, "--keep-revisions"));

        var above = Regex.Match(refused, "--above ([0-9]+)").Groups[1].Value;
        Assert.StartsWith("0 ", await RunAsync(target, "bump-revision", "--above", above));
        Assert.Equal("0 imported 1\n", await RunAsync(target, "import", file));
    }

    /// <summary>The estimate repeats the replicas' accounting, so this test fails if they come to differ.</summary>
    [Theory]
    [InlineData("restore", "algorithm = wpaxos")]
    [InlineData("restore", "algorithm = paxos")]
    [InlineData("restore", "algorithm = wpaxos", 3600)]
    [ExtendedData("import", "algorithm = wpaxos")]
    [ExtendedData("import", "algorithm = paxos")]
    [ExtendedData("restore", "algorithm = m2paxos, store.revisions = off")]
    [Trait("Category", "processes")]
    public async Task The_largest_file_that_is_accepted_fits_and_nearly_fills_the_quota(
        string verb, string settings, int ttl = 0)
    {
        const int Quota = 1 << 20;

        // A replica counts each attempt of a write until it answers, and the estimate is for one attempt.
        await using var cluster = new TestCluster(
            2, $"{settings}, journal = memory, store.quota = {Quota}, client.retry-interval = 9s");
        var protocol = new ClusterProtocol(cluster.Settings.Algorithm == "paxos" ? null : cluster.Settings);
        var (keys, needs) = (new List<ExportedKey>(), new ExportNeeds());
        while (RestoreQuota.NeededBy(needs, protocol) <= Quota)
        {
            var lease = new SavedLease(ttl == 0 ? 0 : keys.Count + 1, TimeSpan.FromSeconds(ttl));
            keys.Add(new($"a/name/of/some/length/{keys.Count}", new byte[keys.Count % 200], lease));
            needs.Add(keys[^1]);
        }

        await cluster.StartAsync(1, 2);
        Assert.Matches("^1 .*with the overhead of its keys.* at least 2m", await WriteAsync(keys));
        Assert.Equal("0 absent\n", await RunAsync(cluster, "get", keys[0].Key));
        Assert.Matches($"^0 [a-z]+ {keys.Count - 1}", await WriteAsync(keys[..^1]));
        await cluster.UntilAsync("the store is nearly full", async () =>
            Regex.IsMatch(await RunAsync(cluster, "quota"), "9[0-9] %"));

        async Task<string> WriteAsync(List<ExportedKey> some)
        {
            var path = Path.Combine(cluster.Directory, "keys");
            await using (var file = File.Create(path))
            {
                await ExportFile.WriteAsync(some.ToAsyncEnumerable(), file, isSealed: false, CancellationToken.None);
            }

            return await RunAsync(cluster, verb, path);
        }
    }

    /// <summary>Without the adaptive policy, one read of a key would be enough to move it.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_backup_leaves_an_idle_key_with_its_owner()
    {
        await using var cluster = new TestCluster(
            3, "algorithm = wpaxos\njournal = memory\nsteal.adaptive = off", zoneSize: 2);
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(3, "k", "v");
        await using var access = new ClusterAccess(cluster.Settings);

        // Until then the key is not idle, and a scan must read it singly. Requesting the page alone moves nothing.
        var page = new ScanKeys(KeyRange.All) { Limit = 10, Mode = ReadMode.Log };
        await cluster.UntilAsync("the replicas report the same state of the key", async () =>
            (await access.SendAsync(page, null, default)).Store is KeyPage { Keys: [{ Entry: not null }] });

        // During the start, a node may send its write to another replica, which then owns the key.
        var owner = await RunAsync(cluster, "owner", "k");
        Assert.Matches("^0 [12]", owner);
        var (other, file) = (owner.Trim() == "0 2.1" ? "1.1" : "2.1", Path.Combine(cluster.Directory, "f"));
        for (var backup = 0; backup < 3; backup++)
        {
            Assert.Matches("^0 saved 1 key, with whole", await RunAsync(cluster, "backup", file, "--id", other));
        }

        Assert.Equal(owner, await RunAsync(cluster, "owner", "k"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Through_a_forwarded_port_a_backup_or_an_export_must_ask_for_less_than_one_instant()
    {
        await using var cluster = new TestCluster(1, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "k", "v");
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(cluster.Settings) { IsForwarded = true },
        };

        var file = Path.Combine(cluster.Directory, "keys.backup");
        string[] perKey = ["--consistency", "per-key"];
        Assert.Equal(0, await PaxiCommandLine.RunAsync(["backup", file, "--json", .. perKey], context));

        Assert.Matches("\"keys\":1,.*\"whole_transactions\":false", Encoding.UTF8.GetString(output.ToArray()));

        await File.WriteAllTextAsync(file, "earlier");
        Assert.Equal(1, await PaxiCommandLine.RunAsync(["backup", file, "--consistency", "transactions"], context));
        Assert.Matches("not written: transactions cannot be kept whole.*their own addresses", error.ToString());
        Assert.Equal(1, await PaxiCommandLine.RunAsync(["backup", file], context));
        Assert.Equal(1, await PaxiCommandLine.RunAsync(["export", file], context));
        Assert.Matches("not written: the keys cannot be saved at one instant.*their own addresses", error.ToString());
        Assert.Equal("earlier", await File.ReadAllTextAsync(file));

        Assert.Matches("^0 .*all at one instant", await DirectlyAsync("instant"));
        Assert.Matches("^0 .*with whole", await DirectlyAsync("transactions"));
        Assert.Matches("^0 .*only for each key", await DirectlyAsync("per-key"));
        Assert.Matches("^2 .*from a quorum", await DirectlyAsync("per-key", "--read", "any"));

        Task<string> DirectlyAsync(params string[] options) =>
            RunAsync(cluster, ["backup", file, "--consistency", .. options, "--id", "1.1"]);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task After_a_failed_page_the_remaining_keys_are_listed()
    {
        await using var cluster = new TestCluster(1, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1);
        await using var access = new ClusterAccess(cluster.Settings);
        var client = await access.ConnectAsync(null, CancellationToken.None);
        await client.PutAsync(new Put("a", new byte[1]) { TimeToLive = TimeSpan.FromHours(1) });
        await client.PutAsync(new Put("b", new byte[1]));
        var last = await client.PutAsync(new Put("b", new byte[1]));
        using var listed = await ListedKeys.FetchAsync(cluster.Settings, admin: null, CancellationToken.None);
        var pages = 0;
        var reader = new PerKeyReader(
            async scan => pages++ == 0
                ? await client.ScanPageAsync(scan with { Limit = 1 })
                : throw new PaxiFailedException(new Reply { Outcome = Outcome.Failed, Error = "no quorum" }),
            range => listed.ReadAsync(client, range, timeout: null, CancellationToken.None));

        var keys = await reader.ReadAsync(CancellationToken.None).ToListAsync();

        Assert.Equal([("a", true), ("b", false)], keys.Select(static key => (key.Key, key.IsLeased)));
        Assert.Equal((2, last.Revision), (pages, reader.HighestRevision));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_backup_of_wpaxos_carries_its_floors_and_rules()
    {
        await using var cluster = new TestCluster(3, "algorithm = wpaxos\nstore.quota = 1m");
        var (file, rules) = (Path.Combine(cluster.Directory, "file"), Path.Combine(cluster.Directory, "rules"));
        await cluster.StartAsync(1, 2, 3);
        await using (var stream = File.Create(file))
        {
            ExportedKey[] keys = [new("a", new byte[600_000]), new("b", new byte[600_000])];
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), stream, isSealed: false, CancellationToken.None);
        }

        Assert.Matches("^1 .*without effect.*paxi quota SIZE", await RunAsync(cluster, "restore", file));

        await File.WriteAllTextAsync(file, Cli.BackupOriginTests.Sample);
        var restored = await RunAsync(cluster, "restore", file);
        Assert.Matches("^0 restored 2 keys\nwarning: The cluster keeps its placement.*\n.*ca/", restored);
        Assert.Matches("\"mod_revision\":7[0-9]{16}[,}]", await RunAsync(cluster, "get", "k", "--prefix", "--json"));
        Assert.Matches(" 008[0-9]{16} held 0{16} ", await RunAsync(cluster, "get", "job/.lock/state"));

        await File.WriteAllTextAsync(rules, restored.Split('\n').Last(static line => line.Contains("ca/")));
        Assert.StartsWith("0 ", await RunAsync(cluster, "placement", "apply", rules), StringComparison.Ordinal);
        foreach (var options in (string[][])[[], ["--read", "any"]])
        {
            Assert.StartsWith("0 ", await RunAsync(cluster, ["backup", file, .. options]), StringComparison.Ordinal);
            Assert.Matches(
                "\"revision\":7[0-9]{16},\"fence\":8[0-9]{16},\"cluster\":\"\\w{16}\",\"placement\".*ca/",
                await RunAsync(cluster, "restore", file, "--verify", "--json"));
        }

        Assert.Matches(
            "^0 restored 1 key; skipped 1 of locks\nwarning: .* a day ahead.*\nwarning: .* JavaScript.*\n$",
            await RunAsync(cluster, "restore", file, "--overwrite"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_lock_that_is_far_ahead_moves_only_its_own_tokens_in_a_restore_and_in_a_bump()
    {
        const long Far = 1L << 55;
        await using var cluster = new TestCluster(2, "algorithm = wpaxos\njournal = memory");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await using (var stream = File.Create(file))
        {
            ExportedKey[] keys = [new("shop/.lock/state", LockRecord.AtFloor(Far).ToBytes())];
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), stream, isSealed: false, CancellationToken.None);
        }

        await cluster.StartAsync(1, 2);
        Assert.Equal("0 restored 1 key\n", await RunAsync(cluster, "restore", file));
        await using var access = new ClusterAccess(cluster.Settings);
        var client = await access.ConnectAsync(null, CancellationToken.None);
        await using var held = await client.AcquireLockAsync("bank", new() { TimeToLive = TimeSpan.FromMinutes(9) });
        Assert.Matches("^0 the keys continue above revision [0-9]{16};.*\n$", await RunAsync(cluster, "bump-revision"));

        var (bank, shop) = (await RecordAsync("bank"), await RecordAsync("shop"));
        Assert.InRange(bank.Fence, held.Fence + 1, 1L << 53);
        Assert.True(bank is { IsHeld: true, Holder: 0 });
        Assert.InRange(shop.Fence, Far + 2_000_000_000, long.MaxValue);

        async Task<LockRecord> RecordAsync(string name) =>
            LockRecord.Parse((await client.GetEntryAsync($"{name}/.lock/state"))!.Value)!;
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_bump_of_wpaxos_is_refused_while_the_release_of_a_voter_is_unknown()
    {
        await using var cluster = new TestCluster(3, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(2, "k", "v");
        await cluster.AbortAsync(3);
        Assert.Matches(@"^1 .*without effect: .*1\.3.*start every voter", await RunAsync(cluster, "bump-revision"));
    }

    [Theory]
    [InlineData("wpaxos\nstore.revisions = off", "^0 store.revisions is off, so only ")]
    [InlineData("abd", "^1 .*without effect: .*no revisions to raise")]
    [Trait("Category", "processes")]
    public async Task A_bump_without_revisions_says_so(string algorithm, string expected)
    {
        await using var cluster = new TestCluster(2, $"algorithm = {algorithm}");
        await cluster.StartAsync(1, 2);
        Assert.Matches(expected, await RunAsync(cluster, "bump-revision"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task An_import_raises_the_event_offset_of_a_journal_and_never_lowers_it()
    {
        const string Low = "0000000000000000007", High = "8000000000000000000";
        await using var cluster = new TestCluster(2, "algorithm = paxos\njournal = memory");
        var file = Path.Combine(cluster.Directory, "keys");
        await cluster.StartAsync(1, 2);
        var floor = FormattableString.Invariant($"{ClockFloor.At(DateTimeOffset.UtcNow)}000");
        Assert.InRange(await ImportAsync(Low), floor, High, StringComparer.Ordinal);
        Assert.Equal(High, await ImportAsync(High));
        Assert.Equal(High, await ImportAsync(Low));
        Assert.Equal("1 is no offset", await ImportAsync("1 is no offset"));

        async Task<string> ImportAsync(string offset)
        {
            await using (var stream = File.Create(file))
            {
                ExportedKey[] keys = [new("shop/%offset", Encoding.UTF8.GetBytes(offset))];
                await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), stream, isSealed: false, CancellationToken.None);
            }

            Assert.Equal("0 imported 1\n", await RunAsync(cluster, "import", file));
            return (await RunAsync(cluster, "get", "shop/%offset"))[2..].TrimEnd();
        }
    }

    [Theory]
    [ExtendedData("chain")]
    [ExtendedData("hpaxos")]
    [ExtendedData("sdpaxos")]
    [InlineData("raft")]
    [ExtendedData("blockchain")]
    [Trait("Category", "processes")]
    public async Task One_log_is_saved_at_one_revision(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}\njournal = memory");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(1, "k", "saved");
        Assert.StartsWith("0 saved 1 key, all at revision ", await RunAsync(cluster, "backup", file), StringComparison.Ordinal);

        await cluster.PutAsync(1, "k", "later");
        Assert.Equal("0 restored 1 key\n", await RunAsync(cluster, "restore", file, "--overwrite"));
        Assert.Equal("saved", await cluster.GetAsync(3, "k"));
    }

    [Theory]
    [InlineData("paxos", "backup")]
    [InlineData("paxos", "export")]
    [ExtendedData("chain", "backup")]
    [ExtendedData("hpaxos", "backup")]
    [ExtendedData("sdpaxos", "backup")]
    [InlineData("raft", "backup")]
    [ExtendedData("blockchain", "backup")]
    [Trait("Category", "processes")]
    public async Task A_store_without_a_history_is_saved_at_one_revision_under_writes(string algorithm, string verb)
    {
        await using var cluster = new TestCluster(
            3, $"algorithm = {algorithm}\njournal = memory\nstore.history-bytes = 1");
        await cluster.StartAsync(1, 2, 3);
        string[] keys = [.. Enumerable.Range(10, 12).Select(static n => $"k{n}")];
        await Task.WhenAll(keys.Select(key => cluster.PutAsync(1, key, new string('v', 500_000))));

        using var output = new TriggerStream(() => Task.WhenAll(
            keys.Append("new").Select(key => cluster.PutAsync(1, key, "later"))));
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(cluster.Settings),
        };
        Assert.True(await PaxiCommandLine.RunAsync([verb, "-", "--id", "1.2"], context) == 0, $"{error}");
        Assert.Equal("later", await cluster.GetAsync(1, "new"));
        Assert.Equal(
            keys.Select(static key => (key, 500_000)),
            new ExportReader(output).Entries().Select(static entry => (entry.Key, entry.Value.Length)));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Keys_are_not_taken_from_the_rest_port_of_another_cluster()
    {
        await using var own = new TestCluster(1, "journal = memory");
        await using var other = new TestCluster(1, "journal = memory");
        await Task.WhenAll(own.StartAsync(1), other.StartAsync(1));
        await using var otherAccess = new ClusterAccess(other.Settings);
        await (await otherAccess.ConnectAsync(null, CancellationToken.None))
            .PutAsync(new Put("k", "foreign"u8.ToArray()));
        await using var ownAccess = new ClusterAccess(own.Settings);
        var client = await ownAccess.ConnectAsync(null, CancellationToken.None);
        await client.PutAsync(new Put("k", "own"u8.ToArray()));

        var page =
            await new RangeSnapshotDownload(ownAccess, client, null).ReadAsync(KeyRange.All, 1, default).SingleAsync();
        Assert.Equal("own"u8.ToArray(), Assert.Single(page.Entries).Value.ToArray());
        var refusal = await Assert.ThrowsAsync<IOException>(
            async () => await new RangeSnapshotDownload(otherAccess, client, null)
                .ReadAsync(KeyRange.All, 1, default).SingleAsync());
        Assert.StartsWith("1.1: cluster ID mismatch", refusal.Message, StringComparison.Ordinal);
        var foreign = await Assert.ThrowsAsync<PaxiFailedException>(
            () => otherAccess.DiscoverAsync(client, timeout: null, default));
        Assert.Matches("cluster ID mismatch", foreign.Reply.Error);
    }

    [Fact]
    public async Task A_write_of_a_restore_is_repeated_until_it_is_done()
    {
        var outcomes = new Queue<Outcome>([Outcome.Unknown, Outcome.Failed, Outcome.Done]);
        var reply = await RepeatedWrite.SendAsync(
            () => Task.FromResult(new Reply { Outcome = outcomes.Dequeue() }), CancellationToken.None);
        Assert.Equal(Outcome.Done, reply.Outcome);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_write_that_is_never_done_stays_unknown_after_later_failures()
    {
        var sent = 0;
        var reply = await RepeatedWrite.SendAsync(
            () => Task.FromResult(new Reply { Outcome = ++sent == 1 ? Outcome.Unknown : Outcome.Failed }),
            CancellationToken.None);
        Assert.Equal((Outcome.Unknown, RepeatedWrite.Attempts), (reply.Outcome, sent));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task What_the_protocol_lacks_is_refused_with_a_way_out()
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1, 2);
        Assert.Matches(
            "^1 paxi get: .*a scan cannot read a past revision.* --algorithm paxos",
            await RunAsync(cluster, "get", "a", "--prefix", "--revision", "1"));
        Assert.Matches(
            "^1 paxi compact: .*wpaxos has no total order.* --algorithm paxos",
            await RunAsync(cluster, "compact", "1"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_prefix_is_read_exported_and_deleted_without_a_total_order()
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1, 2);
        foreach (var key in new[] { "a/2", "a/1", "b" })
        {
            Assert.StartsWith("0 ", await RunAsync(cluster, "put", key, "v"));
        }

        Assert.Equal("0 a/1\tv\na/2\tv\n", await RunAsync(cluster, "get", "a/", "--prefix"));
        Assert.Matches("(?s)^0 a/2.*a/1", await RunAsync(cluster, "get", "a/", "--prefix", "--descending"));
        Assert.Contains("\"count\":null", await RunAsync(cluster, "get", "a/", "--prefix", "--limit", "1", "--json"));
        Assert.Matches(
            "(?s)^0 .*\"revision\":0.*a/1.*a/2.*exported 3, .*all at one instant", await RunAsync(cluster, "export"));
        foreach (var consistency in (string[])["instant", "per-key"])
        {
            Assert.Matches(
                "(?s)^0 .*a/1.*a/2.*exported 2,",
                await RunAsync(cluster, "export", "--prefix", "a/", "--consistency", consistency));
        }

        Assert.Matches("(?s)^0 deleted 2.*not atomically", await RunAsync(cluster, "delete", "a/", "--prefix"));
        Assert.Equal("0 1", (await RunAsync(cluster, "get", "", "--prefix", "--count")).Trim());
    }

    /// <summary>This protocol refuses a transaction on keys of several groups.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task Without_a_total_order_an_import_writes_each_key_by_itself()
    {
        await using var cluster = new TestCluster(3, "algorithm = paxos_groups\njournal = memory");
        var path = Path.Combine(cluster.Directory, "keys");
        await using (var file = File.Create(path))
        {
            var keys = Enumerable.Range(0, 200).Select(static n => new ExportedKey($"k{n}", [1]));
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), file, isSealed: false, CancellationToken.None);
        }

        await cluster.StartAsync(1, 2, 3);
        Assert.Equal("0 imported 200\n", await RunAsync(cluster, "import", path));
        Assert.Equal("0 200", (await RunAsync(cluster, "get", "k", "--prefix", "--count")).Trim());
    }

    [Theory]
    [InlineData("paxos", "--history 32m --max-versions 4")]
    [ExtendedData("wpaxos", "--max-versions 4 --old-versions 1000")]
    [Trait("Category", "processes")]
    public async Task A_restore_prints_the_commands_that_set_the_saved_limits(string algorithm, string retention)
    {
        await using var source = new TestCluster(2, $"algorithm = {algorithm}\njournal = memory");
        await using var target = new TestCluster(2, $"algorithm = {algorithm}\njournal = memory");
        var file = Path.Combine(source.Directory, "keys.backup");
        await source.StartAsync(1, 2);
        await target.StartAsync(1, 2);
        await source.PutAsync(1, "k", "saved");
        await SetLimitsAsync(source);
        Assert.StartsWith("0 saved 1 key", await RunAsync(source, "backup", file));

        Assert.EndsWith(
            $"of the backup, run:\n  paxi quota 20m\n  paxi retention {retention}\n",
            await RunAsync(target, "restore", file));
        await SetLimitsAsync(target);
        Assert.Equal("0 restored 1 key\n", await RunAsync(target, "restore", file, "--overwrite"));

        async Task SetLimitsAsync(TestCluster cluster)
        {
            Assert.StartsWith("0 ", await RunAsync(cluster, ["retention", .. retention.Split(' ')]));
            Assert.StartsWith("0 ", await RunAsync(cluster, "quota", "20m"));
        }
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Without_enough_replicas_the_earlier_file_stays()
    {
        await using var cluster = new TestCluster(3, "algorithm = dynamo");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await File.WriteAllTextAsync(file, "earlier");
        await cluster.StartAsync(1, 2, 3);
        await cluster.AbortAsync(1);

        Assert.Equal(
            "1 paxi backup: failed, without effect: too few replicas listed their keys: dynamo needs more replicas; missing are 1.1; "
            + "1.1: connection refused; if the quorum is lost, use `paxi backup` with --read any (servers only), "
            + "or stop a replica and use --data DIR\n",
            await RunAsync(cluster, "backup", file, "--consistency", "per-key"));
        Assert.Equal("earlier", await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(cluster.Directory, "keys.*"))));
    }

    [Theory]
    [InlineData("paxos", "paxos", "backup", "restore")]
    [InlineData("paxos", "wpaxos", "backup --read any", "restore")]
    [InlineData("wpaxos", "raft", "export", "import")]
    [InlineData("wpaxos", "wpaxos", "backup --read any", "import")]
    [Trait("Category", "processes")]
    public async Task A_key_keeps_its_time_to_live(string from, string to, string save, string load)
    {
        await using var source = new TestCluster(2, $"algorithm = {from}");
        await using var target = new TestCluster(2, $"algorithm = {to}\njournal = memory");
        var (first, second) = (Path.Combine(source.Directory, "first"), Path.Combine(source.Directory, "second"));
        await Task.WhenAll(source.StartAsync(1, 2), target.StartAsync(1, 2));
        Assert.StartsWith("0 ", await RunAsync(source, "put", "k", "v", "--ttl", "30d"));
        await source.UntilAsync("the saved replica has the key", async () =>
            await RunAsync(source, "get", "k", "--read", "any") == "0 v\n");

        Assert.StartsWith("0 ", await RunAsync(source, [.. save.Split(' '), first]));
        Assert.Matches("^0 [a-z]+ 1( key)?\n", await RunAsync(target, load, first));

        Assert.StartsWith("0 ", await RunAsync(target, "export", second));
        await using var file = File.OpenRead(second);
        Assert.Equal(TimeSpan.FromDays(30), Assert.Single(new ExportReader(file).Entries()).Lease.TimeToLive);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Without_a_quorum_a_backup_of_wpaxos_ends_at_its_timeout()
    {
        await using var cluster = new TestCluster(3, "algorithm = wpaxos\njournal = memory");
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(1, "k", "v");
        await cluster.AbortAsync(2);
        await cluster.AbortAsync(3);
        await using var access = new ClusterAccess(cluster.Settings);
        var client = await access.ConnectAsync(null, CancellationToken.None);
        using var download = new TransactionalDownload(access, client, null, TimeSpan.FromSeconds(1), true);

        // The pauses between all attempts take longer than this.
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(35));
        Assert.Contains("too few replicas", await download.FetchAsync(limit.Token));
    }

    /// <returns>The exit status, and all that was printed.</returns>
    private static Task<string> RunAsync(TestCluster cluster, params string[] arguments) =>
        RunAsync(cluster.Settings, arguments);

    private static async Task<string> RunAsync(PaxiSettings settings, params string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(settings),
        };
        var status = await PaxiCommandLine.RunAsync(
            arguments is ["placement" or "owner" or "quota", ..] or [.., "--id", _]
                ? arguments
                : [.. arguments, "--id", "1.2"],
            context);
        return $"{status} {Encoding.UTF8.GetString(output.ToArray())}{error}";
    }
}
