using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

// The store learns of a single-key lease from its first put, so it cannot tell that a delayed one comes after the lease
// has ended. The client therefore reads the revisions of all keys that the command writes, then checks that it still
// holds the lease, and makes the command conditional on those revisions. However late the command arrives, it replaces
// only what the keys held while the lease was valid.

/// <summary>Sends a command that starts a single-key lease, so that it cannot overwrite a successor's keys.</summary>
/// <param name="operation">A put or a transaction.</param>
internal sealed class LeaseStart(StoreClientBase store, StoreOperation operation)
{
    /// <summary>An attempt fails only if another write succeeds, so this many writers can compete for a key.</summary>
    private const int MaxAttempts = 100;

    /// <param name="mark">Marks the puts whose lease is still held and has not started.</param>
    public async Task<Reply> SendAsync(
        Func<StoreOperation, StoreOperation> mark, Func<Command, CancellationToken, Task<Reply>> send,
        CancellationToken cancellation)
    {
        string[] keys = [.. WrittenKeys(operation).Distinct()];
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            Condition[] unchanged;
            try
            {
                unchanged = await Task.WhenAll(keys.Select(key => ReadAsync(key, cancellation))).ConfigureAwait(false);
            }
            catch (PaxiException fault)
            {
                // Whatever became of the read, nothing was written.
                return fault.Reply with { Outcome = Outcome.Failed };
            }

            var reply = await send(Guarded(mark(operation), unchanged), cancellation).ConfigureAwait(false);
            if (reply.Outcome != Outcome.Done)
            {
                return reply;
            }

            if (ResultOf((ConditionalResult)reply.Store!) is { } result)
            {
                return reply with { Store = result };
            }
        }

        return Replies.Failed(
            $"other clients changed the keys during all {MaxAttempts} attempts at the lease's first put; try again",
            FailureKind.Overloaded);
    }

    private static IEnumerable<string> WrittenKeys(StoreOperation operation) => operation switch
    {
        Put put => [put.Key],
        Add add => [add.Key],

        // The store refuses to delete a range of several keys.
        DeleteRange delete => [KeyEncoding.GetString(delete.Range.Start.Span)],
        Conditional conditional => conditional.Then.Concat(conditional.Else).SelectMany(WrittenKeys),
        _ => [],
    };

    /// <summary>Only the outermost branch may have a time to live, so the guard cannot enclose a transaction.</summary>
    private static Conditional Guarded(StoreOperation write, Condition[] guard) => write is Conditional conditional
        ? conditional with
        {
            When = [.. guard, .. conditional.When],
            Else = [new Conditional(guard, conditional.Else, [])],
        }
        : new(guard, [write], []) { Mode = write.Mode, Timeout = write.Timeout, HasPriority = write.HasPriority };

    /// <summary>The result of the caller's operation; null if a key had changed, so that nothing was written.</summary>
    private StoreResult? ResultOf(ConditionalResult guarded) => (operation, guarded) switch
    {
        (Put, { Succeeded: true }) => guarded.Results[0] with { Revision = guarded.Revision },
        (_, { Succeeded: true }) => guarded,
        (_, { Results: [ConditionalResult { Succeeded: true } other] }) => guarded with { Results = other.Results },
        _ => null,
    };

    /// <summary>The condition that the key is as it is now.</summary>
    private async Task<Condition> ReadAsync(string key, CancellationToken cancellation)
    {
        var scan = new Scan(KeyRange.Of(key)) { KeysOnly = true };
        var entries = (await DoAsync<ScanResult>(scan).ConfigureAwait(false)).Entries;

        // A key that was written before revisions were enabled has none yet.
        if (entries is [{ ModRevision: <= 0 }])
        {
            var counted = await DoAsync<ConditionalResult>(RangeReader.StartingRevisions(scan)).ConfigureAwait(false);
            entries = ((ScanResult)counted.Results[0]).Entries;
        }

        return Condition.ModifiedAt(key, entries is [var entry] ? entry.ModRevision : 0);

        async Task<T> DoAsync<T>(StoreOperation read)
            where T : StoreResult
        {
            read = read with { Timeout = operation.Timeout, HasPriority = operation.HasPriority };
            var reply = await store.SendAsync(read, cancellation).ConfigureAwait(false);
            return reply.Outcome == Outcome.Done ? (T)reply.Store! : throw StoreClientBase.Fault(reply, isRead: true);
        }
    }
}
