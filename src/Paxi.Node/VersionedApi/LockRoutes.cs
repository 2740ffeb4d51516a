using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>Acquires a lock as the .NET client does, and then leaves its renewal to the caller.</summary>
internal sealed class LockRoutes(
    StoreClient store, IDetachedLocks detached, bool hasTotalOrder, CancellationToken stopping)
{
    /// <summary>Without a total order, a full store would refuse the renewal of a larger record.</summary>
    private const int MaxValueBytes = LockWrites.SmallRecordBytes - LockRecord.MaxHeaderBytes;

    private const int MaxWaitSeconds = 3600;

    /// <summary>Two callers with the same ID would both hold the lock, so a short one is refused.</summary>
    private const int MinIdLength = 16;

    /// <summary>The longest key of a lock adds a slash and a lease ID to its name.</summary>
    private const int KeySuffixBytes = 17;

    /// <summary>Limits an attempt. In an outage, the client would otherwise try for the whole time to live.</summary>
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(30);

    /// <returns>Null if another caller holds the lock.</returns>
    private delegate Task<LockHandle?> Attempt(bool waits, CancellationToken cancellation);

    public async Task GetAsync(ApiRequest request)
    {
        var name = NameOf(request);
        var scan = new Scan(KeysOf(name));
        request.Authorize(scan);
        await request.ExpectResultAsync(scan);
        await (await ClientLocks.LeaderAsync(store, name, request.Aborted) is { } holder
            ? JsonBody.SendAsync(request.Context, json =>
            {
                json.WriteNumber("fence", holder.CreateRevision);
                EntryJson.WriteValue(json, holder.Value.Span);
            })
            : request.RefuseAsync(StatusCodes.Status404NotFound, "nobody holds the lock"));
    }

    public async Task AcquireAsync(ApiRequest request)
    {
        var (name, options) = (NameOf(request), new LockOptions());
        request.AuthorizeReadAndWrite(KeysOf(name));
        if (!Durations.TryParse(request.Parameter("wait") ?? "0", 0, MaxWaitSeconds, out var wait))
        {
            throw ApiException.Invalid($"wait must be 0 to {MaxWaitSeconds} seconds, or a duration such as 30s or 5m");
        }

        if (wait > 0)
        {
            ConnectionMemory.Of(request.Context)?.BeginWait(WaitKind.Lock);
        }

        if (await request.ReadBodyAsync(MaxValueBytes, "the value of a lock") is not { } value)
        {
            return;
        }

        options = options with
        {
            TimeToLive = ApiRequest.TimeToLive(request.Parameter("ttl")) ?? options.TimeToLive,
            LeaseScope = hasTotalOrder ? request.LeaseScope : null,
            Value = Utf8.IsValid(value)
                ? Encoding.UTF8.GetString(value)
                : throw ApiException.Invalid("the value of a lock must be UTF-8"),
        };

        Attempt attempt = IdOf(request, name, options) is { } id
            ? (waits, ended) => detached.AcquireAsync(name, id, options, waits, ended)
            : (waits, ended) => AcquireOnceAsync(request, name, options, waits, ended);
        if (await TakeAsync(attempt, TimeSpan.FromSeconds(wait), request.Aborted) is { } handle)
        {
            request.Context.Response.StatusCode = StatusCodes.Status201Created;
            await AnswerAsync(request, handle);
        }
        else
        {
            await request.RefuseAsync(StatusCodes.Status409Conflict, "another caller holds the lock or waits for it");
        }
    }

    public async Task RenewAsync(ApiRequest request)
    {
        var handle = AuthorizedHandle(request);
        if (await request.ReadBodyAsync(MaxValueBytes, "the value of a lock") is not { } value)
        {
            return;
        }

        if (!ApiRequest.IsBlank(value)
            && await ClientLocks.LeaderAsync(store, handle.Name, request.Aborted) is { } holder
            && holder.CreateRevision == handle.Fence && !holder.Value.Span.SequenceEqual(value))
        {
            throw ApiException.Invalid("a renewal cannot change the value of a lock; renew it without a body, and "
                + $"write the new value to a key with the header {HandleText.Header}");
        }

        var timeToLive = await detached.RenewAsync(handle, request.LeaseScope, request.Aborted);
        await AnswerAsync(request, timeToLive > TimeSpan.Zero
            ? handle with { TimeToLive = timeToLive }
            : throw ApiException.LockLost());
    }

    public async Task ReleaseAsync(ApiRequest request)
    {
        await detached.ReleaseAsync(AuthorizedHandle(request), request.LeaseScope);
        request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static KeyRange KeysOf(string name) => KeyRange.Prefix(name + '/');

    private static string NameOf(ApiRequest request)
    {
        var (name, limit) = (request.Key(), request.Limits.KeyBytes - KeySuffixBytes);
        return KeyEncoding.GetByteCount(name) <= limit
            ? name
            : throw ApiException.Invalid($"the name of a lock has at most {limit} bytes");
    }

    /// <summary>
    /// The number under which the store knows a repeatable acquisition. Readers of the lock can see it, but cannot
    /// derive the caller's ID from it. Another user, value or time to live gives another number.
    /// </summary>
    private static long? IdOf(ApiRequest request, string name, LockOptions options)
    {
        if (request.Parameter("id") is not { } id)
        {
            return null;
        }

        if (id.Length < MinIdLength)
        {
            throw ApiException.Invalid($"id must be random and have at least {MinIdLength} characters; use a UUID");
        }

        string[] parts = [request.UserName, name, id, options.Value, $"{options.TimeToLive.Ticks}"];
        var hash = SHA256.HashData([.. parts.SelectMany(static part => SHA256.HashData(KeyEncoding.GetBytes(part)))]);
        return LockWrites.AcquisitionId(BinaryPrimitives.ReadInt64BigEndian(hash));
    }

    private static LockHandle AuthorizedHandle(ApiRequest request)
    {
        var name = NameOf(request);
        request.AuthorizeReadAndWrite(KeysOf(name));
        return request.Handle() is { } handle && handle.Name == name
            ? handle
            : throw ApiException.Invalid($"the header {HandleText.Header} must have the handle of this lock");
    }

    private static Task AnswerAsync(ApiRequest request, LockHandle held) => JsonBody.SendAsync(request.Context, json =>
    {
        json.WriteString("handle", HandleText.Format(held));
        json.WriteNumber("fence", held.Fence);
        json.WriteNumber("ttl", held.TimeToLive.TotalSeconds);
        json.WriteNumber("valid_for", TimeSpan.FromTicks(LeaseState.Validity(held.TimeToLive)).TotalSeconds);
    });

    /// <summary>Nobody can continue an acquisition without an ID, so it is undone if its caller has left.</summary>
    private async Task<LockHandle?> AcquireOnceAsync(
        ApiRequest request, string name, LockOptions options, bool waits, CancellationToken cancellation)
    {
        var held = waits
            ? await ClientLocks.AcquireAsync(store, name, options, cancellation)
            : await ClientLocks.TryAcquireAsync(store, name, options, cancellation);
        if (held is not null && request.Aborted.IsCancellationRequested)
        {
            await held.DisposeAsync();
            throw new OperationCanceledException(request.Aborted);
        }

        return ((IClientLock?)held)?.Detach();
    }

    private async Task<LockHandle?> TakeAsync(Attempt attempt, TimeSpan wait, CancellationToken aborted)
    {
        try
        {
            // A wait times out both for a held lock and in an outage. A last attempt without waiting tells them apart.
            return (wait > TimeSpan.Zero ? await WaitAsync(attempt, wait, aborted) : null)
                ?? await TryAsync(attempt, aborted);
        }
        catch (PaxiFailedException fault)
            when (Problem.Of(fault.Reply, isRead: false).Status == StatusCodes.Status503ServiceUnavailable)
        {
            // An acquisition has several commands. The last one has failed, but an earlier one may have taken the lock.
            throw new PaxiUnknownOutcomeException(fault.Reply with { Outcome = Outcome.Unknown });
        }
    }

    private async Task<LockHandle?> WaitAsync(Attempt attempt, TimeSpan wait, CancellationToken aborted)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        ended.CancelAfter(wait);
        try
        {
            return await attempt(waits: true, ended.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task<LockHandle?> TryAsync(Attempt attempt, CancellationToken aborted)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        ended.CancelAfter(AttemptTimeout);
        try
        {
            return await attempt(waits: false, ended.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            throw new ApiException(StatusCodes.Status504GatewayTimeout, stopping.IsCancellationRequested
                ? ApiException.Stopping
                : "the cluster did not answer; try again");
        }
    }
}
