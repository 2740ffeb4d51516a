using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Bench.Echo;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Bench.Workloads;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>echo</c>: measures plain Akka.Remote round trips between two processes, as a baseline.</summary>
internal static class EchoCommand
{
    private const string ServerName = "echo-server";

    /// <summary>Uses Akka's dispatcher and transport, so that the baseline does not change with Paxi's.</summary>
    private const string BareRemoting =
        "akka.remote { default-remote-dispatcher.type = Dispatcher, dot-netty.tcp.transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\" }";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    public static Command Create()
    {
        var load = new LoadOptions();
        var output = new OutputOptions();
        var set = BenchOptions.Text("--set", "HOCON",
            "settings for the client and the server, for example 'akka.remote.dot-netty.tcp.tcp-nodelay = off'");
        var command = new Command(
            "echo", "Measure plain Akka.Remote requests and replies between two processes, as a baseline") { set };
        load.AddPlanTo(command);
        output.AddTo(command);
        command.SetAction((parsed, cancellation) => RunAsync(parsed, load, parsed.GetValue(set), output, cancellation));
        return command;
    }

    /// <summary>Creates the hidden command that runs the server process.</summary>
    public static Command CreateServer()
    {
        var config = BenchOptions.Text(
            "--config", "F", "the configuration file; the server listens on its first replica's address");
        var command = new Command(ServerName, "Run the server of the 'echo' benchmark") { config };
        command.Hidden = true;
        command.SetAction((parsed, _) => EchoServer.RunAsync(
            PaxiSettings.Load(parsed.GetValue(config), SettingsOverrides.None), Console.In, Console.Out));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, LoadOptions load, string? set, OutputOptions output, CancellationToken cancellation)
    {
        var plan = load.Plan(parsed);
        using var directory = new TemporaryDirectory(null);

        // The server is no replica, and has no cluster ID.
        var hocon = $"{BareRemoting}\npaxi.client.cluster-id = any\n{set}";
        var config = ClusterFile.Write(directory.Path, 1, 1, servesRest: false, hocon);
        var settings = ClusterFile.Load(config, SettingsOverrides.None);
        var folder = output.CreateFolder(parsed);
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = ChildProcess.StartDotnet("echo", "paxi-bench.dll", [ServerName, "--config", config], line =>
        {
            if (line == EchoServer.Ready)
            {
                ready.TrySetResult();
            }
        });
        var first = await Task.WhenAny(ready.Task, server.Exited, Task.Delay(StartTimeout, cancellation));
        cancellation.ThrowIfCancellationRequested();
        if (first != ready.Task)
        {
            throw new BenchException($"the echo server did not start: {string.Join("\n  ", server.LastLines)}");
        }

        await using var driver = new EchoDriver(settings, plan.Clients);
        var target = new LoadTarget { Algorithm = "echo", Replicas = 1, Driver = driver, Processes = () => [(server.Name, server.Id)] };
        var record = new RunRecord(
            $"echo: one message each way between two processes, {ValueText.Counted(plan.Clients, "client")}",
            CommandWords.Of(parsed), await File.ReadAllTextAsync(config, cancellation), folder);
        return await Reporting.MeasureAsync(
            target, new Workload(new WorkloadSettings(), seed: 1), plan, record, ProcessMonitor.FirstExitAsync("process", [server]), output.Json(parsed), cancellation);
    }
}
