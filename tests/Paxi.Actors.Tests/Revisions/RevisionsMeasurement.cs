using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit.Abstractions;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>
/// Memory and times of a store with 1,000,000 keys and 100,000 leases; prints, and runs only when PAXI_MEASURE is set.
/// </summary>
public sealed class RevisionsMeasurement(ITestOutputHelper output)
{
    private const int Keys = 1_000_000;
    private const int Leases = 100_000;

    private readonly SortedDictionary<string, List<double>> _times = new(StringComparer.Ordinal);
    private readonly WireWriter _body = new();
    private readonly WireWriter _result = new();
    private readonly byte[] _value = new byte[100];
    private readonly Random _random = new(1);

    [MeasurementFact]
    public void Memory_and_longest_calls()
    {
        Writes("Set without revisions", new KeyValueStore(), key => new Set(key, _value));
        Writes("Set with revisions", Stores.Begun(), key => new Set(key, _value));
        Writes("Put", Stores.Begun(), key => new Put(key, _value));
        Fill("without revisions", new KeyValueStore());
        Fill("with revisions and no history", Stores.Begun(0));
        var store = Fill("with revisions", Stores.Begun());
        Page(store);
        KeepLeases(store);
        Copy(store);
        Execute("count", store, new Scan(KeyRange.All) { CountOnly = true });
        foreach (var (name, times) in _times)
        {
            times.Sort();
            output.WriteLine(
                $"{name}: {times.Count} calls, {times.Sum():F0} ms, median {times[times.Count / 2]:F3}, longest {times[^1]:F1}");
        }
    }

    private static string Key(int number) => $"key/{number:D12}";

    private void Writes(string name, KeyValueStore store, Func<string, Command> command)
    {
        var bodies = Enumerable.Range(0, 1000).Select(key => Stores.Body(command(Key(key)))).ToArray();
        var best = double.MaxValue;
        for (var round = 0; round < 20; round++)
        {
            var start = Stopwatch.GetTimestamp();
            for (var write = 0; write < 100_000; write++)
            {
                _result.Clear();
                store.Execute(bodies[write % bodies.Length], _result);
            }

            best = Math.Min(best, Stopwatch.GetElapsedTime(start).TotalNanoseconds / 100_000);
        }

        output.WriteLine($"{name}: {best:F0} ns");
    }

    private KeyValueStore Fill(string name, KeyValueStore store)
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        for (var key = 0; key < Keys; key++)
        {
            Execute(null, store, new Set(Key((int)(key * 7919L % Keys)), _value));
        }

        output.WriteLine($"{name}: {(GC.GetTotalMemory(forceFullCollection: true) - before) / Keys} bytes for each key");
        return store;
    }

    private void Page(KeyValueStore store)
    {
        for (var scan = new Scan(KeyRange.All) { Limit = 1000, Revision = store.Notification.Revision }; ;)
        {
            var page = (ScanResult)KeyValueCodec.ReadResult(scan, Execute("page of 1,000 in the past", store, scan)).Store!;
            if (!page.HasMore)
            {
                return;
            }

            scan = scan with { Range = scan.Range.After(page.Entries[^1].Key) };
            Churn(store, 50);
        }
    }

    private void KeepLeases(KeyValueStore store)
    {
        var ids = new long[Leases];
        for (var lease = 0; lease < Leases; lease++)
        {
            ids[lease] = store.Do<LeaseResult>(new GrantLease(TimeSpan.FromSeconds(60))).Id;
            Execute(null, store, new Put(Key(lease * 10), _value) { Lease = ids[lease] });
        }

        foreach (var some in ids.Concat(ids).Chunk(1000))
        {
            Execute("renew 1,000", store, new RenewLeases(some));
            Execute("tick", store, new Tick(store.Notification.LastTick, TimeSpan.FromMilliseconds(10)));
        }
    }

    private void Copy(KeyValueStore store)
    {
        var (copy, part) = (new KeyValueStore(), new WireWriter(1 << 20));
        using var parts = Timed("freeze", store.BeginSnapshot);
        using var target = copy.BeginRestore();
        for (var hasMore = true; hasMore; part.Clear())
        {
            hasMore = Timed("write 512 KiB", () => parts.Write(part, 512 << 10));
            Timed("restore 512 KiB", () =>
            {
                target.Add(part.WrittenMemory);
                return true;
            });
            Churn(store, 100);
        }

        target.Complete();
        while (copy.Notification.Leases > 0)
        {
            Execute("tick until all have ended", copy, new Tick(copy.Notification.LastTick, TimeSpan.FromSeconds(1)));
        }
    }

    private void Churn(KeyValueStore store, int writes)
    {
        for (var write = 0; write < writes; write++)
        {
            Execute(null, store, new Delete(Key(_random.Next(Keys))));
            Execute(null, store, new Set(Key(_random.Next(Keys)), _value));
        }
    }

    private ReadOnlyMemory<byte> Execute(string? name, KeyValueStore store, Command command)
    {
        _body.Clear();
        _result.Clear();
        KeyValueCodec.Write(command, _body);
        return Timed(name, () =>
        {
            store.Execute(_body.WrittenSpan, _result);
            return _result.WrittenMemory;
        });
    }

    private T Timed<T>(string? name, Func<T> call)
    {
        var (start, paused) = (Stopwatch.GetTimestamp(), GC.GetTotalPauseDuration());
        var result = call();
        if (name is not null)
        {
            _times.TryAdd(name, []);
            _times[name].Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            if (_times[name][^1] > 25)
            {
                var collecting = (GC.GetTotalPauseDuration() - paused).TotalMilliseconds;
                output.WriteLine($"{name}, call {_times[name].Count}: {_times[name][^1]:F0} ms, {collecting:F0} of them collecting");
            }
        }

        return result;
    }
}
