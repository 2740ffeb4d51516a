using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Loads;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>
/// <c>embedded</c>: runs the clients in the leader's process. It measures Paxi with an in-memory journal, or DotNext's
/// Raft with its log on a RAM disk.
/// </summary>
internal static class EmbeddedCommand
{
    private const string NodeName = "embedded-node";
    private const string Raft = "dotnext";
    private const string LeadsLine = "leads";
    private const string LoadLine = "load";
    private const string RamDisk = "/dev/shm";
    private const int Members = 3;

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ProgressPause = TimeSpan.FromMilliseconds(200);

    public static Command Create()
    {
        var load = new LoadOptions();
        var system = SystemOption();
        var set = BenchOptions.Text(
            "--set", "HOCON", "settings for the replicas and the client, for example 'paxi.batch.pipeline = 16'");
        var data = BenchOptions.Text("--data", "DIR", $"the directory for DotNext's log (default: {RamDisk})");
        var turns = BenchOptions.Integer(
            "--turns", "run both systems alternately this many times, and compare them; 0 runs one system", 0, 0, 100);
        var output = new OutputOptions();
        var command = new Command("embedded",
            "Benchmark three processes of Paxi or DotNext's Raft, with the clients inside the leader's process")
        {
            system, turns, set, data,
        };
        load.AddTo(command);
        output.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var plan = load.Plan(parsed);
            var count = (int)parsed.GetValue(turns);
            if (count > 0 && parsed.GetValue(system) is not null)
            {
                throw new UsageException("--turns runs both systems; leave out --system");
            }

            if (load.Workload(parsed).Settings.W < 1 && (count > 0 || parsed.GetValue(system) == Raft))
            {
                throw new UsageException(
                    $"{(count > 0 ? "--turns includes DotNext, which" : $"--system {Raft}")} supports only writes; "
                    + "use --W 1");
            }

            IgnoredOptions.Warn(parsed, [(load.Read(parsed), new AccessSpec())]);

            async Task<int> RunOnceAsync(string[] words, Func<RunFolder> folder, TextWriter? json)
            {
                var place = parsed.GetValue(data) ?? (Directory.Exists(RamDisk) ? RamDisk : null);
                using var directory = new TemporaryDirectory(place);
                var config = ClusterFile.Write(directory.Path, 1, Members, servesRest: false, parsed.GetValue(set));
                var settings = ClusterFile.Load(config, SettingsOverrides.None);
                return await RunAsync(config, settings, directory.Path, words, plan, folder(), json, cancellation);
            }

            string[] arguments = [.. parsed.Tokens.Skip(1).Select(static token => token.Value)];
            if (count == 0)
            {
                return await RunOnceAsync(arguments, () => output.CreateFolder(parsed), output.Json(parsed));
            }

            string[] common = [.. arguments.Where(static word => word != "--json"), "--json"];
            return await EmbeddedTurns.RunAsync(
                ["paxi", Raft], count, output.CreateFolder(parsed), output.Json(parsed),
                (name, folder, report) => RunOnceAsync([.. common, "--system", name], () => folder, report));
        });
        return command;
    }

    /// <summary>Creates the hidden command that runs one member process.</summary>
    public static Command CreateNode()
    {
        var load = new LoadOptions();
        var system = SystemOption();
        var config = BenchOptions.Text("--config", "F", "the configuration file with the members' addresses");
        var id = BenchOptions.Text("--id", "Z.N", "the ID of this member");
        var set = BenchOptions.Text("--set", "HOCON", "ignored; the settings are in the configuration file");
        var data = BenchOptions.Text("--data", "DIR", "the directory for the log");
        var output = new OutputOptions();
        var command = new Command(
            NodeName, "Run one process of the 'embedded' benchmark") { system, config, id, set, data };
        command.Hidden = true;
        load.AddTo(command);
        output.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var settings = PaxiSettings.Load(parsed.GetValue(config), SettingsOverrides.None);
            var self = ReplicaId.Parse(parsed.GetValue(id)!);
            var isRaft = parsed.GetValue(system) == Raft;
            await using IEmbeddedNode node = isRaft
                ? await RaftNode.StartAsync(settings, self, Path.Combine(parsed.GetValue(data)!, self.ToString()))
                : new PaxiNode(settings, self);
            return await ServeAsync(node, parsed, load, parsed.GetValue(config)!, isRaft ? Raft : settings.Algorithm, output, cancellation);
        });
        return command;
    }

    private static Option<string?> SystemOption() =>
        BenchOptions.Choice("--system", "the system to benchmark (default: paxi)", "paxi", Raft);

    private static async Task<int> RunAsync(
        string config, PaxiSettings settings, string directory, string[] arguments, LoadPlan plan, RunFolder folder, TextWriter? json,
        CancellationToken cancellation)
    {
        var leader = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var nodes = new List<ChildProcess>();
        var lines = new List<string>();
        try
        {
            for (var index = 0; index < settings.Ids.Length; index++)
            {
                var own = index;
                var id = settings.Ids[own].ToString();
                nodes.Add(ChildProcess.StartDotnet(id, "paxi-bench.dll", [NodeName, "--config", config, "--id", id, .. WithoutParentOptions(arguments), "--data", directory, "--out", folder.Path], line =>
                {
                    if (line == LeadsLine)
                    {
                        leader.TrySetResult(own);
                    }
                    else
                    {
                        lines.Add(line);
                    }
                }));
            }

            var first = await Task.WhenAny([leader.Task, Task.Delay(LeaderTimeout, cancellation), .. nodes.Select(static node => node.Exited)]);
            cancellation.ThrowIfCancellationRequested();
            if (first != leader.Task)
            {
                throw new BenchException(
                    $"no leader was elected: {string.Join("\n  ", nodes.SelectMany(static node => node.LastLines))}");
            }

            var loaded = nodes[await leader.Task];
            ChildProcess[] others = [.. nodes.Where(node => node != loaded)];
            await loaded.WriteLineAsync($"{LoadLine} {string.Join(' ', others.Select(static node => $"{node.Name}={node.Id}"))}");
            await WaitAsync(loaded, others, plan, folder, cancellation);
            lines.ForEach(line => (json is not null && line.StartsWith('{') ? json : Console.Out).WriteLine(line));
            foreach (var line in loaded.ExitCode == ExitStatus.Good ? [] : loaded.LastLines.Except(lines))
            {
                Console.Error.WriteLine(line);
            }

            return loaded.ExitCode;
        }
        finally
        {
            foreach (var node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }

    /// <summary>Waits for the process that runs the load. It saves its results even if it is stopped early.</summary>
    private static async Task WaitAsync(ChildProcess loaded, ChildProcess[] others, LoadPlan plan, RunFolder folder, CancellationToken cancellation)
    {
        var started = Stopwatch.GetTimestamp();
        try
        {
            await RunProgress.ShowAsync(1, plan.WarmUp + plan.Time, progress => ProcessMonitor.RunWhileAliveAsync(ProcessMonitor.FirstExitAsync("replica", others), async stop =>
            {
                progress.Begin("embedded");
                while (!loaded.HasExited)
                {
                    progress.Tick(new LoadTick(LoadLoop.LoadPhase, Stopwatch.GetElapsedTime(started), plan.WarmUp + plan.Time, 0));
                    await Task.WhenAny(loaded.Exited, Task.Delay(ProgressPause, stop));
                    stop.ThrowIfCancellationRequested();
                }

                return true;
            }, cancellation));
            await loaded.Exited;
        }
        catch (BenchException death)
        {
            await loaded.StopAsync(StopTimeout);
            folder.WriteText(RunFolder.InvalidName, death.Message + "\n");
            throw new BenchException($"{death.Message}\n  the partial results are in {folder.Path}", death);
        }
        catch (OperationCanceledException end)
        {
            await loaded.StopAsync(StopTimeout);
            throw new InterruptedException($"interrupted; the partial results are in {folder.Path}", end);
        }
    }

    /// <summary>
    /// Tells the parent process when this node becomes the leader, and runs the load on request. The request lists the
    /// names and process IDs of the other members.
    /// </summary>
    private static async Task<int> ServeAsync(
        IEmbeddedNode node, ParseResult parsed, LoadOptions load, string config, string name, OutputOptions output, CancellationToken cancellation)
    {
        _ = ReportLeadershipAsync(node);
        while (await Console.In.ReadLineAsync(cancellation) is { } line)
        {
            var words = line.Split(' ');
            if (words[0] != LoadLine)
            {
                continue;
            }

            (string Name, int Id)[] others =
            [
                .. words[1..].Select(static word => word.Split('=')).Select(static pair => (pair[0], int.Parse(pair[1], CultureInfo.InvariantCulture))),
            ];
            await using var driver = node.CreateDriver();
            var plan = load.Plan(parsed);
            var target = new LoadTarget { Algorithm = name, Replicas = Members, Driver = driver, Processes = () => others };
            var record = new RunRecord(
                $"{name}: {ValueText.Counted(plan.Clients, "client")} inside the leader's process, "
                + $"{Members} processes",
                CommandWords.Of(parsed),
                await File.ReadAllTextAsync(config, cancellation), output.CreateFolder(parsed));
            // The parent process monitors the other members.
            return await Reporting.MeasureAsync(
                target, load.Workload(parsed), plan, record, new TaskCompletionSource<BenchException>().Task, output.Json(parsed), cancellation);
        }

        return ExitStatus.Good;
    }

    private static async Task ReportLeadershipAsync(IEmbeddedNode node)
    {
        await node.Leads;
        await Console.Out.WriteLineAsync(LeadsLine);
        await Console.Out.FlushAsync();
    }

    /// <summary>Removes the options that the parent handles or sets for each child process.</summary>
    private static List<string> WithoutParentOptions(string[] arguments)
    {
        var kept = new List<string>();
        for (var index = 0; index < arguments.Length; index++)
        {
            if (arguments[index] is "--data" or "--set" or "--out" or "--turns")
            {
                index++;
            }
            else
            {
                kept.Add(arguments[index]);
            }
        }

        return kept;
    }
}
