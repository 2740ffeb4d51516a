using System.Text;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Each way to list keys, on three nodes of this process.</summary>
public sealed class BackupTests
{
    /// <summary>After a restart a replica may have the last writes as votes alone.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("paxos_groups")]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    [InlineData("epaxos")]
    [InlineData("abd")]
    [InlineData("dynamo")]
    [Trait("Category", "processes")]
    public async Task What_was_restored_is_in_a_backup_after_all_have_crashed(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}\nclient.timeout = 30s\nstore.revisions = off");
        var (given, taken) = (Path.Combine(cluster.Directory, "given"), Path.Combine(cluster.Directory, "taken"));
        ExportedKey[] keys =
        [
            new("empty", [], false),
            .. Enumerable.Range(100, 300).Select(static n => new ExportedKey($"k{n}", Encoding.UTF8.GetBytes($"{n}"), false)),
            new("\uff5e\n", [0xff], false), new("\U0001f600", [0], false),
        ];
        await using (var file = File.Create(given))
        {
            await ExportFile.WriteAsync(keys.ToAsyncEnumerable(), file, isSealed: false, CancellationToken.None);
        }

        await cluster.StartAsync(1, 2, 3);
        Assert.Equal("0 restored 303 keys\n", await RunAsync(cluster, "restore", given));
        Assert.Matches("^1 paxi restore: failed, without effect: the deployment has keys.* --overwrite", await RunAsync(cluster, "restore", given));
        foreach (var node in new[] { 1, 2, 3 })
        {
            await cluster.AbortAsync(node);
        }

        await cluster.StartAsync(algorithm == "dynamo" ? [1, 2, 3] : [2, 3]);
        Assert.Equal("0 saved 303 keys, each as it was at some instant during the backup\n", await RunAsync(cluster, "backup", taken));
        var bytes = await File.ReadAllBytesAsync(taken);
        Assert.Equal(File.ReadLines(given).Skip(1), File.ReadLines(taken).Skip(1).Take(keys.Length + 1));

        await File.WriteAllBytesAsync(taken, bytes[..(bytes.AsSpan().IndexOf("303}\n"u8) + 5)]);
        Assert.Matches("^2 .*it is cut: the checksum is missing", await RunAsync(cluster, "restore", taken, "--overwrite"));

        bytes[bytes.AsSpan().IndexOf("k200"u8)] = (byte)'x';
        await File.WriteAllBytesAsync(taken, bytes);
        Assert.Matches("^2 .*it is damaged: its SHA-256", await RunAsync(cluster, "restore", taken, "--overwrite"));
    }

    [Theory]
    [InlineData("chain")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [InlineData("blockchain")]
    [Trait("Category", "processes")]
    public async Task One_log_is_saved_at_one_revision(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}\nclient.timeout = 30s\njournal = memory");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(1, "k", "saved");
        Assert.StartsWith("0 saved 1 key, all at revision ", await RunAsync(cluster, "backup", file), StringComparison.Ordinal);

        await cluster.PutAsync(1, "k", "later");
        Assert.Equal("0 restored 1 key\n", await RunAsync(cluster, "restore", file, "--overwrite"));
        Assert.Equal("saved", await cluster.GetAsync(3, "k"));
    }

    [Fact]
    public async Task What_the_protocol_lacks_is_refused_with_a_way_out()
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos\nclient.timeout = 30s\njournal = memory");
        await cluster.StartAsync(1, 2);
        Assert.Matches("^1 paxi export: .*wpaxos has no order.*; paxi backup saves", await RunAsync(cluster, "export"));
        Assert.Matches("^1 paxi lock: .*wpaxos has no order.* --algorithm paxos", await RunAsync(cluster, "lock", "name"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Without_enough_replicas_the_earlier_file_stays()
    {
        await using var cluster = new TestCluster(3, "algorithm = dynamo");
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await File.WriteAllTextAsync(file, "earlier");
        await cluster.StartAsync(2, 3);

        Assert.Equal(
            "1 paxi backup: failed, without effect: too few replicas list their keys: dynamo needs more of them; missing are 1.1; "
            + "1.1: connection refused; if the quorum is lost, use --read any\n",
            await RunAsync(cluster, "backup", file));
        Assert.Equal("earlier", await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(cluster.Directory, "keys.*"))));
    }

    /// <returns>The exit status, and all that was printed.</returns>
    private static async Task<string> RunAsync(TestCluster cluster, params string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80) { OpenCluster = _ => new ClusterAccess(cluster.Settings) };
        var status = await PaxiCommandLine.RunAsync([.. arguments, "--id", "1.2"], context);
        return $"{status} {Encoding.UTF8.GetString(output.ToArray())}{error}";
    }
}
