using System.Diagnostics;
using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.Scans;

/// <summary>What a page costs as one replica grows to 1,000,000 keys; it runs only if PAXI_MEASURE is set.</summary>
public sealed class ScanMeasurement(ITestOutputHelper output)
{
    private const int Pages = 201;

    [MeasurementTheory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    public async Task A_page_among_a_million_keys(string algorithm)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        var (client, written, empty) = (replica.Client, 0, GC.GetTotalMemory(forceFullCollection: true));
        foreach (var keys in new[] { 10_000, 1_000_000 })
        {
            for (; written < keys; written += 500)
            {
                var replies = await Task.WhenAll(Enumerable.Range(written, 500)
                    .Select(number => client.SendAsync(new Set(Key(number), new byte[16]))));
                Assert.All(replies, reply => Assert.True(reply.Outcome == Outcome.Done, reply.Error));
            }

            var bytes = (GC.GetTotalMemory(forceFullCollection: true) - empty) / keys;
            Print($"{algorithm}, {keys} keys: {bytes} bytes a key, with the journal in memory");
            foreach (var mode in new[] { ReadMode.Any, ReadMode.Log })
            {
                var (small, large) = (await MedianAsync(keys, mode, 10), await MedianAsync(keys, mode, 1000));
                var clock = Stopwatch.StartNew();
                var all = await client.ScanPageAsync(new Scan(KeyRange.All) { CountOnly = true, Mode = mode });
                var count = clock.ElapsedMilliseconds;
                Print($"  {mode}: 10 keys {small:0.00} ms, 1,000 keys {large:0.00} ms, count of all {count} ms");
                Assert.Equal(keys, all.Count);
            }
        }

        async Task<double> MedianAsync(int keys, ReadMode mode, int limit)
        {
            var (times, random) = (new double[Pages], new Random(1));
            for (var page = 0; page < Pages; page++)
            {
                var scan = new Scan(KeyRange.From(Key(random.Next(keys - limit)))) { Limit = limit, Mode = mode };
                var clock = Stopwatch.StartNew();
                Assert.Equal(limit, (await client.ScanPageAsync(scan)).Entries.Count);
                times[page] = clock.Elapsed.TotalMilliseconds;
            }

            return times.Order().ElementAt(Pages / 2);
        }
    }

    private static string Key(int number) => number.ToString("0000000", CultureInfo.InvariantCulture);

    private void Print(FormattableString text) => output.WriteLine(text.ToString(CultureInfo.InvariantCulture));
}
