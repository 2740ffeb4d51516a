using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;

namespace Paxi.Node.Budgets;

/// <summary>
/// The memory reservations of the current request of an HTTP/1.1 connection. A request reserves its body, its expected
/// result and its response in that order, so requests cannot deadlock.
/// </summary>
internal sealed class ConnectionMemory(HttpConnections port, Action abort)
{
    /// <summary>Bodies and batches up to this size are bounded by the number of connections instead.</summary>
    public const int UncountedBytes = 16 << 10;

    /// <summary>The estimate for a result with several values, until the same request has been answered once.</summary>
    public const int UnknownPageBytes = 512 << 10;

    /// <summary>
    /// Many equal requests could each copy a large value before the first response shows its size. Beyond this many,
    /// each therefore reserves at least <c>UnknownBurstBytes</c>.
    /// </summary>
    private const int BurstRequests = 16;
    private const int UnknownBurstBytes = 128 << 10;

    /// <summary>A connection is idle after this time, which allows for a first request or last response.</summary>
    private const int IdleMilliseconds = 1000;

    /// <summary>The same after a refusal, when the caller only has to receive a short response.</summary>
    private const int RefusedMilliseconds = 20;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    private MemoryBudget.Reservation? _body;
    private MemoryBudget.Reservation? _result;
    private (int Hash, int Bytes)? _expected;
    private bool _isWaiting;
    private string? _waitingUser;
    private long _idleFrom = Environment.TickCount64 + IdleMilliseconds;

    public NodeMemory Node => port.Memory;

    public HeaderMeter? Headers { get; set; }

    /// <summary>The user of the current request, or null if access control is off.</summary>
    public string? User { get; set; }

    /// <summary>Null for a request that has no connection.</summary>
    public static ConnectionMemory? Of(HttpContext context) => context.Features.Get<ConnectionMemory>();

    /// <summary>Waits for as much memory as the last response to the same request needed. Call it once.</summary>
    /// <param name="target">Identifies what the request reads.</param>
    /// <param name="command">Selects the budget. It may be null for a local read.</param>
    /// <param name="unknownBytes">The estimate if no such response is known.</param>
    /// <exception cref="OverloadedException">There is no room.</exception>
    public static ValueTask ExpectResultAsync(
        HttpContext context, string target, Command? command, int unknownBytes = 0)
    {
        if (Of(context) is not { } memory)
        {
            return default;
        }

        var hash = HashCode.Combine(target, unknownBytes, context.Request.Method);
        var isBurst = memory.Node.Sizes.AddRunning(hash, 1) > BurstRequests;
        var bytes = memory.Node.Sizes.Find(hash) ?? Math.Max(unknownBytes, isBurst ? UnknownBurstBytes : 0);
        memory._expected = (hash, bytes);
        return bytes <= UncountedBytes ? default : memory.ReserveResultAsync(command, bytes, context.RequestAborted);
    }

    /// <summary>Thread-safe.</summary>
    public void Abort() => abort();

    /// <summary>Whether closing the connection would interrupt no command. Thread-safe.</summary>
    /// <param name="now">The value of <see cref="Environment.TickCount64"/>.</param>
    public bool IsIdle(long now) => now >= Volatile.Read(ref _idleFrom);

    public void BeginRequest(HttpRequest request)
    {
        Volatile.Write(ref _idleFrom, long.MaxValue);
        Headers?.BeginRequest(request.ContentLength ?? 0);
    }

    public void EndRequest(bool isRefused)
    {
        ReleaseCommand();
        Headers?.EndRequest();
        if (_expected is var (hash, _))
        {
            Node.Sizes.AddRunning(hash, -1);
        }

        if (_isWaiting)
        {
            port.EndWait(_waitingUser);
        }

        (_isWaiting, _expected, User) = (false, null, null);
        BecomeIdleIn(isRefused ? RefusedMilliseconds : IdleMilliseconds);
    }

    /// <summary>Counts the request among the waiting ones until it ends.</summary>
    /// <exception cref="OverloadedException">The remaining connections are kept for other requests.</exception>
    public void BeginWait(WaitKind kind)
    {
        if (!TryBeginWait(kind))
        {
            throw new OverloadedException("watches and waiting requests");
        }
    }

    /// <summary>
    /// Small bodies have no budget, so a connection whose body is late counts as idle and may be closed.
    /// </summary>
    public void BeginBody() => BecomeIdleIn(IdleMilliseconds);

    /// <summary>Waits until a large body may be read. TCP holds its sender back meanwhile.</summary>
    /// <exception cref="OverloadedException">There is no room.</exception>
    public async ValueTask ReserveBodyAsync(long bytes, CancellationToken aborted)
    {
        Volatile.Write(ref _idleFrom, long.MaxValue);
        _body ??= (await ReserveAsync(Node.Requests, bytes, heldBytes: 0, aborted))?.BeginTransfer(abort)
            ?? throw new OverloadedException("large requests");
    }

    public void EndBody()
    {
        Volatile.Write(ref _idleFrom, long.MaxValue);
        _body?.EndTransfer();
    }

    /// <exception cref="OverloadedException">There is no room.</exception>
    public async ValueTask ReserveResultAsync(Command? command, long bytes, CancellationToken aborted) =>
        _result ??= await ReserveAsync(Node.ResultsOf(command), bytes, heldBytes: 0, aborted)
            ?? throw new OverloadedException("large reads");

    /// <summary>Small responses that were expected to be small are not recorded, so they displace nothing.</summary>
    public void RecordResult(int bytes)
    {
        if (_expected is var (hash, expected) && Math.Max(bytes, expected) > UncountedBytes)
        {
            Node.Sizes.Record(hash, bytes);
        }
    }

    /// <summary>The request keeps its other reservations while it waits, which slows the following ones down.</summary>
    /// <returns>Null if there is no room.</returns>
    public async ValueTask<IDisposable?> ReserveResponseAsync(int bytes, CancellationToken aborted)
    {
        var response = await ReserveAsync(Node.Responses, bytes, bytes, aborted);
        ReleaseCommand();
        return response?.BeginTransfer(abort);
    }

    /// <summary>Waits for the user's share of a budget. Returns null if there is no room in time.</summary>
    public async ValueTask<MemoryBudget.Reservation?> ReserveAsync(
        MemoryBudget budget, long bytes, long heldBytes, CancellationToken cancellation)
    {
        // A caller can hold its connection with a slow transfer, so every reservation counts as a waiting request. The
        // caller cannot delay a result, so a result may take free memory even when no further request may wait.
        var (share, mayWait) = (budget.ShareOf(User), TryBeginWait(WaitKind.Memory));
        var isResult = budget == Node.Results || budget == Node.CutOffResults;
        var reservation = mayWait || isResult ? share.TryReserve(bytes) : null;
        if (reservation is not null || !mayWait)
        {
            return reservation;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(WaitTimeout);
        try
        {
            return await share.ReserveAsync(bytes, heldBytes, timeout.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    private bool TryBeginWait(WaitKind kind)
    {
        if (!_isWaiting)
        {
            (_isWaiting, _waitingUser) = (port.TryBeginWait(kind, User), User);
        }

        return _isWaiting;
    }

    private void BecomeIdleIn(int milliseconds) =>
        Volatile.Write(ref _idleFrom, Environment.TickCount64 + milliseconds);

    private void ReleaseCommand()
    {
        _body?.Dispose();
        _result?.Dispose();
        (_body, _result) = (null, null);
    }
}
