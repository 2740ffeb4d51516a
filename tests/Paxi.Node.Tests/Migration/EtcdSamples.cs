using System.Globalization;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Store;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Node.Tests.Migration;

/// <summary>A file of the installed etcd, and what etcd itself reported about its keys.</summary>
/// <param name="Keys">The keys in order, as <see cref="EtcdSamples.Describe"/> prints them.</param>
internal sealed record EtcdSample(byte[] File, long Revision, string[] Keys);

/// <summary>Files that one etcd produces at the first use, for all tests.</summary>
internal sealed class EtcdSamples
{
    public const long Lease = 0x1234;
    public const long NegativeLease = -5;
    public const long UnusedLease = 9;

    private static readonly Lazy<Task<EtcdSamples>> Shared = new(CreateAsync);

    public EtcdSample Empty { get; private set; } = null!;

    /// <summary>Several levels of pages, old versions, deleted keys, three leases and a user.</summary>
    public EtcdSample Small { get; private set; } = null!;

    /// <summary>Has values of several pages. Its last change was a delete, and is compacted.</summary>
    public EtcdSample Compacted { get; private set; } = null!;

    /// <summary>The member's own file in the state of <see cref="Compacted"/>, after etcd was killed.</summary>
    public EtcdSample Database { get; private set; } = null!;

    /// <summary>Files with a key that Paxi cannot hold, each with a part of the expected error.</summary>
    public List<(byte[] File, string Error)> Refused { get; } = [];

    public static Task<EtcdSamples> GetAsync() => Shared.Value;

    public static string Describe(StoreEntry entry) => $"{entry.Key} {entry.CreateRevision} {entry.ModRevision} "
        + $"{entry.Version} {entry.Lease} {Convert.ToBase64String(entry.Value.Span)}";

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static long Number(JsonElement message, string name) =>
        message.TryGetProperty(name, out var text) ? long.Parse(text.GetString()!, CultureInfo.InvariantCulture) : 0;

    private static async Task<EtcdSamples> CreateAsync()
    {
        await using var etcd = new RealEtcd(FreePorts.Take(2));
        await etcd.UntilReadyAsync();
        var samples = new EtcdSamples { Empty = await SaveAsync(etcd) };
        await FillAsync(etcd);
        samples.Small = await SaveAsync(etcd);

        (byte[] Key, int ValueBytes, string Error)[] excessive =
        [
            (Bytes(new string('k', 5000)), 1, "kk...' has 5000 bytes (at most"),
            (Bytes("huge"), 1_600_000, "the key 'huge' has a value of 1600000 bytes (at most"),
        ];
        foreach (var (key, valueBytes, error) in excessive)
        {
            await etcd.CallAsync("kv/put", new { key, value = new byte[valueBytes] });
            samples.Refused.Add((await File.ReadAllBytesAsync(await etcd.SaveAsync()), error));
            await etcd.CallAsync("kv/deleterange", new { key });
        }

        foreach (var (key, valueBytes) in new[] { ("large/1", 700_000), ("large/2", 1_500_000) })
        {
            await etcd.CallAsync("kv/put", new { key = Bytes(key), value = Bytes(new string('v', valueBytes)) });
        }

        var last = await etcd.CallAsync("kv/deleterange", new { key = Bytes("é") });
        await etcd.CallAsync(
            "kv/compaction", new { revision = Number(last.GetProperty("header"), "revision"), physical = true });
        samples.Compacted = await SaveAsync(etcd);
        await etcd.KillAsync();
        samples.Database = samples.Compacted with { File = await File.ReadAllBytesAsync(etcd.DatabasePath) };
        return samples;
    }

    private static async Task FillAsync(RealEtcd etcd)
    {
        foreach (var id in new[] { Lease, NegativeLease, UnusedLease })
        {
            await etcd.CallAsync("lease/grant", new { TTL = 3600, ID = id });
        }

        var random = new Random(1);
        for (var round = 0; round < 12; round++)
        {
            var success = Enumerable.Range(0, 200).Where(_ => random.Next(4) == 0).Select(number => random.Next(5) == 0
                ? (object)new { request_delete_range = new { key = Bytes($"key/{number}") } }
                : new
                {
                    request_put = new
                    {
                        key = Bytes($"key/{number}"),
                        value = Bytes(new string((char)('a' + round), random.Next(60))),
                        lease = random.GetItems<long>([0, 0, 0, Lease, NegativeLease], 1)[0],
                    },
                });
            await etcd.CallAsync("kv/txn", new { success = success.ToArray() });
        }

        await etcd.CallAsync("kv/put", new { key = Bytes("é"), value = new byte[] { 0, 0xFF } });
        await etcd.CallAsync("kv/put", new { key = new byte[] { 0x80, 0 } });
        await etcd.CallAsync("kv/put", new { key = new byte[] { 0xFF }, lease = NegativeLease });
        await etcd.CallAsync("kv/put", new { key = new byte[] { 0xFE } });
        await etcd.CallAsync("kv/deleterange", new { key = new byte[] { 0xFE } });
        await etcd.CallAsync("auth/user/add", new { name = "ann", options = new { no_password = true } });
    }

    private static async Task<EtcdSample> SaveAsync(RealEtcd etcd)
    {
        var range = await etcd.CallAsync("kv/range", new { key = new byte[1], range_end = new byte[1] });
        var keys = (range.TryGetProperty("kvs", out var all) ? all.EnumerateArray().ToArray() : []).Select(
            static key => Describe(new StoreEntry(
                KeyEncoding.GetString(key.GetProperty("key").GetBytesFromBase64()),
                key.TryGetProperty("value", out var value) ? value.GetBytesFromBase64() : [],
                Number(key, "create_revision"), Number(key, "mod_revision"), Number(key, "version"),
                Number(key, "lease"))));
        return new EtcdSample(
            await File.ReadAllBytesAsync(await etcd.SaveAsync()), Number(range.GetProperty("header"), "revision"),
            [.. keys]);
    }
}
