using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit.Abstractions;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>
/// The processor time of the largest commands among 1,000,000 keys, that of the compiler and the collector included; prints, and
/// runs only when PAXI_MEASURE is set.
/// </summary>
public sealed class LargeCommandsMeasurement(ITestOutputHelper output)
{
    private const int Keys = 1_000_000;
    private const int Most = StoreLimits.DeletedKeys;

    private readonly SortedDictionary<string, List<double>> _times = new(StringComparer.Ordinal);
    private readonly WireWriter _result = new();
    private readonly byte[] _value = new byte[100];
    private readonly KeyValueStore _store = Stores.Begun();

    [MeasurementFact]
    public void Processor_time()
    {
        Fill();
        var visited = KeyRange.Between(Key(0), Key(StoreLimits.VisitedKeys));
        for (var round = 0; round < 3; round++)
        {
            Execute("sort by version", new Scan(visited) { SortBy = EntryField.Version, Limit = 1 });
            Execute("sort by value", new Scan(KeyRange.Between(Key(0), Key(Most))) { SortBy = EntryField.Value });
            Execute("compare", new Conditional([Condition.Present("") with { Range = visited }], [], []));
        }

        for (var round = 0; round < 3; round++)
        {
            Execute("end a lease", new RevokeLease(round + 1));
        }

        for (var piece = 0; piece < 6; piece++)
        {
            var delete = new DeleteRange(KeyRange.Between(Key((3 + piece) * Keys / 10), Key(((3 + piece) * Keys / 10) + Most)));
            Execute(piece < 3 ? "delete" : "delete in a transaction", piece < 3 ? delete : new Conditional([], [delete], []));
        }

        Execute(null, new Set("last", _value));
        Execute("compact", new Compact(_store.Notification.Revision));
        var writes = Enumerable.Range(0, 4096).Select(key => new Set(Key(key), _value)).ToList();
        Timed("4,096 writes behind it", () => writes.ForEach(write => Execute(null, write)));
        KeepLeases();
        for (var key = 0; key < Most; key++)
        {
            Execute(null, new Put($"large/{key}", new byte[1024]));
        }

        Execute("delete values of 1 KiB", new DeleteRange(KeyRange.Prefix("large/")));
        Print();
    }

    [MeasurementFact]
    public void Extended_limits()
    {
        Fill();
        for (var round = 0; round < 3; round++)
        {
            var (first, range) = (round * 100_000, KeyRange.Prefix($"key/{round:D7}"));
            Execute("bulk delete of 100,000", new DeleteRange(range) { IsBulk = true });
            var puts = Enumerable.Range(first, 100_000).Select(static key => new Put(Key(key), new byte[32]));
            foreach (var chunk in puts.Chunk(StoreLimits.ExtendedParts))
            {
                Execute($"transaction of {chunk.Length} puts", new Conditional([], chunk, []));
            }
        }

        Execute("bulk delete of 1,000,000", new DeleteRange(KeyRange.All) { IsBulk = true });
        Print();
    }

    private void Print()
    {
        foreach (var (name, times) in _times)
        {
            times.Sort();
            output.WriteLine($"{name}: {times.Count} calls, median {times[times.Count / 2]:F0} ms, longest {times[^1]:F0}");
        }
    }

    private static string Key(int number) => $"key/{number:D12}";

    /// <summary>In an order that scatters neighbours over the memory. The keys of three leases alternate.</summary>
    private void Fill()
    {
        for (var lease = 1; lease <= 3; lease++)
        {
            Execute(null, new GrantLease(TimeSpan.FromHours(1)) { Id = lease });
        }

        for (var key = 0; key < Keys; key++)
        {
            var number = (int)(key * 7919L % Keys);
            Execute(null, new Put(Key(number), _value) { Lease = number < 3 * Most ? (number % 3) + 1 : 0 });
        }
    }

    private void KeepLeases()
    {
        for (var lease = 0; lease < 100_000; lease++)
        {
            var id = _store.Do<LeaseResult>(new GrantLease(TimeSpan.FromMilliseconds(5000 + (lease % 1000)))).Id;
            for (var key = 0; key < 4; key++)
            {
                Execute(null, new Put($"{id:x}/{key}", default) { Lease = id });
            }
        }

        do
        {
            Execute("tick that starts leases", new Tick(_store.Notification.LastTick, TimeSpan.FromMilliseconds(1)));
        }
        while (_store.Notification.IsBehind);

        Copy();
        while (_store.Notification.Leases > 0)
        {
            Execute("tick that ends leases", new Tick(_store.Notification.LastTick, TimeSpan.FromSeconds(1)));
        }
    }

    private void Copy()
    {
        var part = new WireWriter(1 << 20);
        using var parts = _store.BeginSnapshot();
        using var target = new KeyValueStore().BeginRestore();
        for (var hasMore = true; hasMore; part.Clear())
        {
            hasMore = parts.Write(part, 512 << 10);
            Timed("restore 512 KiB", () => target.Add(part.WrittenMemory));
        }

        target.Complete();
    }

    private void Execute(string? name, Command command)
    {
        var body = Stores.Body(command);
        _result.Clear();
        if (name is null)
        {
            _store.Execute(body, _result);
        }
        else
        {
            Timed(name, () => _store.Execute(body, _result));
        }
    }

    private void Timed(string name, Action call)
    {
        var start = Environment.CpuUsage.TotalTime;
        call();
        _times.TryAdd(name, []);
        _times[name].Add((Environment.CpuUsage.TotalTime - start).TotalMilliseconds);
    }
}
