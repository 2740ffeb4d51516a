using System.Collections.Frozen;
using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Node.Budgets;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;
using Paxi.Node.UnversionedApi;
using static Paxi.Node.Etcd.EtcdMethod;

namespace Paxi.Node.Etcd;

/// <summary>
/// Runs etcd calls for both gRPC and the JSON gateway: finds the method, checks permissions, reserves memory, and
/// determines the status.
/// </summary>
internal sealed partial class Dispatcher
{
    /// <summary>The bytes of a request that the server accepts before the call reads them.</summary>
    public const int StreamWindowBytes = 256 << 10;

    private const string Range = "/etcdserverpb.KV/Range";
    private const string MemberList = "/etcdserverpb.Cluster/MemberList";
    private const string MoveLeader = "/etcdserverpb.Maintenance/MoveLeader";

    private readonly FrozenDictionary<string, (EtcdMethod Method, MethodAccess Access)> _methods;
    private readonly NodeMemory _memory;
    private readonly RequestTimes.Series _reads, _writes;
    private readonly LeaderProbe _leader;
    private readonly CallGuard _guard;
    private readonly Func<MemberChangeAccess> _changes;
    private readonly ILogger _log;
    private readonly CancellationToken _givingUp;

    /// <param name="givingUp">Cancelled when the server no longer waits for running calls.</param>
    public Dispatcher(Backend backend, CallGuard guard, RequestTimes times, ILogger log, CancellationToken givingUp)
    {
        (_leader, _guard, _log, _givingUp) = (backend.Leader, guard, log, givingUp);
        (_changes, _memory) = (backend.Changes, backend.Memory);
        (_reads, _writes) = (times.SeriesOf("etcd", "read"), times.SeriesOf("etcd", "write"));
        var locks = new LockService(backend);
        var elections = new ElectionService(backend, locks);
        Methods =
        [
            .. Of(KV.Descriptor, LargeRequestBytes, to => KV.BindService(to, new KvService(backend))),
            .. Of(Watch.Descriptor, SmallRequestBytes, to => Watch.BindService(to, new WatchService(backend, guard))),
            .. Of(Lease.Descriptor, SmallRequestBytes, to => Lease.BindService(to, new LeaseService(backend))),
            .. Of(Messages.Locks.Lock.Descriptor, SmallRequestBytes, to => Messages.Locks.Lock.BindService(to, locks)),
            .. Of(Election.Descriptor, LargeRequestBytes, to => Election.BindService(to, elections)),
            .. Of(Cluster.Descriptor, PublicRequestBytes, to => Cluster.BindService(to, new ClusterService(backend))),
            .. Of(Maintenance.Descriptor, SmallRequestBytes,
                to => Maintenance.BindService(to, new MaintenanceService(backend))),
            .. Of(Auth.Descriptor, PublicRequestBytes, to => Auth.BindService(to, new AuthService(backend, guard))),
            .. Of(Health.Descriptor, PublicRequestBytes, to => Health.BindService(to, new HealthService(backend))),
        ];
        _methods = Methods.ToFrozenDictionary(
            static method => method.Path,
            static method => (method, MethodAccess.Of(method.Descriptor)),
            StringComparer.Ordinal);
    }

    public IReadOnlyList<EtcdMethod> Methods { get; }

    /// <summary>Runs before the request is read.</summary>
    /// <param name="path">The gRPC path of the method.</param>
    /// <exception cref="RpcException">The method is not served, or the caller may not call it.</exception>
    public EtcdCall Admit(HttpContext http, string path)
    {
        var isServed = _methods.TryGetValue(path, out var found);
        var needed = !isServed ? MethodAccess.AnyUser
            : path == MemberList && _guard.OpensMemberList ? MethodAccess.Open
            : found.Access;
        var takesStream = isServed && found.Method.Descriptor.IsClientStreaming;
        var caller = _guard.IsOn ? _guard.Check(http, needed, takesStream) : null;
        var refusal = _guard.WhyForbidden(http, needed)
            ?? (path == MoveLeader ? LeaderTransfer.WhyForbidden(http, _changes()) : null);
        if (refusal is not null)
        {
            throw Errors.Of(StatusCode.PermissionDenied, $"paxi: {refusal}");
        }

        return !isServed ? throw Unserved.Error(path) : new EtcdCall(http, found.Method)
        {
            Caller = caller,
            Connection = _guard.IsOn ? http.Features.Get<ConnectionGuard.Peer>() : null,
        };
    }

    /// <summary>Waits until a large request may be read. Flow control holds its sender back meanwhile.</summary>
    /// <param name="sentBytes">The size of the request as it is sent.</param>
    /// <param name="bytes">The most that it can have in memory.</param>
    /// <exception cref="RpcException">Too many requests are waiting, or the call has ended.</exception>
    public async ValueTask ReserveAsync(EtcdCall call, long sentBytes, long bytes)
    {
        try
        {
            if (bytes > SmallRequestBytes && call.Target.MaxRequestBytes > SmallRequestBytes)
            {
                var heldBytes = Math.Min(sentBytes, StreamWindowBytes);
                call.RequestMemory = await ReserveAsync(_memory.Requests, call, bytes, heldBytes)
                    ?? throw Errors.TooManyRequests;
            }
        }
        catch (OperationCanceledException fault)
        {
            throw ErrorOf(call, fault);
        }
    }

    /// <param name="request">Null if the method takes a stream.</param>
    /// <returns>Null if the method returns a stream.</returns>
    /// <exception cref="RpcException">The call has failed.</exception>
    public async Task<IMessage?> ServeAsync(EtcdCall call, IMessage? request)
    {
        var (method, began) = (call.Target, Stopwatch.GetTimestamp());
        call.RequestMemory?.EndTransfer();
        if (method.Descriptor.Service != KV.Descriptor)
        {
            // A campaign can wait indefinitely, so it must not hold this budget. ElectionService has one for it.
            call.RequestMemory?.Dispose();
        }

        try
        {
            _guard.Authorize(call, request);
            await CheckLeaderAsync(call);
            var serving = method.Serve(request, call);
            await (method.ResponseOf is null ? serving : serving.WaitAsync(_givingUp));
            call.RequestMemory?.Dispose();
            var response = method.ResponseOf?.Invoke(serving);

            // A response that was assembled from pages holds its share of another budget.
            if (!call.HoldsResources && response?.CalculateSize() is int bytes and > SmallRequestBytes)
            {
                call.Hold(await ReserveResponseAsync(call, bytes));
            }

            RecordDuration(call, StatusCode.OK, began);
            return response;
        }
        catch (Exception fault)
        {
            var error = ErrorOf(call, fault);
            RecordDuration(call, error.StatusCode, began);
            throw error;
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "a call to {Method} failed")]
    private static partial void LogFault(ILogger log, string method, Exception fault);

    private static async ValueTask<MemoryBudget.Reservation?> ReserveAsync(
        MemoryBudget budget, EtcdCall call, long bytes, long heldBytes)
    {
        var share = budget.ShareOf(call.Caller?.Name);
        var reservation = share.TryReserve(bytes) ?? await share.ReserveAsync(bytes, heldBytes, call.CancellationToken);
        return reservation?.BeginTransfer(call.Abort);
    }

    private async ValueTask CheckLeaderAsync(EtcdCall call)
    {
        // "No leader" ends a client's watch permanently, so watches get LeaderProbe's grace period instead.
        if (LeaderProbe.IsRequired(call) && call.Method != "/etcdserverpb.Watch/Watch" && !await _leader.IsKnownAsync())
        {
            throw Errors.NoLeader;
        }
    }

    /// <summary>A write has taken effect by now, so it must not end with a status that invites a retry.</summary>
    private async ValueTask<IDisposable> ReserveResponseAsync(EtcdCall call, int bytes)
    {
        try
        {
            return await ReserveAsync(_memory.Responses, call, bytes, bytes)
                ?? throw (call.Method == Range ? Errors.TooManyRequests : Errors.Undecided);
        }
        catch (OperationCanceledException) when (call.Method != Range)
        {
            throw Errors.Undecided;
        }
    }

    private RpcException ErrorOf(EtcdCall call, Exception fault)
    {
        switch (fault)
        {
            // This must not become DeadlineExceeded, which a client retries if its own deadline has not passed.
            case RpcException { StatusCode: StatusCode.Unknown } unknown:
                return unknown;
            case var _ when call.IsLate:
                return Errors.Of(StatusCode.DeadlineExceeded, "context deadline exceeded");
            case RpcException known:
                return known;
            case OperationCanceledException when _givingUp.IsCancellationRequested:
                return call.Method == Range || call.Target.ResponseOf is null ? Errors.Stopped : Errors.Undecided;
            case InvalidDataException when call.Target.Type == MethodType.DuplexStreaming:
                return Errors.Of(StatusCode.Internal, "paxi: a request has invalid framing or compression");

            // Kestrel may fail a read or write before it reports that the caller has gone.
            case IOException or OperationCanceledException:
            case InvalidOperationException when call.IsAborted:
                return Errors.Undecided;
            default:
                LogFault(_log, call.Method, fault);
                return Errors.Of(StatusCode.Unknown, "paxi: the call failed; see the node's log for the cause");
        }
    }

    /// <summary>Times only reads and writes of keys, because other calls may wait indefinitely.</summary>
    private void RecordDuration(EtcdCall call, StatusCode code, long began)
    {
        var series = call.Method switch
        {
            Range => _reads,
            "/etcdserverpb.KV/Put" or "/etcdserverpb.KV/DeleteRange" or "/etcdserverpb.KV/Txn" => _writes,
            _ => null,
        };
        series?.Add(code switch
        {
            StatusCode.OK => Outcome.Done,
            StatusCode.Cancelled or StatusCode.Unknown or StatusCode.DeadlineExceeded or StatusCode.Unavailable =>
                Outcome.Unknown,
            _ => Outcome.Failed,
        }, began);
    }
}
