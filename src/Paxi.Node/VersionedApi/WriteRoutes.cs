using System.Globalization;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>Writes keys, optionally under conditions and under a lock.</summary>
internal sealed class WriteRoutes(StoreClient store, IDetachedLocks locks, bool hasTotalOrder)
{
    /// <summary>Enough for the largest command in base64.</summary>
    private const int MaxTransactionBytes = 2 * StoreLimits.PageBytes;

    /// <summary>Any other status would tell the caller that the transaction had no effect.</summary>
    private static readonly Problem ResultsDropped = new(StatusCodes.Status504GatewayTimeout, FailureKind.Overloaded,
        "a branch of the transaction was executed, but the replica has no memory for its results; read the keys again");

    public async Task PutAsync(ApiRequest request)
    {
        var put = new Put(request.Key(), "") { TimeToLive = ApiRequest.TimeToLive(request.Parameter("ttl")) };
        request.Authorize(put);
        if (await request.ReadBodyAsync(request.Limits.ValueBytes, "a value") is { } value
            && await WriteAsync(request, put.Key, put with { Value = value }) is { } result)
        {
            EntityTags.Set(request, result.Revision);
            request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
        }
    }

    public async Task AddAsync(ApiRequest request)
    {
        var text = request.Parameter("amount") ?? "1";
        var add = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var amount)
            ? new Add(request.Key(), amount)
            : throw ApiException.Invalid(TransactionJson.AmountRule);
        var sum = (AddResult)(await ExecuteAsync(request, new([], [add], []))).Results[0];
        await JsonBody.SendAsync(
            request.Context, json => TransactionJson.Write(json, sum), withoutRoom: ResultsDropped.SendAsync);
    }

    public async Task DeleteAsync(ApiRequest request)
    {
        var key = request.Key();
        if (await WriteAsync(request, key, new DeleteRange(KeyRange.Of(key))) is not null)
        {
            request.Context.Response.StatusCode = StatusCodes.Status204NoContent;
        }
    }

    public async Task DeletePrefixAsync(ApiRequest request)
    {
        // An empty prefix is more likely an unset variable in a script than a request to delete everything.
        var range = request.Prefix() is { Length: > 0 } prefix
            ? KeyRange.Prefix(prefix)
            : throw ApiException.Invalid("the prefix to delete must not be empty");
        request.AuthorizeReadAndWrite(range);

        // Only a lock needs a transaction, which limits the bytes that it deletes.
        var deleted = !hasTotalOrder ? await DeleteEachAsync(request, range)
            : request.Handle() is not null ? await DeleteRangeAsync(request, range)
            : (await store.DoAsync<DeleteResult>(new DeleteRange(range), request.Aborted)).Deleted;
        await JsonBody.SendAsync(request.Context, json => json.WriteNumber("deleted", deleted));
    }

    public async Task TransactAsync(ApiRequest request)
    {
        if (await request.ReadBodyAsync(MaxTransactionBytes, "a transaction") is { } body)
        {
            var parsed = TransactionJson.Parse(body, request.CheckKey);
            var transaction = await LockConditions.ResolveAsync(parsed, request, store, hasTotalOrder);
            var reads = transaction.Then.Concat(transaction.Else).OfType<Scan>().Select(static scan => scan.Range);
            await ConnectionMemory.ExpectResultAsync(request.Context, string.Join(' ', reads), transaction);
            var result = await ExecuteAsync(request, transaction);
            await JsonBody.SendAsync(
                request.Context, json => TransactionJson.Write(json, result), withoutRoom: ResultsDropped.SendAsync);
        }
    }

    public async Task RenewAsync(ApiRequest request)
    {
        var key = request.Key();
        var read = new Scan(KeyRange.Of(key)) { KeysOnly = true };
        request.AuthorizeReadAndWrite(read.Range);
        var when = await EntityTags.ConditionsOfAsync(request, key, store);
        var found = await store.DoAsync<ConditionalResult>(
            new Conditional(when, [read], [read]) { HasPriority = true }, request.Aborted);
        if (found.Results is not [ScanResult { Entries: [var entry] }])
        {
            await request.RefuseAsync(StatusCodes.Status404NotFound, "the key does not exist; write it again");
        }
        else if (!found.Succeeded)
        {
            await RefuseUnmetAsync(request);
        }
        else if (entry.Lease == 0)
        {
            await request.RefuseAsync(StatusCodes.Status409Conflict, "the key has no time to live; write it with ttl");
        }
        else
        {
            await (await RenewLeaseAsync(request, entry) is { Ticks: > 0 } time
                ? JsonBody.SendAsync(request.Context, json => json.WriteNumber("ttl", time.TotalSeconds))
                : request.RefuseAsync(StatusCodes.Status404NotFound, "the key's lease has ended; write the key again"));
        }
    }

    private static Task RefuseUnmetAsync(ApiRequest request) => request.RefuseAsync(
        StatusCodes.Status412PreconditionFailed, "the key does not meet the precondition; read it again");

    private async Task<long> DeleteRangeAsync(ApiRequest request, KeyRange range) =>
        ((DeleteResult)(await ExecuteAsync(request, new([], [new DeleteRange(range)], []))).Results[0]).Deleted;

    /// <summary>Without a total order, no command deletes a range, so this scans it and deletes each key.</summary>
    private async Task<long> DeleteEachAsync(ApiRequest request, KeyRange range)
    {
        var guard = request.Handle() is { } handle ? locks.IsHeld(handle) : [];
        if (guard is not [])
        {
            // A lost lock is an error even if the range has no keys. This also authorizes the guard.
            await ExecuteAsync(request, new([], [], []));
        }

        var deletion = await new KeyByKeyDelete(store, range) { Guard = guard }.RunAsync(request.Aborted);
        return deletion.Stop switch
        {
            null => deletion.Deleted,
            _ when !deletion.HasFailed =>
                throw new ApiException(StatusCodes.Status504GatewayTimeout, deletion.PartialError),
            var stop when stop == KeyByKeyDelete.GuardFailed => throw ApiException.LockLost(),
            var stop => throw StoreClientBase.Fault(stop),
        };
    }

    /// <returns>The time to live, or zero if the lease has ended.</returns>
    private async Task<TimeSpan> RenewLeaseAsync(ApiRequest request, StoreEntry entry)
    {
        if (!hasTotalOrder)
        {
            var renewal = KeyLeases.Renewal(entry.Key, entry.Lease) with { HasPriority = true };
            var result = await store.DoAsync<ConditionalResult>(renewal, request.Aborted);
            return result.Succeeded ? KeyLeases.TimeToLiveOf(entry.Lease) : TimeSpan.Zero;
        }

        try
        {
            return await SendAsync(request.LeaseScope);
        }
        catch (StoreRefusedException refused)
            when (refused.Fault == StoreFault.NotBegun && request.LeaseScope is { } own)
        {
            // A scope needs the agreement of every voter, which the write of the key did not. Until they agree, no other
            // limited user can attach a key to the lease, so a separate check is enough.
            return await IsWithinAsync(entry.Lease, own, request.Aborted) ? await SendAsync(null) : TimeSpan.Zero;
        }

        async Task<TimeSpan> SendAsync(RangeSet? scope)
        {
            var renew = new RenewLeases([entry.Lease]) { LeaseScope = scope };
            return (await store.DoAsync<RenewResult>(renew, request.Aborted)).TimesToLive[0];
        }
    }

    /// <summary>Whether the lease exists, and has no key outside the scope.</summary>
    private async Task<bool> IsWithinAsync(long lease, RangeSet scope, CancellationToken cancellation)
    {
        try
        {
            var read = new GetLease(lease) { WantsKeys = true, HasPriority = true };
            var found = await store.DoAsync<LeaseResult>(read, cancellation);
            return found.Keys.All(key => scope.Contains(KeyEncoding.GetBytes(key)));
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoSuchLease)
        {
            return false;
        }
    }

    /// <summary>Returns null after it has answered that a precondition is not met.</summary>
    private async Task<StoreResult?> WriteAsync(ApiRequest request, string key, StoreOperation write)
    {
        var when = await EntityTags.ConditionsOfAsync(request, key, store);
        var result = await ExecuteAsync(request, new Conditional(when, [write], []));
        if (!result.Succeeded)
        {
            await RefuseUnmetAsync(request);
        }

        return result.Results.SingleOrDefault();
    }

    /// <summary>Executes neither branch unless the request's lock is held. Each put returns its revision.</summary>
    private async Task<ConditionalResult> ExecuteAsync(ApiRequest request, Conditional transaction)
    {
        var guard = request.Handle() is { } handle ? locks.IsHeld(handle) : [];
        Condition[] when = [.. guard, .. transaction.When];
        request.Authorize(transaction with { When = when });

        // Only the outermost branch may have a time to live, so the guard cannot enclose the transaction. It joins the
        // conditions instead, and the else branch tests it again to tell a lost lock from an unmet condition.
        var (then, otherwise) = (WithRevisionReads(transaction.Then), WithRevisionReads(transaction.Else));
        var command = new Conditional(when, then, guard is [] ? otherwise : [new Conditional(guard, otherwise, [])]);
        var result = await store.DoAsync<ConditionalResult>(command, request.Aborted);
        var results = result.Succeeded || guard is [] ? result.Results
            : result.Results is [ConditionalResult { Succeeded: true } guarded] ? guarded.Results
            : throw ApiException.LockLost();
        var count = (result.Succeeded ? transaction.Then : transaction.Else).Count;
        var reads = new Queue<ScanResult>(results.Skip(count).Cast<ScanResult>());
        return result with { Results = [.. results.Take(count).Select(WithRevision)] };

        StoreResult WithRevision(StoreResult one) => one is PutResult
            ? one with { Revision = hasTotalOrder ? result.Revision : reads.Dequeue().Entries[0].ModRevision }
            : one;
    }

    /// <summary>Without a total order, only a read shows a put's revision before the upgrade is finished.</summary>
    private IReadOnlyList<StoreOperation> WithRevisionReads(IReadOnlyList<StoreOperation> branch) => hasTotalOrder
        ? branch
        : [.. branch, .. branch.OfType<Put>().Select(static put => new Scan(KeyRange.Of(put.Key)) { KeysOnly = true })];
}
