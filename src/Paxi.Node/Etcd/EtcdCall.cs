using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>
/// One call of etcd's API, over gRPC or the JSON gateway. Kestrel reuses the HTTP context, so the call does not touch
/// it after it was disposed, although its method may still run.
/// </summary>
internal sealed class EtcdCall : ServerCallContext, IDisposable
{
    private const string TimeoutHeader = "grpc-timeout";

    /// <summary>This is close to the longest delay that .NET timers support.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(40);

    private readonly Lock _lock = new();
    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly TimeSpan? _timeout;
    private HttpContext? _http;
    private CancellationTokenSource? _cancellation;
    private CancellationTokenRegistration _aborted;
    private List<IDisposable>? _held;

    public EtcdCall(HttpContext http, EtcdMethod target)
    {
        (_http, Target) = (http, target);
        var headers = http.Request.Headers;
        RequiresLeader = headers["hasleader"] == "true" || headers["grpc-metadata-hasleader"] == "true";
        _timeout = TimeoutOf(headers[TimeoutHeader]);

        // Otherwise the gRPC library would end a late write as DeadlineExceeded, which etcd's Go client retries.
        headers.Remove(TimeoutHeader);
    }

    public EtcdMethod Target { get; }

    public bool RequiresLeader { get; }

    /// <summary>Null without access control, or if the caller has no permissions.</summary>
    public Caller? Caller { get; init; }

    /// <summary>Null without access control, or if the caller has no permissions.</summary>
    public CommandAccess? Access => Caller is null ? null : new CommandAccess(Caller);

    /// <summary>Null without access control.</summary>
    public ConnectionGuard.Peer? Connection { get; init; }

    /// <summary>Set for a method that takes a stream.</summary>
    public IAsyncStreamReader<IMessage>? RequestStream { get; set; }

    /// <summary>Set for a method that returns a stream.</summary>
    public IServerStreamWriter<IMessage>? ResponseStream { get; set; }

    /// <summary>Set for a large request.</summary>
    public MemoryBudget.Reservation? RequestMemory { get; set; }

    public bool HoldsResources => _held is not null;

    /// <summary>Whether the caller has gone, or the call was aborted or has ended.</summary>
    public bool IsAborted
    {
        get
        {
            lock (_lock)
            {
                return _http?.RequestAborted.IsCancellationRequested ?? true;
            }
        }
    }

    /// <summary>The time until the call's deadline, by the monotonic clock; null if it has none.</summary>
    public TimeSpan? TimeLeft => _timeout - Stopwatch.GetElapsedTime(_began);

    /// <summary>Whether the deadline has passed, or its timer has fired slightly early.</summary>
    public bool IsLate =>
        TimeLeft <= TimeSpan.Zero || (_cancellation is { IsCancellationRequested: true } && !IsAborted);

    protected override string MethodCore => Target.Path;

    protected override DateTime DeadlineCore => throw new NotSupportedException();

    /// <summary>Created on first use, because most calls never need it.</summary>
    protected override CancellationToken CancellationTokenCore
    {
        get
        {
            lock (_lock)
            {
                return _http is null ? new CancellationToken(true) : (_cancellation ??= NewCancellation(_http)).Token;
            }
        }
    }

    protected override string HostCore => throw new NotSupportedException();

    protected override string PeerCore => throw new NotSupportedException();

    protected override Metadata RequestHeadersCore => throw new NotSupportedException();

    protected override Metadata ResponseTrailersCore => throw new NotSupportedException();

    protected override AuthContext AuthContextCore => throw new NotSupportedException();

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    /// <summary>The call behind the context that a service receives.</summary>
    public static EtcdCall Of(ServerCallContext context) => (EtcdCall)context;

    /// <summary>Disposes the resource when the method has returned and its response has been sent.</summary>
    public void Hold(IDisposable resource)
    {
        lock (_lock)
        {
            if (_http is not null)
            {
                (_held ??= []).Add(resource);
                return;
            }
        }

        resource.Dispose();
    }

    /// <summary>Resets the HTTP/2 stream, or closes the HTTP/1.1 connection.</summary>
    public void Abort()
    {
        lock (_lock)
        {
            _http?.Abort();
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _http = null;
        }

        // Cancelling frees the timer. The source is not disposed, because its token may still be in use.
        _aborted.Unregister();
        _ = _cancellation?.CancelAsync();
        RequestMemory?.Dispose();
        _held?.ForEach(static resource => resource.Dispose());
    }

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException();

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    /// <param name="timeout">In gRPC's form, such as <c>250m</c>.</param>
    /// <returns>Null if it is absent, malformed, or too long for a timer.</returns>
    private static TimeSpan? TimeoutOf(string? timeout)
    {
        if (timeout is not [_, .., var unit]
            || !uint.TryParse(timeout.AsSpan(..^1), NumberStyles.None, null, out var count))
        {
            return null;
        }

        var seconds = count * unit switch
        {
            'H' => 3600,
            'M' => 60,
            'S' => 1,
            'm' => 1e-3,
            'u' => 1e-6,
            'n' => 1e-9,
            _ => double.NaN,
        };
        return seconds <= MaxTimeout.TotalSeconds ? TimeSpan.FromSeconds(seconds) : null;
    }

    private CancellationTokenSource NewCancellation(HttpContext http)
    {
        var source = new CancellationTokenSource();
        _aborted = http.RequestAborted.UnsafeRegister(
            static state => ((CancellationTokenSource)state!).Cancel(), source);
        if (TimeLeft is { } left)
        {
            source.CancelAfter(TimeSpan.FromTicks(Math.Max(0, left.Ticks)));
        }

        return source;
    }
}
