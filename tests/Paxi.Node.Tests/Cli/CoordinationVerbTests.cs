using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The verbs for ranges, watches, leases, locks and files, on a real replica.</summary>
[Trait("Category", "medium")]
public sealed class CoordinationVerbTests : CommandLineSpec, IClassFixture<CoordinationVerbTests.OneReplica>, IAsyncLifetime
{
    private const string Header = """{"paxi_export":1,"revision":2}""" + "\n";
    private const string Entry = """{"key":"k","value":"v"}""" + "\n";
    private const string End = """{"end":true,"count":1}""" + "\n";

    public CoordinationVerbTests(OneReplica replica) => Cluster.Store = replica.Client;

    private IPaxiClient Client => Cluster.Store!;

    public Task InitializeAsync() => Client.DeleteRangeAsync(KeyRange.All);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Add_prints_the_sum_or_says_why_it_failed()
    {
        Assert.Equal("1\n", await OutAsync("add n"));
        Assert.Equal("-4\n", await OutAsync("add n -5"));
        Assert.Equal("42", (await RunAsync("add n 46 --json")).Json.GetProperty("sum").GetString());
        Assert.Equal(2, (await RunAsync("add n 1.5")).Status);

        await PutAsync("n", "one"u8.ToArray());
        var refused = await RunAsync("add n");
        Assert.Equal(1, refused.Status);
        Assert.Contains("the key \"n\" does not hold a number", refused.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Get_and_delete_take_a_prefix_and_nothing_stored_drives_a_terminal()
    {
        var first = await PutAsync("a/1", "one"u8.ToArray());
        await PutAsync("a/2\e[2J", [0x1b, 0xff]);
        await PutAsync("b", []);
        Assert.Equal("a/1\tone\na/2\\x1b[2J\t\\x1b\\xff\n", await OutAsync("get a/ --prefix"));
        Assert.Equal("a/1\n", await OutAsync("get a/ --prefix --keys-only --limit 1"));
        Assert.Equal("3\n", (await RunAsync("get", "", "--prefix", "--count")).Out);
        var entries = (await RunAsync("get a/ --prefix --json")).Json.GetProperty("entries");
        Assert.Equal(
            (first, "G/8="), (entries[0].GetProperty("mod_revision").GetInt64(), entries[1].GetProperty("value").GetString()));

        Assert.Equal("deleted 2\n", await OutAsync("delete a/ --prefix"));
        Assert.Equal("one\n", await OutAsync($"get a/1 --revision {first}"));
        Assert.Equal("ok\n", await OutAsync($"compact {first + 1}"));
        var refused = await RunAsync($"get a/ --prefix --revision {first} --json");
        Assert.Equal((1, "failed"), (refused.Status, refused.Json.GetProperty("outcome").GetString()));
        Assert.Equal(1, (await RunAsync($"watch a/1 --from {first}")).Status);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public async Task A_prefix_that_is_too_large_for_one_command_is_deleted_in_pieces()
    {
        foreach (var keys in Enumerable.Range(0, 26_000).Chunk(1000))
        {
            await Client.SendAsync(
                new Conditional([], [.. keys.Select(static key => new Put($"log/{key}", default))], []));
        }

        // The last key of the range has the greatest length, so no byte can be appended to it for a bound.
        await PutAsync("log/".PadRight(4096, 'z'), []);
        await PutAsync("log0", []);
        var run = await RunAsync("delete log/ --prefix");
        Assert.Equal((0, "deleted 26001\n"), (run.Status, run.Out));
        Assert.Equal("deleted 10000 of 26001 keys\ndeleted 20000 of 26001 keys\n", run.Error);
        Assert.Equal(1, await Client.CountAsync(KeyRange.All));
    }

    [Fact]
    public async Task Retention_is_changed_and_shown()
    {
        const string Shown = "history: 32 MiB\nmax versions: 4\nold versions: 0 bytes of 1 GiB\n";
        Assert.Equal(Shown, await OutAsync("retention --history 32m --max-versions 4 --old-versions 1g"));
        Assert.Equal(Shown, await OutAsync("retention"));
        var json = (await RunAsync("retention --history 64m --max-versions 16 --json")).Json;
        Assert.Equal(1 << 30, json.GetProperty("max_old_version_bytes").GetInt64());
        Assert.Equal(2, (await RunAsync("retention --max-versions 0")).Status);
    }

    [Fact]
    public async Task Restore_and_bump_revision_continue_above_and_only_the_latter_ends_leases()
    {
        var saved = await PutAsync("k", []);
        await OutAsync($"backup {PathOf("file")}");
        await OutAsync("put leased v --ttl 600");
        await OutAsync($"restore {PathOf("file")} --overwrite");
        var restored = (await Client.GetEntryAsync("k"))!.ModRevision;
        Assert.InRange(restored, Math.Max(saved + 3, 1_000_000_000), long.MaxValue);
        Assert.NotNull(await Client.GetEntryAsync("leased"));

        var ahead = await RunAsync($"bump-revision --above {restored + 5_000_000_000_000} --json");
        Assert.Contains("more than a day ahead", ahead.Error, StringComparison.Ordinal);
        var bumped = ahead.Json;
        Assert.InRange(bumped.GetProperty("revision").GetInt64(), restored + 5_001_000_000_000, long.MaxValue);
        Assert.Equal("k\n", (await RunAsync("get", "", "--prefix", "--keys-only")).Out);
        var watch = await RunAsync($"watch k --from {restored}");
        Assert.Equal(1, watch.Status);
        Assert.Contains("the store was reset", watch.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_restore_of_one_file_continues_above_the_first()
    {
        var now = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var saved = ClockFloor.Above(7, now) + 100;
        var first = ClockFloor.Above(saved, now.AddMinutes(1));
        Assert.InRange(ClockFloor.Above(saved, now.AddMinutes(2)), first + 50_000_000, 1L << 53);
        Assert.Equal(saved + 1_000_000_000, ClockFloor.Above(saved, now.AddDays(-1)));
    }

    [Fact]
    public async Task A_watch_prints_a_line_for_each_change()
    {
        var first = await PutAsync("a/1", "x\ny"u8.ToArray());
        await Client.DeleteAsync("a/1");
        var watching = OutAsync($"watch a/ --prefix --from {first} --limit 3");
        await Client.SetAsync("a/2", "z");
        Assert.Equal($"{first}\tput\ta/1\tx\\ny\n{first + 1}\tdelete\ta/1\n{first + 2}\tput\ta/2\tz\n", await watching);
        var lines = (await OutAsync($"watch a/1 --from {first} --limit 2 --json")).TrimEnd().Split('\n');
        Assert.Equal(
            ["put", "delete"], lines.Select(static line => JsonDocument.Parse(line).RootElement.GetProperty("change").GetString()));
    }

    [Fact]
    public async Task Keys_end_with_their_lease()
    {
        var id = (await OutAsync("lease grant 600")).TrimEnd();
        Assert.Equal("ok\n", await OutAsync($"put k v --lease {id}"));
        Assert.Equal("ok\n", await OutAsync($"lease renew {id}"));
        Assert.EndsWith(" of 600 s left, keys: 1\nk\n", await OutAsync($"lease show {id}"), StringComparison.Ordinal);
        var other = (await RunAsync("put t v --ttl 600 --json")).Json.GetProperty("lease").GetString();
        Assert.Subset((await OutAsync("lease list")).Split('\n').ToHashSet(), new HashSet<string> { id, other! });
        Assert.Equal("ok\n", await OutAsync($"lease revoke {id}"));
        Assert.Equal("t\n", (await RunAsync("get", "", "--prefix", "--keys-only")).Out);
        Assert.Equal((1, 1), ((await RunAsync($"lease renew {id}")).Status, (await RunAsync($"put k v --lease {id}")).Status));
    }

    [Fact]
    public async Task Lock_runs_no_command_while_another_holds_the_lock()
    {
        await using var held = await Client.TryAcquireLockAsync("job");
        Assert.Equal("paxi lock: not acquired: another client holds 'job'\n", (await RunAsync("lock job --try -- true")).Error);
        Assert.Equal(1, (await RunAsync("lock job --timeout 0.05 -- true")).Status);
        Assert.Equal(1, await Client.CountAsync(KeyRange.All));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task What_is_exported_in_pages_is_imported_as_it_was_but_for_keys_with_leases()
    {
        (string Key, byte[] Value)[] stored =
        [
            ("big/1", RandomNumberGenerator.GetBytes(1 << 20)), ("big/2", new byte[1 << 20]), ("big/3", new byte[1 << 20]),
            ("empty", []),
            ("é\n\"😀", "\ufeff\u2028"u8.ToArray()),
            .. Enumerable.Range(0, 200).Select(static number => ($"n/{number}", (byte[])[(byte)number])),
        ];
        await Task.WhenAll(stored.Select(entry => PutAsync(entry.Key, entry.Value)));
        await OutAsync("put leased v --ttl 600");
        var file = Write("keys.jsonl", "an earlier one");
        Assert.Equal(206, (await RunAsync("export", file, "--json")).Json.GetProperty("keys").GetInt64());
        Assert.Equal(3, (await OutAsync("get big/ --prefix --keys-only")).Count('\n'));
        Assert.Equal(2, (await RunAsync("get big/ --prefix --limit 2 --json")).Json.GetProperty("entries").GetArrayLength());

        await Client.DeleteRangeAsync(KeyRange.All);
        Assert.Equal("imported 206\n", (await RunAsync("import", file)).Out);
        var found = await Client.ScanAsync("").ToDictionaryAsync(static entry => entry.Key);
        Assert.Equal(206, found.Count);
        Assert.All(stored, entry => Assert.True(found[entry.Key].Value.Span.SequenceEqual(entry.Value), entry.Key));
    }

    [Fact]
    public async Task A_snapshot_is_verified_and_a_file_that_is_cut_anywhere_writes_nothing()
    {
        var header = Header.Replace("}", ""","checksum":"sha256"}""", StringComparison.Ordinal);
        var padded = Encoding.UTF8.GetBytes((header + Entry + End).PadRight(512, '\n'));
        byte[] snapshot = [.. padded, .. SHA256.HashData(padded)];
        var damaged = snapshot.ToArray();
        damaged[header.Length + 20] ^= 1;
        var cuts = Enumerable.Range(0, header.Length + Entry.Length + End.Length + 1).Concat([300, 512, 543]);
        foreach (var bytes in cuts.Select(length => snapshot[..length]).Append(damaged))
        {
            Input = bytes;
            Assert.StartsWith(
                "paxi import: standard input: ", await ErrorOfAsync("import", "-"), StringComparison.Ordinal);
        }

        Assert.Equal(0, await Client.CountAsync(KeyRange.All));
        Input = snapshot;
        Assert.Equal("imported 1\n", await OutAsync("import -"));
        Assert.EndsWith(Entry + End, await OutAsync("export --prefix k"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8", true, "\n")]
    [InlineData("utf-8", false, "\r")]
    [InlineData("utf-16", true, "\r\n")]
    [InlineData("utf-16BE", true, "\r")]
    public async Task An_export_is_read_as_editors_and_shells_save_it(string encoding, bool hasMark, string lineEnd)
    {
        var text = (hasMark ? "\ufeff" : "") + Header + """{"key":"é","value":"😀"}""" + "\n" + End;
        Input = Encoding.GetEncoding(encoding).GetBytes(text.ReplaceLineEndings(lineEnd));
        Assert.Equal("imported 1\n", await OutAsync("import -"));
        Assert.Equal("😀"u8.ToArray(), (await Client.GetEntryAsync("é"))!.Value.ToArray());
    }

    [Fact]
    public async Task A_backup_on_standard_output_is_restored_through_gzip()
    {
        await PutAsync("k", "v"u8.ToArray());
        var saved = await RunAsync("backup -");
        Assert.Equal(0, saved.Status);
        Assert.StartsWith("saved 1 key, all at revision ", saved.Error, StringComparison.Ordinal);

        await Client.DeleteRangeAsync(KeyRange.All);
        Input = ExportFormTests.Gzip(saved.Bytes);
        Assert.Equal("restored 1 key\n", await OutAsync("restore -"));
        Assert.Equal("imported 1\n", await OutAsync("import -"));

        var exported = await RunAsync("export", OperatingSystem.IsWindows() ? "-" : "/dev/stdout");
        Assert.EndsWith(Entry + End, exported.Out, StringComparison.Ordinal);
        Assert.StartsWith("exported 1 at revision ", exported.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_that_standard_output_does_not_take_fails()
    {
        using var error = new StringWriter();
        var context = new CliContext(PrintedStream.Closed(), error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => Cluster,
        };
        Assert.Equal(1, await PaxiCommandLine.RunAsync(["backup", "-"], context));
        Assert.Equal("paxi backup: not written: standard output: it is closed", error.ToString().TrimEnd());
    }

    [UnixFact]
    public async Task An_export_to_a_broken_pipe_fails_if_the_pipe_is_named_as_a_file()
    {
        using var pipe = new Hosting.TriggerStream(static () => throw new IOException("Broken pipe"));
        using var error = new StringWriter();
        var context = new CliContext(pipe, error, Stream.Null, false, static () => 80) { OpenCluster = _ => Cluster };
        Assert.Equal(1, await PaxiCommandLine.RunAsync(["export", "/dev/stdout"], context));
        Assert.StartsWith("paxi export: not written: standard output: ", error.ToString(), StringComparison.Ordinal);
        Assert.Equal(0, await PaxiCommandLine.RunAsync(["export"], context));
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("any")]
    public async Task A_backup_relies_on_no_clock_whatever_the_read_mode_is(string mode)
    {
        var file = Write("mode.hocon", $"{await File.ReadAllTextAsync(ConfigurationFile)}\npaxi.read = {mode}");
        var client = DispatchProxy.Create<IPaxiClient, ScanRecorder>();
        var recorder = (ScanRecorder)client;
        recorder.Inner = Client;
        await using var cluster = new FakeCluster(PaxiSettings.Load(file, SettingsOverrides.None)) { Store = client };
        var context = new CliContext(Stream.Null, TextWriter.Null, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => cluster,
        };
        Assert.Equal(0, await PaxiCommandLine.RunAsync(["backup", PathOf("backup")], context));
        Assert.Equal([ReadMode.Log], recorder.Scans.Select(static scan => scan.Mode ?? ReadMode.Log).Distinct());
    }

    [Theory]
    [InlineData("get k --count", "--count needs --prefix")]
    [InlineData("get k --prefix --file -", "--prefix and --file cannot be used together")]
    [InlineData("get k --revision 0", "--revision must be a whole number, 1 or more")]
    [InlineData("delete  --prefix", "an empty prefix deletes every key")]
    [InlineData("put k v --lease 1 --ttl 1", "--lease and --ttl cannot be used")]
    [InlineData("put k v --lease 0", "--lease must be a lease ID")]
    [InlineData("lease grant NaN", "grant needs a number of seconds")]
    [InlineData("lease show", "show needs a lease ID")]
    [InlineData("lease keep 1", "ACTION must be grant, renew, revoke, show or list")]
    [InlineData("lock ", "NAME must not be empty")]
    [InlineData("export --json", "--json needs FILE")]
    [InlineData("backup - --json", "--json needs a file")]
    [InlineData("import ", "FILE must not be empty")]
    public async Task Wrong_usage_is_told_in_one_line(string line, string error) =>
        Assert.Contains(error, await ErrorOfAsync(line.Split(' ')), StringComparison.Ordinal);

    private static Task UntilAsync(Func<bool> holds) => Polling.Default.UntilAsync(holds);

    private async Task<long> PutAsync(string key, byte[] value) => (await Client.PutAsync(new Put(key, value))).Revision;

    private async Task<string> OutAsync(string line)
    {
        var ran = await RunAsync(line);
        Assert.True(ran.Status == 0, ran.Error);
        return ran.Out;
    }

    /// <summary>Passes every call on to a client, and keeps the scans.</summary>
    public class ScanRecorder : DispatchProxy
    {
        internal IPaxiClient? Inner { get; set; }

        internal List<Scan> Scans { get; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Scans.AddRange(args!.OfType<Scan>());
            return targetMethod!.Invoke(Inner, args);
        }
    }

    public sealed class OneReplica : IAsyncLifetime
    {
        private InMemoryReplica? _replica;

        public IPaxiClient Client => _replica!.Client;

        public async Task InitializeAsync() => _replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));

        public async Task DisposeAsync() => await _replica!.DisposeAsync();
    }
}
