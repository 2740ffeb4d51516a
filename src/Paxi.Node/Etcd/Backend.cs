using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;

namespace Paxi.Node.Etcd;

/// <summary>Connects the etcd services to this node: sends their commands, and maps outcomes to gRPC errors.</summary>
/// <param name="client">A client that tries this node's replica first.</param>
/// <param name="local">A client that uses only this node's replica.</param>
/// <param name="roster">Returns the current members and their addresses.</param>
internal sealed class Backend(
    PaxiClient client, IPaxiClient local, ReplicaAccess access, Deployment deployment, Func<ClusterInfo> roster,
    ReplicaPosition position, NodeMemory memory)
    : IDisposable
{
    /// <summary>A larger result is processed on the thread pool, so that it does not delay the client actor.</summary>
    private const int MaxInlineEntries = 16;

    /// <summary>How long commands in flight may take to complete at shutdown.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(1);

    private readonly TimeSpan _timeout = deployment.Client([access.Self]).Timeout;
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _stopTimeout = new();
    private long _failedProposals;

    public IPaxiClient Client => client;

    public IPaxiClient Local => local;

    public ReplicaAccess Access => access;

    public NodeMemory Memory => memory;

    public ClusterInfo Roster => roster();

    public required RangeSnapshotSource RangeSnapshots { get; init; }

    /// <summary>Waits for the status of every voter that is not known to be down.</summary>
    public required Func<CancellationToken, Task<ReplicaStatus[]>> AskVoters { get; init; }

    public required ReplicaMetrics Metrics { get; init; }

    /// <summary>The limit for the keys and values of one response.</summary>
    public required long MaxResponseBytes { get; init; }

    public int MaxTransactionOperations { get; } = deployment.Settings.Section.GetInt("etcd-max-txn-ops");

    public HealthProbe Probe { get; } = new(access);

    public BrowserGuard Browsers => BrowserGuard.Of(deployment.Settings);

    public bool HasTotalOrder => deployment.Protocol.Promises.OneLog;

    public bool TransfersLeadership => deployment.Protocol.TransfersLeadership;

    /// <summary>From where a caller may transfer leadership.</summary>
    public required Func<MemberChangeAccess> Changes { get; init; }

    public LeaderProbe Leader { get; } = new(access);

    public long LeaderChanges => position.LeaderChanges;

    /// <summary>Writes that timed out or found no leader. As in etcd, a refusal by the store does not count.</summary>
    public long FailedProposals => Volatile.Read(ref _failedProposals);

    public LargeResponses Large { get; } = new(memory.Heap.Of(LargeResponses.FullBytes));

    public ReturnedRevision Returned { get; } = new(position);

    /// <summary>The cluster's read mode, or a stronger one if it allows stale reads, as etcd clients expect.</summary>
    public ReadMode Linearizable { get; } = deployment.Settings.ReadMode != ReadMode.Any
        ? deployment.Settings.ReadMode
        : deployment.Protocol.Promises.ReadModes.FirstOrDefault(static mode => mode != ReadMode.Any, ReadMode.Any);

    /// <summary>The mode that reads the nearest replica's own state, if the protocol offers it.</summary>
    public ReadMode Serializable { get; } =
        deployment.Protocol.Promises.ReadModes.Contains(ReadMode.Any) ? ReadMode.Any : deployment.Settings.ReadMode;

    /// <summary>Whether a write returns the previous value.</summary>
    public bool KnowsPrevious { get; } = deployment.Protocol.Promises.CompareAndSet;

    /// <summary>Whether each key has its own revisions, which etcd clients would mistake for global ones.</summary>
    public bool HasKeyLogs { get; } = deployment.Protocol.Promises.HasKeyLogs;

    public string Protocol => deployment.Protocol.Name;

    /// <summary>Creates the header of a response, and records its revision as <see cref="Returned"/>.</summary>
    public Header Header(long revision)
    {
        Returned.Raise(HasTotalOrder ? revision : 0);
        return new Header
        {
            ClusterId = roster().Deployment,
            MemberId = access.Self.Packed,
            Revision = revision,
            Term = Math.Max(1, position.Term),
        };
    }

    /// <summary>A header with the latest revision that this node knows.</summary>
    public Header LatestHeader() => Header(HasTotalOrder ? Math.Max(position.Revision, Returned.Value) : 0);

    /// <summary>The header for a call that does not use the store. It needs no quorum.</summary>
    public async ValueTask<Header> CurrentHeaderAsync(ServerCallContext call)
    {
        if (HasTotalOrder && (position.Revision == 0 || position.Term == 0) && Returned.Value == 0)
        {
            // A starting replica answers when it has loaded its term and its store.
            await ReadLocalStatusAsync(call);
        }

        return LatestHeader();
    }

    /// <summary>Asks only this node's replica for its <see cref="StoreStatus"/>.</summary>
    public async Task<Reply> ReadLocalStatusAsync(ServerCallContext call)
    {
        await Returned.WaitForReplicaAsync();
        return await local.SendAsync(
            new GetStoreStatus { Mode = Serializable, Timeout = StatusTimeout }, call.CancellationToken);
    }

    public HeaderResponse HeaderAlone(long revision) => new() { Header = Header(revision) };

    /// <summary>
    /// Sends a command with the call's deadline. It ignores the call's cancellation, to save a token source per call.
    /// </summary>
    /// <param name="call">Null for a command that serves several calls.</param>
    public async Task<Reply> SendAsync(Command command, ServerCallContext? call) =>
        await RetryInBulkAsync(command, await client.SendAsync(ForCall(command, call), _stopTimeout.Token), call);

    /// <summary>
    /// Sends the last command of a call. After a small result, the caller continues inline in the client actor, which
    /// saves a context switch.
    /// </summary>
    public async ValueTask<Reply> SendLastAsync(Command command, ServerCallContext call)
    {
        var reply = await client.SendInlineAsync(ForCall(command, call));
        if (reply.Outcome != Outcome.Done || CountEntries(reply.Store) > MaxInlineEntries)
        {
            await Task.Yield();
            return await RetryInBulkAsync(command, reply, call);
        }

        return reply;
    }

    /// <inheritdoc cref="Errors.Of(Reply, bool)"/>
    /// <exception cref="RpcException">The command did not succeed.</exception>
    public Reply Done(Reply reply, bool isRepeatable)
    {
        if (reply.Outcome != Outcome.Done)
        {
            var error = Errors.Of(reply, isRepeatable);
            if (!isRepeatable && reply.Store is null
                && error.StatusCode is StatusCode.Unknown or StatusCode.Unavailable)
            {
                Interlocked.Increment(ref _failedProposals);
            }

            throw error;
        }

        // The reply may come from a leader that this node's replica has not heard of.
        position.RaiseTerm(reply.Ballot.Counter);
        return reply;
    }

    /// <exception cref="RpcException">The read did not succeed.</exception>
    public async Task<T> ReadAsync<T>(StoreCommand command, ServerCallContext call) where T : StoreResult =>
        (T)Done(await SendAsync(command.Mode is null ? command with { Mode = Linearizable } : command, call), isRepeatable: true)
            .Store!;

    /// <exception cref="RpcException">The write did not succeed.</exception>
    public async Task<T> WriteAsync<T>(StoreCommand command, ServerCallContext call) where T : StoreResult =>
        (T)Done(await SendAsync(command, call), isRepeatable: false).Store!;

    /// <summary>
    /// Runs a long-lived call, which must be safe to retry. Its token is cancelled when the caller disconnects, when
    /// the node stops, and when the caller requires a leader and there is none.
    /// </summary>
    public async Task HoldAsync(ServerCallContext call, Func<CancellationToken, Task> serve)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(call.CancellationToken, _stopping.Token);
        var guard = LeaderProbe.IsRequired(EtcdCall.Of(call)) ? Leader.CancelWhenLostAsync(end) : Task.CompletedTask;
        try
        {
            await serve(end.Token);
        }
        catch (Exception fault) when ((end.IsCancellationRequested || call.CancellationToken.IsCancellationRequested)
            && fault is OperationCanceledException or PaxiException)
        {
            // If the caller has disconnected, the choice of error does not matter.
            throw _stopping.IsCancellationRequested ? Errors.Stopped : Errors.NoLeader;
        }
        catch (PaxiException fault)
        {
            throw Errors.Of(fault.Reply, isRepeatable: true);
        }
        finally
        {
            await end.CancelAsync();
            await guard;
        }
    }

    /// <summary>Ends long-lived calls now and the others soon, each with a status that reflects its outcome.</summary>
    public Task StopAsync()
    {
        _stopTimeout.CancelAfter(StopTimeout);
        return _stopping.CancelAsync();
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _stopTimeout.Dispose();
    }

    private ValueTask<Reply> RetryInBulkAsync(Command command, Reply reply, ServerCallContext? call) =>
        BulkDeletes.Replace(command, reply) is { } bulk
            ? new(client.SendAsync(ForCall(bulk, call), _stopTimeout.Token))
            : new(reply);

    private static int CountEntries(StoreResult? result) => result switch
    {
        ScanResult scan => scan.Entries.Count,
        DeleteResult delete => delete.Previous.Count,
        ConditionalResult parts => parts.Results.Sum(CountEntries),
        _ => 1,
    };

    /// <summary>Limits the command to the call's deadline, and to the leases that the caller may use.</summary>
    private Command ForCall(Command command, ServerCallContext? call) => WithDeadline(
        call is not null && HasTotalOrder && EtcdCall.Of(call).Access?.ScopeOf(command) is { } scope
            ? (StoreCommand)command with { LeaseScope = scope }
            : command,
        call);

    private Command WithDeadline(Command command, ServerCallContext? call) =>
        call is not null && EtcdCall.Of(call).TimeLeft is { } left && left < _timeout
            ? command with { Timeout = left > MinTimeout ? left : MinTimeout }
            : command;
}
