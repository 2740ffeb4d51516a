using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Sends the commands that start single-key leases, with a <see cref="FirstPutGuard"/> for each. The first attempt
/// expects new keys. After a refusal, it sends the command again with their revisions. Thread-safe.
/// </summary>
internal sealed class LeaseStart(StoreClientBase store, Func<Command, CancellationToken, Task<Reply>> send)
{
    /// <summary>A later attempt fails only after a sweep or another write of a leased key.</summary>
    private const int MaxAttempts = 100;

    /// <summary>The floor of new keys that a refusal has last reported.</summary>
    private long _floor;

    /// <param name="operation">A put or a transaction.</param>
    /// <param name="isFirstPut">Whether the put's lease has not started, and is still held now.</param>
    public async Task<Reply> SendAsync(
        StoreOperation operation, Func<Put, bool> isFirstPut, CancellationToken cancellation)
    {
        Dictionary<string, long> revisions = [];
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // The guards are safe only if their numbers are read before the leases are checked.
            var floor = Volatile.Read(ref _floor);
            Dictionary<string, long> expected = [];
            var guarded = ReplacePuts(operation, Guard);
            var reply = await send(guarded, cancellation).ConfigureAwait(false);
            if (reply.Outcome == Outcome.Done)
            {
                return reply with { Store = WithoutGuards(guarded, reply.Store!) };
            }

            if (expected.Count == 0 || reply.Outcome != Outcome.Failed
                || reply.Store is not StoreRefusal { Fault: StoreFault.NoSuchLease } refusal)
            {
                return reply;
            }

            var reported = FirstPutGuard.ReportedBy(refusal);
            if (reported is not null)
            {
                Volatile.Write(ref _floor, reported.Value.Floor);
            }

            try
            {
                // A refusal has at most the revision of one key, and does not say of which.
                revisions = reported is not null && expected.Count == 1
                    ? new() { [expected.Keys.Single()] = reported.Value.Revision }
                    : await ReadRevisionsAsync([.. expected.Keys], operation, cancellation).ConfigureAwait(false);
            }
            catch (PaxiException fault)
            {
                // Whatever became of the read, nothing was written.
                return fault.Reply with { Outcome = Outcome.Failed };
            }

            // No guard has failed, so the refusal is about another lease of the transaction.
            if (reported is null && expected.All(pair => revisions[pair.Key] <= pair.Value))
            {
                return reply;
            }

            StoreOperation Guard(Put put)
            {
                if (!isFirstPut(put))
                {
                    return put;
                }

                expected[put.Key] = revisions.GetValueOrDefault(put.Key);
                return new FirstPutGuard(expected[put.Key], floor).Around(put);
            }
        }

        return Replies.Failed(
            $"other clients wrote the leased key during all {MaxAttempts} attempts at its first put; try again, or use "
            + "a key that fewer clients write",
            FailureKind.Overloaded);
    }

    private static StoreOperation ReplacePuts(StoreOperation operation, Func<Put, StoreOperation> replace) =>
        operation switch
        {
            Put put => replace(put),
            Conditional conditional => conditional with
            {
                Then = [.. conditional.Then.Select(part => ReplacePuts(part, replace))],
                Else = [.. conditional.Else.Select(part => ReplacePuts(part, replace))],
            },
            _ => operation,
        };

    /// <summary>The result of the caller's operation.</summary>
    private static StoreResult WithoutGuards(StoreOperation sent, StoreResult result) => (sent, result) switch
    {
        (Conditional guard, ConditionalResult { Results: [var put] }) when FirstPutGuard.Of(guard) is not null => put,
        (Conditional conditional, ConditionalResult parts) => parts with
        {
            Results = [.. (parts.Succeeded ? conditional.Then : conditional.Else).Zip(parts.Results, WithoutGuards)],
        },
        _ => result,
    };

    /// <param name="write">The reads get its timeout and priority.</param>
    private async Task<Dictionary<string, long>> ReadRevisionsAsync(
        string[] keys, StoreOperation write, CancellationToken cancellation)
    {
        return keys.Zip(await Task.WhenAll(keys.Select(ReadAsync)).ConfigureAwait(false)).ToDictionary();

        async Task<long> ReadAsync(string key)
        {
            var scan = new Scan(KeyRange.Of(key)) { KeysOnly = true };
            var found = await DoAsync(scan).ConfigureAwait(false);

            // A key that was written before revisions were enabled has none yet.
            return found is ScanResult { Entries: [{ ModRevision: <= 0 }] }
                ? (await DoAsync(RangeReader.StartingRevisions(scan)).ConfigureAwait(false)).Revision
                : found.Revision;
        }

        async Task<StoreResult> DoAsync(StoreOperation read)
        {
            read = read with { Timeout = write.Timeout, HasPriority = write.HasPriority };
            var reply = await store.SendAsync(read, cancellation).ConfigureAwait(false);
            if (reply.Outcome != Outcome.Done)
            {
                throw StoreClientBase.Fault(reply, isRead: true);
            }

            return reply.Store!;
        }
    }
}
