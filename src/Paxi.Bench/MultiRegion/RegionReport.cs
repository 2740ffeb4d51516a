using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;

namespace Paxi.Bench.MultiRegion;

/// <summary>The results of a comparison across regions, as text, as JSON and as a page with charts.</summary>
/// <param name="etcdVersion">Null when etcd is not measured.</param>
/// <param name="runs">The results of all runs.</param>
internal sealed class RegionReport(RegionSpec spec, string? etcdVersion, IReadOnlyList<RegionResult> runs)
{
    public const string Tradeoff = "With fz = 0, a write is acknowledged when it is on the disks of one region. While "
        + "that region is down, its keys and locks are unavailable, and no key can move or be created anywhere. If its "
        + "disks are lost, so are its last writes. With three regions, etcd, paxos and fz = 1 survive the loss of one.";

    public const string LatencyHeading = "latency in ms: median / mean / 99th percentile";

    private const string LeaseTradeoff = "Reads under a lease are local only in the region that owns the key, and they "
        + "rely on bounded clock drift. The reads of etcd do not, and etcd orders the writes of all keys.";

    private const string ZoneLocalTradeoff = "Only one region votes on a key of wpaxos-local. The key is unavailable "
        + "while that region is down, and its last writes are lost if the region's disks are.";

    private const string SpeedupHeading =
        "etcd's median divided by each system's, in the regions without etcd's leader";

    public static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    private readonly List<RegionResult> _results = RegionResult.Combine(runs);

    private List<RegionSpeedup> Speedups => RegionSpeedup.Of(_results);

    public static string NameOf(RegionOperation operation) =>
        JsonNamingPolicy.SnakeCaseLower.ConvertName($"{operation}");

    /// <summary>Describes the measurement method, for the console and the page.</summary>
    public static IEnumerable<string> Method(RegionSpec spec, string? etcdVersion)
    {
        yield return $"Round trips, added by a TCP proxy in front of each member: {RoundTrips(spec)}.";
        yield return FormattableString.Invariant(
            $"etcd{(etcdVersion is null ? "" : $" {etcdVersion}")} and paxos have 1 member in each region, and ")
            + FormattableString.Invariant($"wpaxos has {spec.Nodes}. All sync to one disk and share ")
            + $"{Environment.ProcessorCount} cores with the clients.";
        var keys = spec.Realistic?.Keys / spec.Regions.Count ?? spec.Keys;
        yield return FormattableString.Invariant(
            $"Each region has {keys} keys, {spec.Keys} locks and {spec.Clients} clients, which begin {spec.Rate} ")
            + "writes, reads or uncontended locks per second.";
        if (spec.Realistic is not null)
        {
            yield return $"{spec.NameOf(spec.Leader)} writes all keys first. " + FormattableString.Invariant(
                $"Their popularity is Zipf ({RealisticWorkload.Skew}), and {RealisticWorkload.Creations} % of the ")
                + "operations create a key. Clients do not wait for answers, so all systems get the same requests.";
        }

        if (spec.OrderRate > 0)
        {
            yield return FormattableString.Invariant($"Afterwards, each region begins {spec.OrderRate} orders per ")
                + "second. An order is a transaction that writes a new key and one key that all regions share.";
        }

        if (spec.Contenders.Count > 0)
        {
            yield return "Finally, clients in all regions swap two shared keys, and then write their own keys under "
                + "one guard key. Each waits for its answers, and only transactions that write are counted.";
        }

        yield return $"Clients call their own region: Paxi through Paxi.Client, etcd through {EtcdConnection.Library}.";
        yield return $"The Paxi replicas run {spec.Build.Label}"
            + (spec.Settings is { } settings ? $", with {settings.ReplaceLineEndings(", ")}." : ".");
        if (spec.Runs > 1)
        {
            yield return FormattableString.Invariant($"Each figure is the median of {spec.Runs} runs.");
        }
    }

    public void Print(TextWriter output)
    {
        foreach (var table in Tables())
        {
            table.Print(output);
        }

        output.WriteLine();
        foreach (var note in Notes().Concat(Warnings().Select(static warning => $"Warning: {warning}")))
        {
            output.WriteLine(note);
        }
    }

    public string ToJson() => JsonSerializer.Serialize(
        new
        {
            Host = HostInfo.Gather().ToDictionary(),
            Server = spec.Build.Label,
            Etcd = etcdVersion,
            Regions = spec.Regions.Names,
            RoundTripsMs = spec.Zones.Select(from =>
                spec.Zones.Select(to => spec.Regions.RoundTrip(from, to).TotalMilliseconds)),
            Sizes = new
            {
                spec.Nodes,
                spec.Clients,
                spec.Rate,
                spec.OrderRate,
                spec.Contenders,
                spec.Keys,
                spec.ValueBytes,
                WarmUp = spec.WarmUp.TotalSeconds,
                Settle = spec.Settle.TotalSeconds,
                Seconds = spec.Length.TotalSeconds,
                spec.Settings,
            },
            Results = _results,
            Runs = runs,
            Speedups,
            Notes = Notes(),
            Warnings = Warnings(),
        },
        Json);

    /// <summary>Writes the page, and each of its charts as a picture.</summary>
    public void WritePage(string folder)
    {
        var page = new Page(folder, $"Emulated round trips: {RoundTrips(spec)}");
        page.Element("h1", "Latency across regions");
        foreach (var warning in Warnings())
        {
            page.Box("notice", "Warning:", warning);
        }

        foreach (var line in Method(spec, etcdVersion).Concat(Notes()))
        {
            page.Element("p", line);
        }

        foreach (var locality in _results.GroupBy(static result => result.Locality))
        {
            page.Add(RegionChart.Overview(spec, [.. locality]));
            page.Add(RegionChart.Of(
                spec, [.. locality], RegionOperation.Read, RegionOperation.Write, RegionOperation.Lock));
            page.Add(RegionChart.Of(spec, [.. locality], RegionOperation.Write, RegionOperation.Lock));
            page.Add(RegionChart.Of(spec, [.. locality], RegionOperation.Read, RegionOperation.Unlock));
        }

        foreach (var table in Tables())
        {
            table.AddTo(page);
        }

        page.Write(ReportPage.FileName);
    }

    public static string RoundTrips(RegionSpec spec) => string.Join(", ",
        from one in spec.Zones
        from other in spec.Zones
        where one < other
        let milliseconds = spec.Regions.RoundTrip(one, other).TotalMilliseconds
        select FormattableString.Invariant($"{spec.NameOf(one)} to {spec.NameOf(other)} {milliseconds} ms"));

    public static string Text(RegionLatency? row) => row switch
    {
        null => "not offered",
        { MedianMs: { } median, MeanMs: { } mean, P99Ms: { } p99 } =>
            string.Join(" / ", new[] { median, mean, p99 }.Select(RunCharts.Digits)),
        _ => "none completed",
    };

    private IEnumerable<TextTable> Tables()
    {
        foreach (var locality in _results.GroupBy(static result => result.Locality))
        {
            RegionResult[] results = [.. locality];
            TextTable Latencies(string keys, List<string[]> rows) =>
                new($"{locality.Key} % locality, {keys}, {LatencyHeading}", rows);

            if (results[0].Periods is { } periods)
            {
                yield return Latencies("all keys over time", PeriodTable(results, periods));
            }

            yield return Latencies("all keys", Table(results, spec.Regions.Names, RegionLoad.LoadOperations,
                static (result, region, operation) => Text(result.Find(region, operation))));
            yield return Latencies("own keys", Table(results, spec.Regions.Names, RegionLoad.LoadOperations,
                static (result, region, operation) => Text(result.Find(region, operation, home: region))));
            yield return Latencies("foreign keys", ForeignTable(results));
            yield return Latencies("new keys", Table(results, spec.Regions.Names, RegionLoad.NewKeyOperations,
                static (result, region, operation) => Text(result.Find(region, operation))));
            if (spec.OrderRate > 0)
            {
                yield return Latencies("a shared key", Table(results, spec.Regions.Names, [RegionOperation.Order],
                    static (result, region, operation) => Text(result.Find(region, operation))));
            }

            if (spec.Contenders.Count > 0)
            {
                yield return new(
                    $"{locality.Key} % locality, contention, commits per second", ContentionTable(results));
            }

            yield return new($"{locality.Key} % locality, cost", CostTable(results));
            var speedups = Speedups.FindAll(speedup => speedup.Locality == locality.Key);
            if (speedups.Count > 0)
            {
                yield return new($"{locality.Key} % locality, {SpeedupHeading}", Table(
                    [.. locality.Where(static result => result.System != RegionSystem.Etcd.Name)],
                    [.. speedups.Select(static speedup => speedup.Region).Distinct()],
                    RegionLoad.LoadOperations,
                    (result, region, operation) => speedups
                        .Find(one => (one.System, one.Region, one.Operation) == (result.System, region, operation))
                        ?.Ratio.ToString("0.0", CultureInfo.InvariantCulture) ?? "-"));
            }
        }
    }

    private static List<string[]> Table(
        RegionResult[] columns, IReadOnlyList<string> regions, RegionOperation[] operations,
        Func<RegionResult, string, RegionOperation, string> cell) =>
    [
        ["operation", "region", .. columns.Select(static result => result.System)],
        .. from operation in operations
           from region in regions
           select (string[])[NameOf(operation), region, .. columns.Select(result => cell(result, region, operation))],
    ];

    private List<string[]> ForeignTable(RegionResult[] columns) =>
    [
        ["operation", "region", "key of", .. columns.Select(static result => result.System)],
        .. from operation in RegionLoad.LoadOperations
           from region in spec.Regions.Names
           from home in spec.Regions.Names
           where home != region
           let cells = columns.Select(result => Text(result.Find(region, operation, home)))
           select (string[])[NameOf(operation), region, home, .. cells],
    ];

    private List<string[]> PeriodTable(RegionResult[] results, IReadOnlyList<RegionPeriod> periods)
    {
        static string Heading(RegionPeriod period) =>
            FormattableString.Invariant($"{period.FromSeconds:0.#} to {period.ToSeconds:0.#} s");

        string Rate(RegionPeriod period) => FormattableString.Invariant(
            $"{period.Latencies.Sum(static row => row.Done) / (period.ToSeconds - period.FromSeconds) / spec.Runs:0}");

        return
        [
            ["operation", "region", "system", .. periods.Select(Heading)],
            .. from operation in RegionLoad.PeriodOperations
               from region in spec.Regions.Names
               from result in results
               let cells = result.Periods!.Select(period =>
                   Text(period.Latencies.First(row => (row.Region, row.Operation) == (region, operation))))
               select (string[])[NameOf(operation), region, result.System, .. cells],
            .. from result in results
               select (string[])["both, per s", "all", result.System, .. result.Periods!.Select(Rate)],
        ];
    }

    private List<string[]> ContentionTable(RegionResult[] columns)
    {
        IEnumerable<string[]> Rows(string name, Func<ContentionResult, double> value) =>
            from clients in spec.Contenders
            let cells = columns.Select(result => result.Contention.FirstOrDefault(one => one.Clients == clients))
                .Select(one => one is null ? "not offered" : value(one).ToString("0.#", CultureInfo.InvariantCulture))
            select (string[])[name, clients.ToString(CultureInfo.InvariantCulture), .. cells];

        return
        [
            ["operation", "clients", .. columns.Select(static result => result.System)],
            .. Rows("swap of two keys", static one => one.Swaps),
            .. Rows("guarded write", static one => one.GuardedWrites),
            .. Rows("errors, in total", static one => one.Failed),
        ];
    }

    private static List<string[]> CostTable(RegionResult[] columns)
    {
        string[] Row(string name, string format, Func<RegionResult, double?> value) =>
            [name, .. columns.Select(result => value(result)?.ToString(format, CultureInfo.InvariantCulture) ?? "-")];

        return
        [
            ["", .. columns.Select(static result => result.System)],
            Row("forwarded share", "P1", static result => result.Traffic?.ForwardedShare),
            Row("messages/s between replicas", "N0", static result => result.Traffic?.MessagesPerSecond),
            Row("cores busy", "P0", static result => result.Cpu?.Busy),
        ];
    }

    private IEnumerable<string> Warnings() =>
        from run in runs
        group run.Cpu by (run.System, run.Locality) into same
        let warning = CpuUse.Warning([.. same])
        where warning is not null
        select $"{same.Key.System} at {same.Key.Locality} % locality: {warning}.";

    private IEnumerable<string> Notes()
    {
        foreach (var led in runs.Where(static result => result.Leader is not null).GroupBy(static led => led.System))
        {
            var places = led.Select(static result => $"{result.Leader} at {result.Locality} %").Distinct();
            yield return $"The leader of {led.Key} was in {string.Join(" and in ", places)}.";
        }

        foreach (var result in _results)
        {
            if (result.Preload is { } preload)
            {
                yield return FormattableString.Invariant(
                    $"{result.System} loaded {preload.Keys} keys through {preload.Region} in {preload.Seconds:0} s.");
            }
        }

        foreach (var result in runs.Where(static result => !result.IsSound))
        {
            yield return $"{result.System} at {result.Locality} % locality: " + (result.FirstError is { } error
                ? $"{result.Latencies.Concat(result.NewKeys).Concat(result.Orders).Sum(static row => row.Failed)} "
                    + $"operations failed, the first with: {error}"
                : "an operation was never measured in some region; raise --seconds or --rate");
        }

        if (spec.Systems.Contains(RegionSystem.Leases) || spec.Systems.Contains(RegionSystem.Homes))
        {
            yield return LeaseTradeoff;
        }

        if (spec.Systems.Contains(RegionSystem.ZoneLocal))
        {
            yield return ZoneLocalTradeoff;
        }

        if (spec.Systems.Contains(RegionSystem.Fz0))
        {
            yield return Tradeoff;
        }
    }
}
