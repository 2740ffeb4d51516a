using System.Collections.Immutable;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Node.Configuration;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Hosting;

/// <summary>
/// Runs the replicas of <c>paxi server</c> or <c>paxi up</c> until cancelled. The methods print their progress and
/// return the exit status.
/// </summary>
internal static class NodeHost
{
    /// <summary>A start that takes longer is reported as slow, but continues.</summary>
    private static readonly TimeSpan SlowStartTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Runs one replica in this process, as <c>paxi server</c> does.</summary>
    /// <param name="joinAddress">A member's address, <c>akka.tcp://paxi@host:port</c>; null for the seed nodes.</param>
    /// <param name="cancellation">Makes the node leave Akka.Cluster and stop within a few seconds.</param>
    /// <exception cref="ConfigurationException">The settings are invalid. Nothing was started or written.</exception>
    /// <exception cref="Paxi.Actors.Journal.JournalException">
    /// The data directory belongs to another replica, is in use, or is damaged.
    /// </exception>
    public static async Task<int> RunServerAsync(
        PaxiSettings settings, ReplicaId id, string? joinAddress, NodeConsole output, CancellationToken cancellation)
    {
        var self = settings.Find(id);
        var join = joinAddress is null ? null : JoinTarget.Of(PaxiSettings.ParseAddress("--join", joinAddress));
        return await RunReplicaAsync(settings, self, join, output, cancellation);
    }

    internal static async Task<int> RunReplicaAsync(
        PaxiSettings settings, ReplicaAddress self, JoinTarget? join, NodeConsole output,
        CancellationToken cancellation)
    {
        var start = new ServerStart(output, cancellation);
        return await RunAsync(await start.FromFileAsync(settings, self, join), [self], output, cancellation);
    }

    /// <inheritdoc cref="ServerStart.FromOptionsAsync"/>
    internal static async Task<int> RunJoiningAsync(
        ReplicaAddress self, ImmutableArray<ReplicaId> with, MachineSettings own, ImmutableArray<Contact> contacts,
        NodeConsole output, CancellationToken cancellation)
    {
        var start = new ServerStart(output, cancellation);
        var deployment = await start.FromOptionsAsync(self, with, own, contacts);
        return await RunAsync(deployment, [self], output, cancellation);
    }

    /// <summary>Runs all configured replicas in this process, each in its own actor system.</summary>
    /// <inheritdoc cref="RunServerAsync"/>
    public static Task<int> RunUpAsync(PaxiSettings settings, NodeConsole output, CancellationToken cancellation) =>
        RunUpAsync(settings, regions: null, output, cancellation);

    internal static async Task<int> RunUpAsync(
        PaxiSettings settings, Regions? regions, NodeConsole output, CancellationToken cancellation)
    {
        var start = new ServerStart(output, cancellation);
        if (await start.ReadSeedsAsync(settings) is not null)
        {
            return await RunReplicaAsync(settings, settings.Replicas[0], join: null, output, cancellation);
        }

        var deployment = StartingDeployment.Of(settings, settings.Replicas, joins: false).In(regions);
        PortCheck.Check(settings, settings.Replicas);
        deployment = deployment.With(deployment.Start with { Terms = StartTerms.OfUp });
        return await RunAsync(deployment, settings.Replicas, output, cancellation, isUp: true);
    }

    internal static async Task<int> RunAsync(
        Deployment deployment, IReadOnlyList<ReplicaAddress> replicas, NodeConsole console,
        CancellationToken cancellation, bool isUp = false)
    {
        // Ctrl-C can cancel a subcommand gracefully only after the subcommand has returned its task.
        await Task.Yield();
        await using var output = new QueuedConsole(console);
        using var telemetry = TelemetryExport.Start();
        var clock = Stopwatch.StartNew();
        var mayLackVote = deployment.Start.MayLackVote;
        RestSecurity.Check(deployment.Settings, replicas);
        deployment.Settings.Tls?.Unusable += output.Warning;
        var stores = NodeStores.Open(deployment, replicas, joins: mayLackVote);
        var announce = new Announcements(deployment, replicas, output);
        announce.Starting(stores[0]);
        var diagnosis = isUp ? new StartDiagnosis(deployment.Settings, output) : null;
        diagnosis?.CheckJournals(stores);
        await using var certificateWatch = CertificateWatch.Start(deployment.Settings.Tls, replicas, output.Warning);
        await using var supervisor = new Supervisor(output);
        cancellation = supervisor.Until(cancellation);
        var heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        CommandRunner.BusyHeapBytes = heapBytes / 3 * 2;
        var budget = new ConnectionBudget(OpenFileLimit.Read(), replicas.Count)
        {
            Heap = new(heapBytes / replicas.Count),
        };
        if (OpenFileLimit.WarningFor(budget) is { } warning)
        {
            output.Warning(warning);
        }

        var nodes = replicas.Select((replica, index) =>
            new ReplicaNode(deployment, replica, stores[index], output, budget)
            {
                ReplicasInProcess = replicas.Count,
            }).ToList();
        var controls = nodes.ConvertAll(static node => node.Access);
        using var reloads = PosixSignalRegistration.Create(PosixSignal.SIGHUP, _ =>
            Task.Run(() => controls.ForEach(static control => control.Reload()), CancellationToken.None));
        using var starting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            await StartAsync(nodes, deployment.Settings, cancellation);
            announce.Replaced(nodes.Select(static node => node.System.Settings.Config));
            supervisor.Watch(nodes, deployment.Protocol.NeedsLeader);
            // A replica without a vote hears no leader.
            var needsLeader = !mayLackVote && deployment.Protocol.NeedsLeader;
            _ = diagnosis?.WatchAsync(nodes, needsLeader, SlowStartTime, starting.Token);
            var readiness = await UnlessRefusedAsync(nodes, WaitForReadinessAsync(nodes, needsLeader, cancellation));
            var hasVote = nodes.Exists(static node => node.HasLastingVote);
            announce.Ready(readiness, needsLeader && hasVote, hasVote, clock.Elapsed);
            if (readiness.IsReady(nodes.Count, needsLeader) && hasVote)
            {
                await starting.CancelAsync();
            }
            else
            {
                _ = WhenReadyAsync(nodes, needsLeader, ReadyAtLast, starting.Token);
            }

            // A request for a vote does not wait for Akka.Cluster.
            var joined = AnnounceMembersAsync();
            await (mayLackVote ? Task.CompletedTask : joined);
            if (!await Readiness.IsOfLostZoneAsync(nodes[0], cancellation))
            {
                nodes.ForEach(node => _ = node.RunVoteAsync(cancellation));
            }

            var status = await UnlessRefusedAsync(nodes, WaitForExitAsync(nodes, output, cancellation));
            return supervisor.HasFailed ? 1 : status;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return supervisor.HasFailed ? 1 : 0;
        }
        finally
        {
            await starting.CancelAsync();
            await supervisor.StopAsync();
            announce.Stopping();
            await Task.WhenAll(nodes.Select(static node => node.StopAsync()));
            foreach (var node in nodes)
            {
                await node.DisposeAsync();
            }

            announce.Stopped();
        }

        void ReadyAtLast()
        {
            starting.Cancel();
            announce.ReadyAtLast(clock.Elapsed);
        }

        async Task AnnounceMembersAsync()
        {
            announce.Joined(await Readiness.WaitForMembersAsync(nodes, SlowStartTime, cancellation), clock.Elapsed);
            _ = Task.Run(HyperionSerializer.CompileAhead, CancellationToken.None);
            _ = StartupMemory.ReturnAsync(cancellation);
            _ = GarbageBound.KeepAsync(cancellation);
        }
    }

    /// <summary>Announces readiness after a slow start, however late, because scripts wait for that line.</summary>
    private static async Task WhenReadyAsync(List<ReplicaNode> nodes, bool needsLeader, Action announce, CancellationToken cancellation)
    {
        Readiness readiness;
        do
        {
            await Task.Delay(PollInterval, cancellation);
            readiness = await Readiness.WaitForLeaderAsync(nodes, needsLeader, TimeSpan.Zero, cancellation);
        }
        while (!readiness.IsReady(nodes.Count, needsLeader) || !nodes.Exists(static node => node.HasLastingVote));

        announce();
    }

    /// <summary>Waits for readiness. A single replica that awaits its peers or the operator has no timeout.</summary>
    private static async Task<Readiness> WaitForReadinessAsync(
        List<ReplicaNode> nodes, bool needsLeader, CancellationToken cancellation)
    {
        var readiness = await Readiness.WaitForLeaderAsync(nodes, needsLeader, SlowStartTime, cancellation);
        if (nodes.Count > 1 || readiness.Waiting is null)
        {
            return readiness;
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation, nodes[0].Ended);
        try
        {
            while (readiness.Waiting is not null)
            {
                // The replica logs why it is waiting.
                readiness = await Readiness.WaitForLeaderAsync(nodes, needsLeader, PollInterval, end.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // The actor system has terminated unexpectedly, which WaitForExitAsync reports.
        }

        return readiness;
    }

    /// <summary>
    /// Starts all nodes concurrently, with extra pool threads. Each start blocks a thread while its actors need others,
    /// and the pool grows slowly: nine nodes would take 10 s instead of 1.5 s. The minimum is restored afterwards,
    /// because more threads than cores make the batches smaller.
    /// </summary>
    private static async Task StartAsync(List<ReplicaNode> nodes, PaxiSettings settings, CancellationToken cancellation)
    {
        ThreadPool.GetMinThreads(out var workers, out var completions);
        ThreadPool.SetMinThreads(Math.Max(workers, 4 + (4 * nodes.Count)), completions);
        try
        {
            await Task.WhenAll(nodes.Select(node => Task.Run(() => node.StartAsync(cancellation), cancellation)));
        }
        catch (Exception fault) when (ExplainFailedStart(fault, settings) is { } explained)
        {
            throw explained;
        }
        finally
        {
            ThreadPool.SetMinThreads(workers, completions);
        }
    }

    /// <summary>The error for an actor system or a web server that did not start; null for an unknown cause.</summary>
    internal static ConfigurationException? ExplainFailedStart(Exception fault, PaxiSettings settings)
    {
        // Somebody took the port after it was checked.
        if (FindSocketFault(fault) is { } socket)
        {
            return new ConfigurationException(
                "cannot listen on a configured port: "
                + $"{socket.Message.ReplaceLineEndings(" ")} ({settings.Source})", fault);
        }

        return FindAkkaConfigurationFault(fault) is not { } wrong ? null : new ConfigurationException(
            $"the akka section is invalid: {wrong.Message.ReplaceLineEndings(" ")} ({settings.AkkaSource})", fault);
    }

    private static Exception? FindSocketFault(Exception fault) => Causes(fault).FirstOrDefault(
        static cause => cause is SocketException or Microsoft.AspNetCore.Connections.AddressInUseException);

    private static Exception? FindAkkaConfigurationFault(Exception fault) => Causes(fault).FirstOrDefault(
        static cause => cause is Akka.Configuration.ConfigurationException or FormatException);

    private static IEnumerable<Exception> Causes(Exception fault)
    {
        for (Exception? at = fault; at is not null; at = at.InnerException)
        {
            yield return at;
        }
    }

    /// <exception cref="ConfigurationException">A replica has found out that it must be stopped.</exception>
    private static async Task<T> UnlessRefusedAsync<T>(List<ReplicaNode> nodes, Task<T> wait)
    {
        var refusal = Task.WhenAny(nodes.Select(static node => node.Refusal)).Unwrap();
        if (await Task.WhenAny(refusal, wait) != refusal)
        {
            return await wait;
        }

        var lacksUsers = nodes.Exists(static node => node.Access.Protection.Excluded.IsCompleted);
        throw new ConfigurationException(await refusal + (lacksUsers ? " (--config FILE)" : ""));
    }

    private static async Task<int> WaitForExitAsync(
        List<ReplicaNode> nodes, NodeConsole output, CancellationToken cancellation)
    {
        var ended = new TaskCompletionSource<ReplicaNode?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var cancelled = cancellation.Register(() => ended.TrySetResult(null));
        foreach (var node in nodes)
        {
            node.Ended.Register(() => ended.TrySetResult(node));
        }

        var votesLost = Task.WhenAll(nodes.Select(static node => node.Vote.Lost));
        if (await Task.WhenAny(ended.Task, votesLost) == votesLost)
        {
            output.Line(
                $"{string.Join(", ", nodes.Select(static node => node.Id))} was removed from the voters "
                + $"({nodes[0].Epoch}); shutting down");
            return 0;
        }

        if (await ended.Task is not { } terminated)
        {
            return 0;
        }

        output.Error($"the actor system of replica {terminated.Id} terminated unexpectedly");
        return 1;
    }
}
