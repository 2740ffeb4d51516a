using System.CommandLine;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>etcd</c>: the same load on etcd, for comparison.</summary>
internal static class EtcdCommand
{
    public static Command Create()
    {
        var load = new LoadOptions();
        var program = BenchOptions.Text(
            "--program", "FILE", "the etcd executable, which Debian has in the package etcd-server (default: etcd)");
        var members = BenchOptions.Integer("--members", "the number of etcd members", 3, 1, 9);
        var connections = BenchOptions.Integer(
            "--connections", "the number of connections that the clients share", 8, 1, 1024);
        var data = BenchOptions.Text("--data", "DIR",
            "the parent directory for the members' temporary data (default: the system's temporary directory)");
        var output = new OutputOptions();
        var command = new Command(
            "etcd", "Start a local etcd cluster, benchmark its leader over gRPC, and stop the cluster")
        {
            program, members, connections, data,
        };
        load.AddTo(command);
        output.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var plan = load.Plan(parsed);
            var workload = load.Workload(parsed);
            var folder = output.CreateFolder(parsed);
            IgnoredOptions.Warn(parsed, [(load.Read(parsed), new AccessSpec())]);
            using var directory = new TemporaryDirectory(parsed.GetValue(data));
            await using var cluster = EtcdCluster.Start(parsed.GetValue(program) ?? "etcd", (int)parsed.GetValue(members), directory.Path);
            var shared = (int)Math.Min(parsed.GetValue(connections), plan.Clients);
            await using var driver = await EtcdDriver.ConnectAsync(cluster, shared, cancellation);
            var target = new LoadTarget
            {
                Algorithm = "etcd",
                Replicas = cluster.Clients.Count,
                Driver = driver,
                ReadMode = "linearizable",
                Processes = () => cluster.Processes,
            };
            var record = new RunRecord(
                $"etcd: {cluster.Clients.Count} members as processes, gRPC to the leader, "
                + ValueText.Counted(plan.Clients, "client"),
                CommandWords.Of(parsed), "", folder);
            return await Reporting.MeasureAsync(target, workload, plan, record, cluster.Death, output.Json(parsed), cancellation);
        });
        return command;
    }
}
