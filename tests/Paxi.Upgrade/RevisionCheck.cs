using System.Collections.Concurrent;
using System.Globalization;
using Paxi.Tests;

namespace Paxi.Upgrade;

/// <summary>
/// Enables revisions before the upgrade, so that both builds exchange the log entries and snapshots of a store with
/// revisions. A watch of the old program must see every write once, and a key must keep its revisions and its lease.
/// Without a total order, a watch may skip writes when its replica stops, but must end with the last one.
/// </summary>
internal sealed class RevisionCheck(Replicas replicas, string program, string prefix, Progress progress)
{
    private const string LeasedKey = "leased";

    private readonly ConcurrentDictionary<string, long> _watched = new();
    private string _leased = "";
    private TestProcess? _watch;

    private bool IsPerObject => replicas.Algorithm is "wpaxos" or "m2paxos" or "kpaxos" or "vpaxos" or "wankeeper";

    /// <param name="program">The old program.</param>
    /// <param name="prefix">The keys to watch.</param>
    public static async Task<RevisionCheck> BeginAsync(
        Replicas replicas, string program, string prefix, Progress progress)
    {
        var check = new RevisionCheck(replicas, program, prefix, progress);
        await Replicas.UntilAsync("the old program writes a key with a TTL",
            async () => (await check.RunAsync("put", LeasedKey, "1", "--ttl", "86400")).Status == 0);
        check._leased = await check.ReadLeasedAsync();
        string[] start = check.IsPerObject ? [] : ["--from", "1"];
        check._watch = replicas.Run(program, ["watch", prefix, "--prefix", .. start], check.Note);
        return check;
    }

    public async Task CheckWatchAsync(IEnumerable<Key> keys)
    {
        var written = keys.Where(key => key.Name.StartsWith(prefix, StringComparison.Ordinal)).ToList();
        if (written.Count == 0)
        {
            progress.Problem("no watched key was written");
        }

        if (_watch is { HasExited: true })
        {
            throw new UpgradeException($"the old program's watch has exited: {string.Join(" | ", _watch.Errors)}");
        }

        await Replicas.UntilAsync("the old program's watch reports every acknowledged write",
            () => Task.FromResult(written.TrueForAll(key => key.MayHold(_watched.GetValueOrDefault(key.Name)))));
    }

    public async Task CheckLeaseAsync()
    {
        if (await ReadLeasedAsync() is var now && now != _leased)
        {
            progress.Problem($"the key with a lease was {_leased} and is now {now}");
        }
    }

    /// <summary>The entries of a scan, without the store's current revision before them.</summary>
    private async Task<string> ReadLeasedAsync()
    {
        var (status, output) = (0, "");
        await Replicas.UntilAsync("the old program scans the key with a lease", async () =>
        {
            (status, output) = await RunAsync("get", LeasedKey, "--prefix");
            return status == 0;
        });
        return output[output.IndexOf("\"entries\"", StringComparison.Ordinal)..].Trim();
    }

    private void Note(string? line)
    {
        if (line?.Split('\t') is [_, "put", var key, var text])
        {
            var (last, value) = (_watched.GetValueOrDefault(key), long.Parse(text, CultureInfo.InvariantCulture));
            if (IsPerObject ? value <= last : value != last + 1)
            {
                progress.Problem($"{progress.Event} the watch reported {value} after {last} for {key}");
            }

            _watched[key] = value;
        }
    }

    private Task<(int Status, string Output)> RunAsync(params string[] arguments) =>
        replicas.CallAsync(program, arguments);
}
