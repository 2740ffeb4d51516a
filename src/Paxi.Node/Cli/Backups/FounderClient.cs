using System.Diagnostics;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>Sends the requests of a restore to the first initial voter that accepts them.</summary>
internal sealed class FounderClient(IClusterAccess cluster, CancellationToken cancellation)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    private AdminConnection? _connection;

    /// <summary>Finds out whether the replicas wait for their bootstrap.</summary>
    /// <param name="timeout">How long to wait for replicas that are starting.</param>
    /// <returns>Their settings if they may; null if one knows a cluster, or if none answers.</returns>
    public async Task<PaxiSettings?> FindWaitingAsync(TimeSpan timeout)
    {
        var own = cluster.Settings;
        if (cluster.Channel is not { } channel)
        {
            return null;
        }

        // If this gave up before the replicas answer, the caller would wait for a cluster that nobody creates.
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < timeout; await Task.Delay(s_pause, cancellation))
        {
            if (await Listeners.FindNobodyAsync(own, cluster.Nearest ?? own.Ids[0], cancellation) is not null)
            {
                continue;
            }

            ClusterInfo? waiting = null;
            await foreach (var answer in Task.WhenEach(own.Replicas.Select(replica =>
                (channel.FindLoopback(replica.Id) ?? channel).DescribeAsync(replica, timeout: null, cancellation))))
            {
                try
                {
                    waiting = await answer;
                }
                catch (AdminException silence) when (silence.Outcome != AdminOutcome.Denied)
                {
                    continue;
                }
                catch (AdminException)
                {
                    return null;
                }

                if (waiting.Epoch is not null)
                {
                    return null;
                }
            }

            if (waiting is not null)
            {
                return waiting.ForClient($"replica {waiting.From}", MachineSettings.Of(own));
            }
        }

        return null;
    }

    /// <exception cref="DeniedException">Every replica denies this caller.</exception>
    public async Task<BootstrapAnswer> RequestAsync(BootstrapRequest request)
    {
        if (_connection is not null && await TryAsync(failures: []) is { } repeated)
        {
            return repeated;
        }

        List<AdminException> failures = [];
        foreach (var replica in cluster.Settings.Replicas.OrderBy(replica => replica.Id != cluster.Nearest))
        {
            if (await TryAsync(failures, replica) is { } answer)
            {
                return answer;
            }
        }

        return failures.TrueForAll(IsDenial)
            ? throw new DeniedException(failures[0].Message)
            : new(BootstrapState.Waiting, string.Join("; ", failures.Select(static fault => fault.Message).Distinct()));

        async Task<BootstrapAnswer?> TryAsync(List<AdminException> failures, ReplicaAddress? replica = null)
        {
            try
            {
                _connection = replica is null ? _connection! : await ConnectAsync(replica);
                return await AskAsync(AdminOperation.Bootstrap, request);
            }
            catch (AdminException fault)
            {
                _connection = null;
                failures.Add(fault);
                return fault.Outcome == AdminOutcome.Unknown ? new(BootstrapState.Unanswered, fault.Message) : null;
            }
        }
    }

    /// <summary>Sends a part to the replica that has asked for it. A part alone never creates a cluster.</summary>
    /// <exception cref="DeniedException">The replica denies this caller.</exception>
    public async Task<BootstrapAnswer> UploadAsync(UploadPart part)
    {
        try
        {
            return await AskAsync(AdminOperation.UploadPart, part);
        }
        catch (AdminException fault)
        {
            _connection = null;
            return IsDenial(fault)
                ? throw new DeniedException(fault.Message)
                : new(BootstrapState.Waiting, fault.Message);
        }
    }

    /// <summary>Asks every replica which file the cluster was created from, because only the founders know.</summary>
    /// <param name="timeout">How long to wait for a replica that is changing its epoch.</param>
    /// <returns>The <see cref="InitialState.Source"/>; null if no replica reports one.</returns>
    public async Task<string?> FindSourceAsync(TimeSpan timeout)
    {
        await foreach (var answer in Task.WhenEach(cluster.Settings.Replicas.Select(ReadAsync)))
        {
            if (await answer is { } source)
            {
                return source;
            }
        }

        return null;

        async Task<string?> ReadAsync(ReplicaAddress replica)
        {
            try
            {
                // To a replica of the previous release that has no cluster, the request would be a bootstrap.
                var channel = cluster.Channel!.FindLoopback(replica.Id) ?? cluster.Channel;
                if ((await channel.DescribeAsync(replica, timeout: null, cancellation)).Epoch is null)
                {
                    return null;
                }

                var connection = await ConnectAsync(replica);
                var request = new BootstrapRequest { Restores = true };
                for (var clock = Stopwatch.StartNew(); ; await Task.Delay(s_pause, cancellation))
                {
                    var answer = await connection.AskAsync<BootstrapAnswer>(
                        AdminOperation.Bootstrap, request, AdminChannel.DefaultTimeout, cancellation);
                    if (answer.State != BootstrapState.Pending || clock.Elapsed >= timeout)
                    {
                        return answer.Source;
                    }
                }
            }
            catch (AdminException)
            {
                return null;
            }
        }
    }

    /// <summary>The placement at the replica that has answered last; null if it reports none.</summary>
    public async Task<Placement?> ReadPlacementAsync()
    {
        try
        {
            var admin = new RemoteAdmin(_connection!, AdminChannel.DefaultTimeout, cancellation);
            return (await admin.ReadFloorsAsync()).Placement?.ToPlacement();
        }
        catch (AdminException)
        {
            return null;
        }
    }

    private static bool IsDenial(AdminException fault) =>
        fault.Outcome is AdminOutcome.Denied or AdminOutcome.Forbidden;

    private Task<AdminConnection> ConnectAsync(ReplicaAddress replica) =>
        (cluster.Channel!.FindLoopback(replica.Id) ?? cluster.Channel).ConnectAsync(replica, null, cancellation);

    private Task<BootstrapAnswer> AskAsync(AdminOperation operation, object arguments) =>
        _connection!.AskAsync<BootstrapAnswer>(operation, arguments, AdminChannel.DefaultTimeout, cancellation);
}
