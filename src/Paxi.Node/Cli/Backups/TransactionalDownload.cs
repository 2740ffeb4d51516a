using System.Collections.Concurrent;
using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Backups;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// Downloads the keys of a wpaxos cluster without splitting a transaction. <see cref="TransactionalBackup"/> decides
/// which requests to send, and this class sends them over Akka.Remote, which every replica serves.
/// </summary>
/// <param name="client">Connected already. Only the replicas of its cluster take part.</param>
/// <param name="first">The replica that should send the values; null for the nearest.</param>
/// <param name="timeout">Limits the wait for a quorum, and extends that for a connection and an answer.</param>
/// <param name="requiresInstant">Whether to fail if only whole transactions are possible.</param>
internal sealed class TransactionalDownload(
    IClusterAccess cluster, IPaxiClient client, ReplicaId? first, TimeSpan? timeout, bool requiresInstant) : IDisposable
{
    /// <summary>A silent replica delays the start of an attempt by this time.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_abandonTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ReplicaId, AdminConnection> _connections = [];
    private readonly TransactionalBackup _backup = new(
        [.. cluster.Settings.IdsFrom(first ?? cluster.Nearest ?? cluster.Settings.Ids[0])], Random.Shared)
    {
        Timeout = AtLeast(AdminChannel.DefaultTimeout, timeout),
        RequiresInstant = requiresInstant,
    };

    /// <inheritdoc cref="TransactionalBackup.WhyNoInstant"/>
    public string? WhyNoInstant => _backup.WhyNoInstant;

    /// <summary>Fetches all keys. Returns null on success, and otherwise why that was not possible.</summary>
    public async Task<string?> FetchAsync(CancellationToken cancellation)
    {
        if (cluster.Channel is not { } channel)
        {
            return "the command cannot reach the replicas at their own addresses";
        }

        BackupCall[] lastCalls = [];
        try
        {
            var sinceQuorum = Stopwatch.StartNew();
            foreach (var round in _backup.Rounds())
            {
                // These steps begin only after a quorum has answered. The timeout starts again, because a copy takes as
                // long as its data needs.
                if (round.Calls.Any(static call => call.Request.Step is BackupStep.Cut or BackupStep.List
                    or BackupStep.Read))
                {
                    sinceQuorum.Restart();
                }
                else if (round.Delay > TimeSpan.Zero && sinceQuorum.Elapsed > timeout)
                {
                    return _backup.Failure?.Reason ?? "writes remained undecided until --timeout had passed";
                }

                var left = timeout - sinceQuorum.Elapsed;
                await Task.Delay(left > TimeSpan.Zero && left < round.Delay ? left.Value : round.Delay, cancellation);
                lastCalls = round.Calls;
                await Task.WhenAll(round.Calls.Select(call => CallAsync(channel, call, cancellation)));
            }

            return _backup.Failure?.Reason;
        }
        catch (WireFormatException)
        {
            return "a replica's answer cannot be read; use a newer paxi";
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return $"the values cannot be stored in {Path.GetTempPath()}: {Files.Reason(problem)}; set TMPDIR";
        }
        finally
        {
            await AbandonAsync(channel, lastCalls.Where(static call => call.Request.Step != BackupStep.End));
        }
    }

    /// <summary>Writes the keys after a successful <see cref="FetchAsync"/>.</summary>
    /// <returns>The highest revision of the keys.</returns>
    public async Task<long> WriteAsync(ExportWriter file, KeyRange range, CancellationToken cancellation)
    {
        var highest = 0L;
        foreach (var image in _backup.Keys().Where(image => range.Contains(image.Key.Span)))
        {
            highest = Math.Max(highest, image.Revision);
            await file.AddAsync(image.Key.ToString(), image.Value, SavedLease.OfSingleKey(image.Lease), cancellation);
        }

        return highest;
    }

    public void Dispose() => _backup.Dispose();

    /// <summary>Ends the recordings of an interrupted attempt, because a replica serves only a few at once.</summary>
    private async Task AbandonAsync(AdminChannel channel, IEnumerable<BackupCall> calls)
    {
        using var limit = new CancellationTokenSource(s_abandonTimeout);
        try
        {
            await Task.WhenAll(calls.Select(call => CallAsync(
                channel, new BackupCall(call.Replica, new BackupRequest(call.Request.Id, BackupStep.End)),
                limit.Token)));
        }
        catch (Exception problem) when (problem is OperationCanceledException or WireFormatException)
        {
            // The remaining recordings expire.
        }
    }

    private static TimeSpan AtLeast(TimeSpan minimum, TimeSpan? time) => time > minimum ? time.Value : minimum;

    private async Task CallAsync(AdminChannel channel, BackupCall call, CancellationToken cancellation)
    {
        try
        {
            // Only a connection that has answered is used again, because a restarted replica needs a new one.
            var connection = _connections.TryRemove(call.Replica, out var open)
                ? open
                : await ConnectAsync(channel, call.Replica, cancellation);
            call.Answer = await connection.AskAsync<BackupAnswer>(
                AdminOperation.Backup, call.Request, _backup.Timeout, cancellation);
            _connections[call.Replica] = connection;
        }
        catch (AdminException problem)
        {
            call.Failure = problem.Outcome == AdminOutcome.Unsupported
                ? new BackupFailure("recording transactions needs wpaxos", IsFinal: true)
                : new BackupFailure(problem.Message, IsFinal: problem.Outcome == AdminOutcome.Denied);
        }
    }

    private async Task<AdminConnection> ConnectAsync(AdminChannel channel, ReplicaId id, CancellationToken cancellation)
    {
        var limit = timeout > _backup.Timeout ? _backup.Timeout : AtLeast(s_connectTimeout, timeout);
        var connection = await channel.ConnectAsync(cluster.Settings.Find(id), limit, cancellation);
        var found = DeploymentIdentity.Show(connection.Info.Deployment);
        return found == ((client as PaxiClient)?.ClusterId ?? found)
            ? connection
            : throw new AdminException(AdminOutcome.Unreachable, $"cluster ID mismatch: it has {found}");
    }
}
