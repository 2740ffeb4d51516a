using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Runs;
using Paxi.Bench.Versus;
using Paxi.Node.Cli;

namespace Paxi.Bench.Cli;

/// <summary><c>versus-etcd</c>: Paxi and etcd side by side, by the same client over gRPC. Each part has fresh members.</summary>
internal static class VersusEtcdCommand
{
    private const int MostClients = 4096;

    private static readonly string[] Parts = ["writes", "watches", "leases", "memory"];
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DictionaryKeyPolicy = JsonNamingPolicy.SnakeCaseLower,
    };

    public static Command Create()
    {
        var only = BenchOptions.Text("--only", "PARTS", $"which parts, with commas (default: {string.Join(',', Parts)})");
        var without = BenchOptions.Choice("--without", "leave a system out", Contender.Etcd, Contender.Paxi);
        var connections = BenchOptions.Whole("--connections", "connections that the clients share", 8, 1, 1024);
        var valueBytes = BenchOptions.Whole("--value-bytes", "length of each value", 100, sizeof(long), 8192);
        var warmUp = BenchOptions.Real("--warm-up", "writes, watches: seconds of load on each system before the first turn", 25, 0, 3600);
        var turns = BenchOptions.Whole("--turns", "writes, watches: turns of each system", 5, 1, 100);
        var seconds = BenchOptions.Real("--seconds", "writes, watches: of each turn", 3, 0.1, 3600);
        var keys = BenchOptions.Whole("--K", "writes, watches: keys", 1000, 1, 99_999_999);
        var clients = BenchOptions.Text("--clients", "N,N", "writes: numbers of clients (default: 1,64,256)");
        var watchers = BenchOptions.Whole("--watchers", "watches: watchers, each with a stream of its own", 1000, 1, 8000);
        var changes = BenchOptions.Whole("--changes", "watches: changes a second, which every watcher gets", 100, 1, 2000);
        var leases = BenchOptions.Whole("--leases", "leases: how many, each with a key", 100_000, 1, 10_000_000);
        var ttl = BenchOptions.Whole("--lease-ttl", "leases: their time to live in seconds, in which each is renewed three times", 30, 2, 3600);
        var kept = BenchOptions.Real("--lease-seconds", "leases: how long all are kept alive", 600, 0.1, 86_400);
        var stored = BenchOptions.Whole("--memory-keys", "memory: keys", 1_000_000, 1, 99_999_999);
        var rest = BenchOptions.Real("--memory-rest", "memory: seconds between the last write and the measurement", 10, 0, 3600);
        var program = BenchOptions.Text("--program", "FILE", "etcd's program (default: etcd, as Debian's package etcd-server has it)");
        var data = BenchOptions.Text("--data", "DIR", "where to put the temporary directory with the members' data (default: the system's)");
        var set = BenchOptions.Text("--set", "HOCON", "settings for the replicas of Paxi");
        var json = BenchOptions.Json();
        var command = new Command("versus-etcd", "Paxi and etcd side by side, by the same client over gRPC: writes, watches, leases, memory")
        {
            only, without, connections, valueBytes, warmUp, turns, seconds, keys, clients, watchers, changes, leases, ttl, kept, stored, rest,
            program, data, set, json,
        };
        command.SetAction((parsed, cancellation) => RunAsync(
            new VersusSpec
            {
                Systems = [.. new[] { Contender.Paxi, Contender.Etcd }.Where(system => system != parsed.GetValue(without))],
                Program = parsed.GetValue(program) ?? "etcd",
                Data = parsed.GetValue(data),
                Settings = parsed.GetValue(set),
                Connections = (int)parsed.GetValue(connections),
                ValueBytes = (int)parsed.GetValue(valueBytes),
                WarmUp = parsed.GetValue(warmUp),
                Turns = (int)parsed.GetValue(turns),
                Seconds = parsed.GetValue(seconds),
                Keys = (int)parsed.GetValue(keys),
                Clients = Counts(parsed.GetValue(clients) ?? "1,64,256"),
                Watchers = (int)parsed.GetValue(watchers),
                Changes = (int)parsed.GetValue(changes),
                Leases = (int)parsed.GetValue(leases),
                LeaseTtl = (int)parsed.GetValue(ttl),
                LeaseSeconds = parsed.GetValue(kept),
                MemoryKeys = (int)parsed.GetValue(stored),
                MemoryRest = parsed.GetValue(rest),
            },
            Chosen(parsed.GetValue(only)), parsed.JsonOutput(json), Console.Out, cancellation));
        return command;
    }

    private static string[] Chosen(string? text) => text is null ? Parts
        : text.Split(',').Except(Parts).Any() ? throw new UsageException($"--only is '{text}'; it may be some of {string.Join(',', Parts)}")
        : [.. text.Split(',').Distinct()];

    private static int[] Counts(string text) => Array.ConvertAll(text.Split(','), word =>
        int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count is >= 1 and <= MostClients
            ? count
            : throw new UsageException($"--clients is '{text}'; it may be whole numbers, 1 to {MostClients}, with commas between them"));

    private static async Task<int> RunAsync(VersusSpec spec, string[] parts, TextWriter? json, TextWriter output, CancellationToken cancellation)
    {
        var version = spec.Systems.Contains(Contender.Etcd)
            ? await EtcdCluster.VersionAsync(spec.Program, "give --without etcd", cancellation)
            : null;
        var names = spec.Systems.Select(system => system == Contender.Paxi ? "paxi (paxos)" : $"etcd {version}");
        output.WriteLine($"{string.Join(" and ", names)}: three members with disks, "
            + $"{EtcdConnection.Library} to the leader on up to {spec.Connections} connections, "
            + $"{Environment.ProcessorCount} cores for all");
        var report = new Dictionary<string, object?>
        {
            ["host"] = HostFacts.Gather().ToDictionary(),
            ["etcd"] = version,
            ["client"] = EtcdConnection.Library,
            ["sizes"] = spec,
        };
        var isSound = true;
        foreach (var part in parts)
        {
            output.WriteLine();
            var findings = await (part switch
            {
                "writes" => Contender.WithAsync(spec, spec.Systems, (all, stop) => WritePart.RunAsync(spec, all, output, stop), cancellation),
                "watches" => Contender.WithAsync(spec, spec.Systems, (all, stop) => WatchPart.RunAsync(spec, all, output, stop), cancellation),
                "leases" => EachAloneAsync(spec, LeasePart.Announce, LeasePart.RunAsync, output, cancellation),
                _ => EachAloneAsync(spec, MemoryPart.Announce, MemoryPart.RunAsync, output, cancellation),
            });
            report[part] = findings.ToArray<object>();
            isSound &= findings.All(static finding => finding.IsSound);
        }

        json?.WriteLine(JsonSerializer.Serialize(report, Json));
        return isSound ? ExitStatus.Good : ExitStatus.Failed;
    }

    private static async Task<List<IFinding>> EachAloneAsync(
        VersusSpec spec,
        Action<VersusSpec, TextWriter> announce,
        Func<VersusSpec, Contender, TextWriter, CancellationToken, Task<IFinding>> part,
        TextWriter output,
        CancellationToken cancellation)
    {
        announce(spec, output);
        var findings = new List<IFinding>();
        foreach (var system in spec.Systems)
        {
            findings.Add(await Contender.WithAsync(spec, [system], (one, stop) => part(spec, one[0], output, stop), cancellation));
        }

        return findings;
    }
}
