using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A client of <see cref="WorkloadKind.Scans"/>: it scans, page by page, the keys that the other clients write. A
/// complete page enters the history as one read of each key that it covers, with no value for a key that it leaves
/// out. So a missing key and a stale value both break linearizability.
/// </summary>
internal sealed class Scanner : IRunClient
{
    public const string PagesAreSound = "scan pages are sound";

    /// <summary>Each key's reads have a client number of their own, above those of all other clients.</summary>
    private const long FirstReader = 1_000_000_000;
    private const long ReadersEach = 1000;

    private static readonly KeyRange Keys = KeyRange.Prefix("k");

    private readonly Workload _workload;
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClient _client;
    private readonly SeededRandom _random;
    private readonly Func<bool> _tryBegin;
    private readonly long _firstReader;
    private readonly string[] _keys;
    private ScanKeys? _next;

    /// <param name="tryBegin">Takes one operation from the budget; false if none is left.</param>
    public Scanner(
        Workload workload, SimulatedCluster cluster, SimulatedClient client, SeededRandom random, long number,
        Func<bool> tryBegin)
    {
        (_workload, _cluster, _client, _random, _tryBegin) = (workload, cluster, client, random, tryBegin);
        _firstReader = FirstReader + (number * ReadersEach);
        _keys = [.. Enumerable.Range(0, workload.Keys).Select(key => $"k{key.ToString(CultureInfo.InvariantCulture)}")];
        ScheduleNext();
    }

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private static bool Contains(KeyRange? range, string key) =>
        range?.Contains(Encoding.UTF8.GetBytes(key)) == true;

    private void ScheduleNext()
    {
        var skipsPause = _next is not null || _random.Next(100) < _workload.Bursts;
        _cluster.World.ScheduleOnce(skipsPause ? TimeSpan.Zero : _workload.Think * (2 * _random.NextDouble()), Begin);
    }

    private void Begin()
    {
        if (!_tryBegin())
        {
            IsDone = true;
            return;
        }

        var scan = _next ?? new ScanKeys(_random.Next(4) == 0 ? KeyRange.Prefix("k1") : Keys)
        {
            Limit = _random.Next(3) == 0 ? 1 + _random.Next(4) : ScanKeys.MaxKeys,
            Mode = _random.Next(5) == 0 ? ReadMode.Any : ReadMode.Log,
            Descending = _cluster.Protocol.Promises.HasLevels && _random.Next(3) == 0,
        };
        var reads = _keys.Index()
            .Where(key => scan.Mode != ReadMode.Any && Contains(scan.Range, key.Item))
            .Select(key => (key.Item, _cluster.History.Invoke(_firstReader + key.Index, OperationKind.Get, key.Item)))
            .ToArray();
        _client.Send(scan, reply => End(scan, reads, reply));
    }

    private void End(ScanKeys scan, (string Key, int Token)[] reads, Reply reply)
    {
        Ends[(int)reply.Outcome]++;
        var page = reply.Store as KeyPage;
        var listed = page?.Keys.DistinctBy(static key => key.Key).ToDictionary(key => key.Key, key => key.Entry);
        foreach (var (key, token) in reads)
        {
            StoreEntry? entry = null;
            if (listed is null || Contains(page!.Rest, key) || (listed.TryGetValue(key, out entry) && entry is null))
            {
                _cluster.History.Fail(token);
            }
            else
            {
                _cluster.History.Complete(token, entry?.Text);
            }
        }

        if (page is not null)
        {
            Check(scan, page);
            _cluster.Coverage[scan.Mode == ReadMode.Any ? "local pages" : "complete pages"]++;
            _cluster.Coverage["descending pages"] += scan.Descending ? 1 : 0;
            _cluster.Coverage["keys scanned with their values"] += page.Keys.Count(static key => key.Entry is not null);
            _cluster.Coverage["keys left to a read"] += page.Keys.Count(static key => key.Entry is null);
        }

        _next = page?.Rest is { } rest ? scan with { Range = rest } : null;
        ScheduleNext();
    }

    /// <summary>Checks the properties that local pages have too.</summary>
    private void Check(ScanKeys scan, KeyPage page)
    {
        string? fault = page.Keys.Count > scan.Limit ? $"has more than {scan.Limit} keys"
            : page.Rest == scan.Range ? "does not advance" : null;
        string? last = null;
        foreach (var (key, entry) in page.Keys)
        {
            var order = scan.Descending ? string.CompareOrdinal(key, last) : string.CompareOrdinal(last, key);
            fault ??= last is not null && order >= 0 ? $"has {key} after {last}"
                : !Contains(scan.Range, key) || Contains(page.Rest, key) ? $"has {key}, which is outside of it"
                : entry is not null && !_cluster.Model.WasIssued(key, entry.Text) ? $"has a phantom value in {key}"
                : null;
            last = key;
        }

        if (fault is not null)
        {
            _cluster.Checks.Report(
                PagesAreSound, "docs/concepts/per-object-store.md", $"a page of {scan.Range} {fault}");
        }
    }
}
