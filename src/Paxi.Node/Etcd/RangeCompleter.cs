using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Clients of etcd expect all entries in one response, but a result of the store holds at most a page. This reads the
/// missing entries from the history, as the operation saw them.
/// </summary>
internal sealed class RangeCompleter(Backend backend)
{
    private const int MaxAttempts = 3;

    /// <summary>Adds the entries of the ranges that the store has cut short.</summary>
    /// <exception cref="RpcException">The response is too large, or a page cannot be read.</exception>
    public ValueTask<StoreResult> CompleteAsync(StoreOperation operation, StoreResult result, ServerCallContext call) =>
        IsCut(operation, result) ? AssembleAsync(operation, result, call) : new(result);

    /// <summary>Whether the store refused the command, without effect, because its result exceeds a page.</summary>
    public bool IsResultTooLarge(Reply reply) => backend.HasTotalOrder && FailureMarkers.IsResultTooLarge(reply);

    /// <summary>Executes the operation without returning entries, and then reads them.</summary>
    /// <exception cref="RpcException">The operation has failed, or its entries cannot be read.</exception>
    public async ValueTask<StoreResult> ExecuteInPartsAsync(StoreOperation operation, ServerCallContext call) =>
        await AssembleAsync(operation, await ExecuteWithoutEntriesAsync(operation, call), call, hasEntries: false);

    private static bool IsCut(StoreOperation operation, StoreResult result) => (operation, result) switch
    {
        (Scan scan, ScanResult page) => ScanPages.IsCut(scan, page),
        (Conditional nested, ConditionalResult parts) => (parts.Succeeded ? nested.Then : nested.Else)
            .Zip(parts.Results).Any(static pair => IsCut(pair.First, pair.Second)),
        _ => false,
    };

    private static StoreOperation WithoutEntries(StoreOperation operation) => operation switch
    {
        Scan scan => scan with { CountOnly = true },
        Put put => put with { WantsPrevious = false },
        DeleteRange delete => delete with { WantsPrevious = false },
        Conditional nested => nested with
        {
            Then = [.. nested.Then.Select(WithoutEntries)],
            Else = [.. nested.Else.Select(WithoutEntries)],
        },
        _ => operation,
    };

    private async Task<StoreResult> ExecuteWithoutEntriesAsync(StoreOperation operation, ServerCallContext call)
    {
        var reply = SerializableReads.Serves(backend, operation)
            ? await SerializableReads.SendAsync(backend, WithoutEntries(operation), call)
            : await backend.SendAsync(WithoutEntries(operation), call);
        return backend.Done(reply, isRepeatable: !Requests.Writes(operation)).Store!;
    }

    private async ValueTask<StoreResult> AssembleAsync(
        StoreOperation operation, StoreResult result, ServerCallContext call, bool hasEntries = true)
    {
        try
        {
            var reservation = await backend.Large.EnterAsync(call, call.CancellationToken);
            EtcdCall.Of(call).Hold(reservation);
            for (var attempt = 1; ; attempt++)
            {
                try
                {
                    var assembler =
                        new ResultAssembler(backend, call, reservation, result, hasEntries) { Mode = operation.Mode };
                    var complete = await assembler.CompleteAsync(operation, result);
                    reservation.ShrinkTo(assembler.Bytes);
                    return complete;
                }
                catch (RpcException fault) when (fault.Status.Detail == Errors.Compacted.Status.Detail
                    && !Responses.HasWritten(result))
                {
                    if (attempt == MaxAttempts)
                    {
                        throw Errors.Of(StatusCode.Unavailable, $"paxi: the history was compacted {MaxAttempts} "
                            + "times while this range was read; retry, or read it with a limit");
                    }

                    // Nothing was written, so run it again. That fails if the caller chose the compacted revision.
                    (result, hasEntries) = (await ExecuteWithoutEntriesAsync(operation, call), false);
                }
            }
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException
            && Responses.HasWritten(result))
        {
            var reason = (fault as RpcException)?.Status.Detail ?? "timed out";

            // Any other code would say that nothing was written, or make the client send the write again.
            throw Errors.Of(StatusCode.Unknown, $"paxi: the write took effect at revision {result.Revision}, but the "
                + $"entries for its response could not be read: {reason}");
        }
    }
}
