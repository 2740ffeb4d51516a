using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Results;
using Paxi.Bench.Versus;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>versus-etcd</c>: compares Paxi and etcd with one gRPC client. Each part starts new clusters.</summary>
internal static class VersusEtcdCommand
{
    private const int MaxClients = 4096;

    private static readonly string[] DefaultParts = ["writes", "watches", "leases", "memory"];
    private static readonly string[] Parts =
        [.. DefaultParts, "stop", "large", "restart", "cold", "light", "ranges", "outage", "steady"];
    private static readonly string[] PartsWithoutOrder = ["writes", "cold", "light", "steady"];
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DictionaryKeyPolicy = JsonNamingPolicy.SnakeCaseLower,
    };

    public static Command Create()
    {
        var only = BenchOptions.Text(
            "--only", "PARTS", $"the parts to run, separated by commas (default: {string.Join(',', DefaultParts)}). "
                + "writes, large: small or large values; watches: many watchers of one prefix; leases: renewal and "
                + "expiry; memory: many keys, on Linux; stop: writes while the leader gets SIGTERM; restart: all "
                + "members, with many keys; cold, light: a full or a light load on new members; ranges: many large "
                + "ranges at a follower; outage: reads over a limited link that fails for 3 s; steady: tail latency "
                + "and peak memory under an open loop");
        var without = BenchOptions.Choice("--without", "skip this system", Contender.Etcd, Contender.Paxi);
        var connections = BenchOptions.Integer(
            "--connections", "the number of connections that the clients share", 8, 1, 1024);
        var valueBytes = BenchOptions.Integer(
            "--value-bytes", "the size of each value in bytes, except in large, restart, ranges and outage",
            100, sizeof(long), 8192);
        var warmUp = BenchOptions.Real("--warm-up",
            "writes, watches, stop, large, cold, light, ranges, outage, steady: seconds of load that warm up each "
                + "system; in light, only the client is warmed up", 25, 0, 3600);
        var turns = BenchOptions.Integer(
            "--turns", "the number of turns for each system, except in leases, memory and outage", 5, 1, 100);
        var seconds = BenchOptions.Real("--seconds",
            "writes, watches, stop: the duration of each turn; in stop, the seconds of load before each signal",
            3, 0.1, 3600);
        var keys = BenchOptions.Integer(
            "--K", "writes, watches, stop, large, cold, light, steady: the number of keys", 1000, 1, 99_999_999);
        var clients = BenchOptions.Text("--clients", "N,N", "writes: the client counts to measure (default: 1,64,256)");
        var watchers = BenchOptions.Integer(
            "--watchers", "watches: the number of watchers, each with its own stream", 1000, 1, 8000);
        var changes = BenchOptions.Integer(
            "--changes", "watches: changes per second; every watcher receives all of them", 100, 1, 2000);
        var leases = BenchOptions.Integer(
            "--leases", "leases: the number of leases, each with one key", 100_000, 1, 10_000_000);
        var ttl = BenchOptions.Integer(
            "--lease-ttl", "leases: the TTL in seconds; each lease is renewed three times per TTL", 30, 2, 3600);
        var kept = BenchOptions.Real("--lease-seconds", "leases: how long to keep the leases alive", 600, 0.1, 86_400);
        var stored = BenchOptions.Integer("--memory-keys", "memory: the number of keys", 1_000_000, 1, 99_999_999);
        var rest = BenchOptions.Real("--memory-rest", "memory: seconds between the last write and the measurement", 10, 0, 3600);
        var stopClients = BenchOptions.Integer("--stop-clients", "stop: the number of clients", 4, 1, MaxClients);
        var largeWrites = BenchOptions.Integer("--large-writes",
            "large: the number of writes to each system, divided among the turns and one unmeasured turn",
            6000, LargePart.Clients, LargePart.MaxWrites);
        var restartKeys = BenchOptions.Integer(
            "--restart-keys", "restart: the number of keys", 1_000_000, 1, RestartPart.MaxKeys);
        var coldSeconds = BenchOptions.Real(
            "--cold-seconds", "cold: the duration of the cold and of the warm measurement", 4, 0.1, 3600);
        var coldClients = BenchOptions.Integer(
            "--cold-clients", "cold: the number of clients in both measurements", 64, 1, MaxClients);
        var lightRate = BenchOptions.Integer("--light-rate", "light: writes per second", 20, 1, 1000);
        var lightSeconds = BenchOptions.Real(
            "--light-seconds", "light: the duration of each of the load's two periods", 60, 0.1, 3600);
        var idleSeconds = BenchOptions.Real(
            "--idle-seconds", "light: the duration of the idle measurement after the load", 20, 0.1, 3600);
        var afterOutage = BenchOptions.Real(
            "--after-outage", "outage: seconds of load after the link has returned", 25, 2, 3600);
        var steadyRate = BenchOptions.Integer(
            "--steady-rate", "steady: calls per second, as Poisson arrivals", 1000, 1, 1_000_000);
        var steadySeconds = BenchOptions.Real(
            "--steady-seconds", "steady: the duration of each turn's measurement", 60, 0.1, 86_400);
        var steadyWrites = BenchOptions.Real(
            "--steady-writes", "steady: the fraction of calls that are writes; the others are linearizable reads",
            0.5, 0, 1);
        var paxi = new BuildOption(takesSeveral: true);
        var program = BenchOptions.Text(
            "--program", "FILE", "the etcd executable, which Debian has in the package etcd-server (default: etcd)");
        var data = BenchOptions.Text("--data", "DIR",
            "the parent directory for the members' temporary data (default: the system's temporary directory)");
        var set = BenchOptions.Text("--set", "HOCON", "settings for the Paxi replicas, such as algorithm=wpaxos");
        var json = BenchOptions.Json();
        var command = new Command(
            "versus-etcd", "Compare Paxi with etcd through the same gRPC client: writes, watches, memory and more")
        {
            only, without, connections, valueBytes, warmUp, turns, seconds, keys, clients, watchers, changes, leases, ttl, kept, stored, rest,
            stopClients, largeWrites, restartKeys, coldSeconds, coldClients, lightRate, lightSeconds, idleSeconds,
            afterOutage, steadyRate, steadySeconds, steadyWrites, paxi, program, data, set, json,
        };
        command.SetAction((parsed, cancellation) =>
        {
            var builds = paxi.ReadSeveral(parsed);
            var deployment = Contender.DeploymentOf(parsed.GetValue(set));
            var spec = new VersusSpec
            {
                Systems = Systems(builds.Length, parsed.GetValue(without)),
                Servers = builds.Index()
                    .ToDictionary(static build => Contender.PaxiName(build.Index), static build => build.Item),
                Program = parsed.GetValue(program) ?? "etcd",
                Data = parsed.GetValue(data),
                Settings = parsed.GetValue(set),
                Algorithm = deployment.Settings.Algorithm,
                HasTotalOrder = deployment.Protocol.Promises.OneLog,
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
                StopClients = (int)parsed.GetValue(stopClients),
                LargeWrites = (int)parsed.GetValue(largeWrites),
                RestartKeys = (int)parsed.GetValue(restartKeys),
                ColdSeconds = parsed.GetValue(coldSeconds),
                ColdClients = (int)parsed.GetValue(coldClients),
                LightRate = (int)parsed.GetValue(lightRate),
                LightSeconds = parsed.GetValue(lightSeconds),
                IdleSeconds = parsed.GetValue(idleSeconds),
                AfterOutage = parsed.GetValue(afterOutage),
                SteadyRate = (int)parsed.GetValue(steadyRate),
                SteadySeconds = parsed.GetValue(steadySeconds),
                SteadyWrites = parsed.GetValue(steadyWrites),
            };
            var parts = Chosen(parsed.GetValue(only));
            foreach (var warning in IgnoredBy(parts, parsed))
            {
                parsed.Warn(warning);
            }

            return RunAsync(spec, parts, parsed.JsonOutput(json), Console.Out, cancellation);
        });
        return command;
    }

    /// <summary>Warns of each given option whose help begins with a list of parts, none of which runs.</summary>
    internal static IEnumerable<string> IgnoredBy(string[] parts, ParseResult parsed) =>
        from option in parsed.CommandResult.Command.Options
        where parsed.GetResult(option) is { Implicit: false }
        let users = option.Description!.Split(':')[0].Split(", ")
        where users.All(Parts.Contains) && !users.Intersect(parts).Any()
        select $"{option.Name} has no effect without --only {string.Join(" or ", users)}";

    private static string[] Systems(int builds, string? without) =>
    [
        .. Enumerable.Range(0, without == Contender.Paxi ? 0 : builds).Select(Contender.PaxiName),
        .. without == Contender.Etcd ? Array.Empty<string>() : [Contender.Etcd],
    ];

    private static string[] Chosen(string? text) => text is null ? DefaultParts
        : text.Split(',').Except(Parts).Any()
            ? throw new UsageException($"--only is '{text}'; expected one or more of {string.Join(',', Parts)}")
        : [.. text.Split(',').Distinct()];

    private static int[] Counts(string text) => Array.ConvertAll(text.Split(','), word =>
        int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count is >= 1 and <= MaxClients
            ? count
            : throw new UsageException(
                $"--clients is '{text}'; expected integers from 1 to {MaxClients}, separated by commas"));

    private static async Task<int> RunAsync(VersusSpec spec, string[] parts, TextWriter? json, TextWriter output, CancellationToken cancellation)
    {
        if (!spec.HasTotalOrder && parts.Except(PartsWithoutOrder).FirstOrDefault() is { } unsupported)
        {
            throw new UsageException($"the part {unsupported} does not support {spec.Algorithm}, which has no total "
                + $"order; use --only with any of {string.Join(',', PartsWithoutOrder)}");
        }

        var target = spec.HasTotalOrder ? "the leader" : "etcd's leader and Paxi's first replica";
        var version = spec.Systems.Contains(Contender.Etcd)
            ? await EtcdCluster.VersionAsync(spec.Program, "use --without etcd", cancellation)
            : null;
        var names = spec.Systems.Select(system => system == Contender.Etcd ? $"etcd {version}"
            : $"{system} ({spec.Algorithm}, {spec.Servers[system].Label})");
        output.WriteLine($"{string.Join(" and ", names)}: three members with disks, "
            + $"{EtcdConnection.Library} to {target} on up to {spec.Connections} connections, "
            + $"{Environment.ProcessorCount} cores shared by all processes");
        var report = new Dictionary<string, object?>
        {
            ["host"] = HostInfo.Gather().ToDictionary(),
            ["servers"] = spec.Servers.ToDictionary(static one => one.Key, static one => one.Value.Label),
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
                "writes" => TogetherAsync(spec, WritePart.RunAsync, output, cancellation),
                "watches" => TogetherAsync(spec, WatchPart.RunAsync, output, cancellation),
                "stop" => TogetherAsync(spec, StopPart.RunAsync, output, cancellation),
                "large" => TogetherAsync(spec, LargePart.RunAsync, output, cancellation),
                "restart" => TogetherAsync(spec, RestartPart.RunAsync, output, cancellation),
                "ranges" => TogetherAsync(spec, RangePart.RunAsync, output, cancellation),
                "outage" => OutagePart.RunAsync(spec, output, cancellation),
                "cold" => ColdPart.RunAsync(spec, output, cancellation),
                "light" => LightPart.RunAsync(spec, output, cancellation),
                "steady" => SteadyPart.RunAsync(spec, output, cancellation),
                "leases" => EachAloneAsync(spec, LeasePart.Announce, LeasePart.RunAsync, output, cancellation),
                _ => EachAloneAsync(spec, MemoryPart.Announce, MemoryPart.RunAsync, output, cancellation),
            });
            report[part] = findings.ToArray<object>();
            isSound &= findings.All(static finding => finding.IsSound);
        }

        json?.WriteLine(JsonSerializer.Serialize(report, Json));
        return isSound ? ExitStatus.Good : ExitStatus.Failed;
    }

    private static Task<List<IFinding>> TogetherAsync(
        VersusSpec spec,
        Func<VersusSpec, List<Contender>, TextWriter, CancellationToken, Task<List<IFinding>>> part,
        TextWriter output,
        CancellationToken cancellation) =>
        Contender.WithAsync(spec, spec.Systems, (all, stop) => part(spec, all, output, stop), cancellation);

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
