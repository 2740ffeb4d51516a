using System.CommandLine;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Results;
using Paxi.Bench.Runs;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>chaos</c>: runs <c>local</c> with faults, and measures the throughput drop and recovery time.</summary>
internal static class ChaosCommand
{
    /// <summary>The default fault times, as fractions of the run. Each leaves time to recover.</summary>
    private const double KillAt = 0.3;
    private const double RestartAt = 0.6;

    private const string FirstReplica = "1.1";

    public static Command Create()
    {
        var (local, output) = (new LocalOptions(isDurable: true), new OutputOptions());
        var faults = BenchOptions.Text("--faults", "SCRIPT", "the faults to inject, separated by semicolons, "
            + $"with times counted from the end of the warm-up. Syntax: {FaultScript.Forms} (default: "
            + $"kill the leader, the owner of the hottest key or else 1.1 at {KillAt:P0} of the run, "
            + $"and restart it at {RestartAt:P0})");
        var script = BenchOptions.Text("--script", "F", "read the faults from a file, one per line");
        var command = new Command("chaos", "Inject faults into a local cluster under load, "
            + "and measure the drop in throughput and the recovery time") { faults, script };
        local.AddTo(command);
        output.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var spec = local.Read(parsed).Checked();
            var steps = Read(parsed.GetValue(faults), parsed.GetValue(script), spec);
            var folder = output.CreateFolder(parsed);
            IgnoredOptions.Warn(parsed, [(spec.Load, spec.Access)]);
            var run = new LocalRun(spec, CommandWords.Of(parsed))
            {
                Configuration = "paxi.admin = on",
                Faults = (cluster, load) => new FaultRun(steps, cluster, load, HotKey(spec)),
            };
            var result = await RunProgress.ShowAsync(1, spec.Load.Length, progress => run.RunAsync(folder, progress, cancellation));
            foreach (var mark in result.Faults)
            {
                Console.Out.WriteLine(Describe(mark));
            }

            return Reporting.Finish(result.Report, result.Title, output.Json(parsed), folder);
        });
        return command;
    }

    /// <summary>Describes a fault and its effect in one line.</summary>
    internal static string Describe(FaultMark mark) =>
        $"{mark.From,6:0.0} s  {mark.Text,-24} " +
        (mark.Lowest is { } lowest ? $"throughput fell to {lowest:P0}, no responses for {mark.Silence:0.0} s, " : "") +
        (mark.Recovery is { } recovery ? $"recovered to 90 % after {recovery:0.0} s"
            : "did not recover to 90 % before the next fault or the end of the run");

    private static string HotKey(LocalSpec spec) => spec.Load.Create(spec.ClientZones).Key(0);

    private static IReadOnlyList<FaultStep> Read(string? text, string? path, LocalSpec spec)
    {
        if (text is not null && path is not null)
        {
            throw new UsageException("--faults and --script cannot be used together");
        }

        if (path is not null)
        {
            try
            {
                text = TextFile.Read(path);
            }
            catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or TextException)
            {
                throw new UsageException($"--script {path} cannot be read: {fault.Message}");
            }
        }

        ReplicaId[] members =
        [
            .. Enumerable.Range(1, spec.Zones).SelectMany(zone => Enumerable.Range(1, spec.Nodes).Select(node => new ReplicaId((ushort)zone, (ushort)node))),
        ];
        if (spec.Load.Seconds == 0)
        {
            throw new UsageException("faults are scheduled by time, but the workload has T = 0; add --seconds");
        }

        var steps = Parse(text ?? DefaultFor(spec), path, members, spec);
        return spec.IsDurable || steps.All(static step => step.Kind != FaultKind.Restart)
            ? steps
            : throw new UsageException(
                "restart needs --journal disk, because a killed replica with an in-memory journal has lost its votes");
    }

    private static IReadOnlyList<FaultStep> Parse(string text, string? path, ReplicaId[] members, LocalSpec spec)
    {
        try
        {
            var steps = FaultScript.Parse(text, members, TimeSpan.FromSeconds(spec.Load.Seconds));
            foreach (var step in steps)
            {
                if (WhyAbsent(step.Target.Role, spec.Algorithm) is { } reason)
                {
                    throw new UsageException($"--faults: '{step}': {spec.Algorithm} {reason}");
                }
            }

            return steps;
        }
        catch (UsageException fault) when (path is not null)
        {
            throw new UsageException(fault.Message.Replace("--faults", $"--script {path}", StringComparison.Ordinal));
        }
    }

    private static string DefaultFor(LocalSpec spec) => string.Create(CultureInfo.InvariantCulture,
        $"{spec.Load.Seconds * KillAt:0.###}s kill {DefaultTarget(spec.Algorithm)}; {spec.Load.Seconds * RestartAt:0.###}s restart");

    internal static string DefaultTarget(string algorithm) => KnownProtocols.Find(algorithm) switch
    {
        { NeedsLeader: true } => FaultTarget.Leader,
        { Promises.Owners: true } => FaultTarget.Owner,

        // These have no owners that move, but report the replica that coordinates a key.
        { Name: "chain" or "dynamo" or "hpaxos" or "paxos_groups" } => FaultTarget.Owner,
        _ => FirstReplica,
    };

    /// <summary>Why the protocol has no replica in this role, and what to use instead; null if it may.</summary>
    private static string? WhyAbsent(string? role, string algorithm) => (role, DefaultTarget(algorithm)) switch
    {
        (FaultTarget.Leader, FaultTarget.Owner) =>
            $"has no single leader; use '{FaultTarget.Owner}' to select the owner of the hottest key",
        (FaultTarget.Leader, FirstReplica) => $"has no single leader; name a replica, such as {FirstReplica}",

        // A protocol from a file may report owners without declaring them.
        (FaultTarget.Owner, FirstReplica) when KnownProtocols.FileOf(algorithm) is null =>
            $"has no owners; name a replica, such as {FirstReplica}",
        _ => null,
    };
}
