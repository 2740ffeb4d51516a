using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>What 0.1.0 has stored gets all of the store: three replicas run on the journals of its sample.</summary>
public sealed class ReleasedDataTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("paxi-released-").FullName;
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(90));

    [Fact]
    public async Task Old_keys_are_scanned_compared_leased_and_watched_also_after_a_restart()
    {
        var settings = Unpack();

        // The journals have the key 0 too, which the list leaves out.
        var expected = File.ReadLines(Path.Combine(_folder, "expected")).Append("0\tx").Select(static line => line.Split('\t'))
            .Where(static words => words is [_, { Length: > 0 }]).Select(static words => (Key: words[0], Text: words[1]))
            .OrderBy(static entry => entry.Key, StringComparer.Ordinal).ToList();
        var (compared, leased) = (expected[1], expected[2]);
        var token = _patience.Token;
        await RunAsync(settings, async client =>
        {
            var entries = await client.ScanAsync(KeyRange.All, 0, token).ToListAsync(token);
            Assert.Equal(expected, entries.Select(static entry => (entry.Key, entry.Text)));
            Assert.All(entries, static entry => Assert.Equal((1, 1, 1), (entry.CreateRevision, entry.ModRevision, entry.Version)));

            Condition[] untouched = [Condition.Holds(compared.Key, compared.Text), Condition.ModifiedAt(compared.Key, 1)];
            StoreOperation[] write = [new Put(compared.Key, Encoding.UTF8.GetBytes("new"))];
            Assert.True((await client.TransactIfAsync(untouched, write, null, token)).Succeeded);
            Assert.False((await client.TransactIfAsync(untouched, write, null, token)).Succeeded);

            var lease = (LeaseResult)(await client.SendAsync(new GrantLease(TimeSpan.FromHours(1)), token)).Store!;
            await client.PutAsync(new Put(leased.Key, default) { KeepsValue = true, Lease = lease.Id }, token);
        });
        await RunAsync(settings, async client =>
        {
            var lease = (await client.GetEntryAsync(leased.Key, token))!.Lease;
            Assert.Equal(Outcome.Done, (await client.SendAsync(new RevokeLease(lease), token)).Outcome);
            var changes = await client.WatchAsync(KeyRange.All, 2, token).Take(3).ToListAsync(token);
            Assert.Equal([(compared.Key, "new"), (leased.Key, leased.Text), (leased.Key, null)],
                changes.Select(static change => (change.Key, change.Entry?.Text)));
            var past = await client.ScanAsync(KeyRange.All, 1, token).ToListAsync(token);
            Assert.Equal(expected, past.Select(static entry => (entry.Key, entry.Text)));
        });
    }

    public void Dispose()
    {
        _patience.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>The ports of the sample may be in use here.</summary>
    private PaxiSettings Unpack()
    {
        using var sample = new GZipStream(File.OpenRead(Released.PathOf("0.1.0", "paxos.tar.gz")), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(sample, _folder, overwriteFiles: false);
        var file = Path.Combine(_folder, "c.hocon");
        var text = File.ReadAllText(file);
        int[] old = [27101, 27102, 27103, 27151, 27152, 27153];
        foreach (var (from, to) in old.Zip(FreePorts.Take(old.Length)))
        {
            text = text.Replace($":{from}\"", $":{to}\"", StringComparison.Ordinal);
        }

        File.WriteAllText(file, $"{text}\npaxi.data = \"{Path.Combine(_folder, "data").Replace('\\', '/')}\"\n");
        return PaxiSettings.Load(file, SettingsOverrides.None);
    }

    private async Task RunAsync(PaxiSettings settings, Func<PaxiClient, Task> use)
    {
        using var stop = new CancellationTokenSource();
        var running = Task.Run(() => NodeHost.RunUpAsync(settings, new SilentConsole(), stop.Token));
        try
        {
            await using var client = PaxiClient.Connect(settings);

            // The voters first agree on the id of their deployment.
            while ((await client.SendAsync(new Scan(KeyRange.All) { CountOnly = true }, _patience.Token)).Outcome != Outcome.Done)
            {
                Assert.False(running.IsCompleted);
                await Task.Delay(50, _patience.Token);
            }

            await use(client);
        }
        finally
        {
            await stop.CancelAsync();
            await running.WaitAsync(TimeSpan.FromSeconds(60));
        }
    }
}
