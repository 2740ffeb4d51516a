using System.Formats.Tar;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Paxi.Protocols;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary><c>paxi backup --read any</c> and <c>--data</c>, which need no quorum.</summary>
public sealed class ReplicaBackupTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("paxi-replica-backup-").FullName;

    public static TheoryData<string> Algorithms =>
        [.. ProtocolList.All.Select(static protocol => protocol.Name).Where(ExtendedRun.IncludesProtocol)];

    /// <summary>The samples in subfolders have another layout, and tests of their own.</summary>
    public static TheoryData<string> Samples =>
        [.. Directory.GetDirectories(Released()).SelectMany(static release => Directory.GetFiles(release, "*.tar.gz"))
            .Where(static file => ExtendedRun.IncludesProtocol(Path.GetFileName(file).Split('.', '-')[0]))
            .Select(static file => Path.GetRelativePath(Released(), file)).Order()];

    private string Backup => Path.Combine(_folder, "keys.backup");

    private string Data => Path.Combine(_folder, "data");

    [Theory]
    [MemberData(nameof(Algorithms))]
    [Trait("Category", "processes")]
    public async Task The_last_replica_is_saved_while_it_runs_and_after_it_has_stopped(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}");
        var expected = new Dictionary<string, string> { ["a"] = "1", ["large"] = new('x', 200_000), ["z"] = "2" };
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(2, "a", "overwritten");
        foreach (var (key, value) in expected)
        {
            await cluster.PutAsync(2, key, value);
        }

        await cluster.UntilAsync("1.2 has the last write", async () =>
            (await RunAsync("--read", "any", "--id", "1.2", "--config", cluster.ConfigurationFile))
            .StartsWith("0 saved 3 keys", StringComparison.Ordinal));
        await cluster.AbortAsync(1);
        await cluster.AbortAsync(3);

        var saved = $@"^0 saved 3 keys from replica 1\.2 \({algorithm}\) of cluster \w{{16}}\nwarning: No quorum";
        Assert.Matches(saved, await RunAsync("--read", "any", "--config", cluster.ConfigurationFile));
        Assert.Equal(expected, Keys());
        Assert.Matches("^1 .*its replica is running", await RunAsync("--data", cluster.Data, "--id", "1.2"));

        await cluster.AbortAsync(2);
        File.Delete(Backup);
        Assert.Matches(saved, await RunAsync("--data", cluster.Data, "--id", "1.2"));
        Assert.Equal(expected, Keys());
    }

    /// <summary>Without a checkpoint the journal of 1.2 has a vote at most, and the backup says so.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task An_orderly_stop_keeps_what_wpaxos_had_only_in_memory()
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos");
        await cluster.StartAsync(1, 2);

        // A replica that is still catching up may fetch the key's state, and then executes no command.
        await cluster.UntilAsync("1.2 has caught up", async () =>
            (await cluster[2].StatusAsync(CancellationToken.None)).Find("learner", "caught-up") == "yes");
        await cluster.PutAsync(1, "k", "v");
        await cluster.UntilAsync("1.2 has the write", async () =>
            (await cluster[2].StatusAsync(CancellationToken.None)).Find("learner", "commands") is not (null or "0"));
        await cluster.AbortAsync(1);
        await cluster.StopAsync(2);

        var printed = await RunAsync("--data", cluster.Data, "--id", "1.2");
        Assert.Equal("v", Keys()["k"]);
        Assert.DoesNotContain("does not mark as decided", printed, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_journal_in_memory_is_saved_and_an_empty_replica_replaces_no_file()
    {
        await using var cluster = new TestCluster(1, "journal = memory");
        string[] options = ["--read", "any", "--config", cluster.ConfigurationFile];
        await File.WriteAllTextAsync(Backup, "earlier");
        Assert.Matches(@"^1 .*1\.1: connection refused.* --data DIR", await RunAsync(options));
        await cluster.StartAsync(1);
        Assert.Matches(@"^1 .*1\.1: it holds no keys", await RunAsync(options));
        Assert.Equal("earlier", await File.ReadAllTextAsync(Backup));

        await cluster.PutAsync(1, "k", "v");
        Assert.StartsWith("0 saved 1 key from", await RunAsync(options), StringComparison.Ordinal);
        Assert.Equal("v", Keys()["k"]);

        await File.AppendAllTextAsync(cluster.ConfigurationFile, "paxi.client.cluster-id = \"00000000000000aa\"");
        Assert.Matches(@"^1 .*1\.1: cluster ID mismatch: it has \w{16}, not 0+aa", await RunAsync(options));
    }

    /// <summary>The samples were stopped in order, but a replica may lack keys that others have.</summary>
    [Theory]
    [MemberData(nameof(Samples))]
    [Trait("Category", "swarm")]
    public async Task Data_of_a_release_is_saved_and_left_unchanged(string sample)
    {
        Unpack(sample);
        var before = Fingerprint();
        var expected = File.ReadLines(Path.Combine(_folder, "expected")).Select(static line => line.Split('\t'))
            .ToDictionary(static words => words[0], static words => words is [_, { Length: > 0 } value] ? value : null);
        var saved = new List<Dictionary<string, string>>();
        foreach (var replica in Directory.GetDirectories(Data))
        {
            Assert.StartsWith("0 saved ", await RunAsync("--data", replica), StringComparison.Ordinal);
            saved.Add(Keys());
        }

        Assert.Equal(before, Fingerprint());
        var isPartitioned = Path.GetFileName(sample) is "wpaxos.tar.gz" or "vpaxos.tar.gz";
        var hasLocalPrefixes = Path.GetFileName(sample) == "wpaxos-regions.tar.gz"
            && !sample.StartsWith("0.4.0/", StringComparison.Ordinal);
        foreach (var (key, value) in expected)
        {
            var found = saved.ConvertAll(keys => keys.GetValueOrDefault(key));

            // The placement rules of those samples have fz = 0, so one replica decides these prefixes alone.
            var isLocal = hasLocalPrefixes && key is ['k', '1' or '2', ..];
            Assert.True(found.Count(one => one == value) >= (isPartitioned || isLocal ? 1 : 2),
                $"{key} is {string.Join('|', found)}");
        }
    }

    [Fact]
    public async Task Leases_and_the_revision_are_in_the_file()
    {
        Unpack("0.2.0/paxos.tar.gz");
        var printed = await RunAsync("--data", Data, "--id", "1.1", "--json");

        var report =
            JsonSerializer.Deserialize<JsonElement>(printed[2..printed.IndexOf('\n', StringComparison.Ordinal)]);
        await using var file = File.OpenRead(Backup);
        var summary = new ExportReader(file).Check();
        Assert.True(summary is { Revision: > 15, Leased: > 0 }, $"{summary}");
        Assert.Equal(summary.Leased, report.GetProperty("leased").GetInt64());
        Assert.NotEmpty(report.GetProperty("warnings").EnumerateArray());
    }

    [Fact]
    public async Task Mistakes_and_damage_are_refused_with_their_reason()
    {
        Unpack("0.2.0/paxos.tar.gz");
        var replica = Path.Combine(Data, "1.1");
        Assert.Matches("^2 .*has no journal", await RunAsync("--data", Path.Combine(_folder, "none")));
        Assert.Matches("^2 .*has the replicas 1.1, .*choose one with --id", await RunAsync("--data", Data));
        Assert.Matches("^2 .*belongs to replica 1.1", await RunAsync("--data", replica, "--id", "9.9"));
        Assert.Matches("^2 .*--read must be any", await RunAsync("--read", "log"));
        Assert.Matches("^2 .*use only one", await RunAsync("--read", "any", "--data", replica));
        Assert.Matches("^2 .*FILE must be outside",
            await SaveAsync(Path.Combine(replica, "synced"), "--data", replica));

        await File.WriteAllTextAsync(Directory.GetFiles(Path.Combine(replica, "db"), "*.log").Max()!, "cut");
        Assert.Matches("^1 .*not written: .*1.1: .*damaged", await RunAsync("--data", replica));
        Assert.False(File.Exists(Backup));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static string Released([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "../../Paxi.Compatibility.Tests/released");

    /// <returns>The exit status, and all that was printed.</returns>
    private static async Task<string> SaveAsync(string file, params string[] options)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = static config => new ClusterAccess(PaxiSettings.Load(config, SettingsOverrides.None)),
        };
        var status = await PaxiCommandLine.RunAsync(["backup", file, .. options], context);
        return $"{status} {Encoding.UTF8.GetString(output.ToArray())}{error}";
    }

    private Task<string> RunAsync(params string[] options) => SaveAsync(Backup, options);

    private void Unpack(string sample)
    {
        using var archive = new GZipStream(File.OpenRead(Path.Combine(Released(), sample)), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, _folder, overwriteFiles: false);
    }

    /// <summary>Reads the backup as <c>paxi restore</c> does.</summary>
    private Dictionary<string, string> Keys()
    {
        using var file = File.OpenRead(Backup);
        new ExportReader(file).Check();
        return new ExportReader(file).Entries()
            .ToDictionary(static entry => entry.Key, static entry => Encoding.UTF8.GetString(entry.Value));
    }

    private List<string> Fingerprint() => [.. Directory.GetFiles(Data, "*", SearchOption.AllDirectories).Order().Select(
        static file => $"{file} {File.GetLastWriteTimeUtc(file):O} "
            + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file))))];
}
