using Grpc.Core;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>etcd's KV service. Each request is one store command, unless its result is large.</summary>
internal sealed class KvService(Backend backend) : KV.KVBase
{
    private readonly RangeCompleter _ranges = new(backend);
    private readonly LocalRanges _localRanges = new(backend);

    /// <summary>Whether the protocol is known to have no total order, so only single-key commands work.</summary>
    private volatile bool _hasNoOrder = backend.HasKeyLogs;

    public override async Task<RangeResponse> Range(RangeRequest request, ServerCallContext context)
    {
        var scan = ScanOf(request);
        var result = (ScanResult)await _ranges.CompleteAsync(scan, await ExecuteAsync(scan, context), context);
        return Responses.Of(result, backend.Header(result.Revision));
    }

    /// <summary>Sends a response for each page. Only the last has the header, the count and <c>more</c>.</summary>
    public override async Task RangeStream(
        RangeRequest request, IServerStreamWriter<RangeStreamResponse> responseStream, ServerCallContext context)
    {
        var scan = ScanOf(request);
        if (scan.SortBy != EntryField.Key)
        {
            throw Errors.Unimplemented("RangeStream sorts only by key; use Range");
        }

        var first = (ScanResult)await ExecuteAsync(scan, context);
        var reserving = ScanPages.IsCut(scan, first)
            ? backend.Large.EnterAsync(context, context.CancellationToken)
            : null;
        var mustWait = reserving is { IsCompleted: false };
        using var reservation = reserving is null ? null : await reserving;
        reservation?.ShrinkTo(0);

        // The revision of the first page may have been compacted during the wait.
        first = mustWait ? (ScanResult)await ExecuteAsync(scan, context) : first;
        scan = scan with { Revision = scan.Revision == 0 ? first.Revision : scan.Revision };
        var sent = 0L;
        await foreach (var page in ScanPages.ReadAsync(backend, scan, first, context))
        {
            sent += page.Entries.Count;
            var part = page.HasMore && sent != scan.Limit
                ? new RangeResponse { Kvs = { page.Entries.Select(Responses.Of) } }
                : Responses.Of(page with { Count = first.Count }, backend.Header(first.Revision));
            await responseStream.WriteAsync(new() { RangeResponse = part }, context.CancellationToken);
            reservation?.Renew();
        }
    }

    public override async Task<PutResponse> Put(PutRequest request, ServerCallContext context)
    {
        var result = (PutResult)await ExecuteAsync(Requests.Of(request), context);
        return Responses.Of(result, backend.Header(result.Revision));
    }

    public override async Task<DeleteRangeResponse> DeleteRange(DeleteRangeRequest request, ServerCallContext context)
    {
        var result = (DeleteResult)await ExecuteAsync(Requests.Of(request), context);
        return Responses.Of(result, backend.Header(result.Revision));
    }

    public override async Task<TxnResponse> Txn(TxnRequest request, ServerCallContext context)
    {
        var transaction = Requests.Of(request, backend.MaxTransactionOperations);
        var writes = Requests.Writes(transaction);
        if (backend.HasKeyLogs && Paxi.Actors.Store.SingleKeys.Of(transaction) is null)
        {
            throw SingleKeys.NotOffered(backend.Protocol);
        }

        if (!writes)
        {
            var isSerializable = backend.HasTotalOrder && SerializableReads.IsRequested(request);
            transaction = transaction with { Mode = isSerializable ? backend.Serializable : backend.Linearizable };
        }

        var reply = SerializableReads.Serves(backend, transaction)
            ? await SerializableReads.SendAsync(backend, transaction, context)
            : await backend.SendLastAsync(transaction, context);
        var result = (ConditionalResult)await (_ranges.IsResultTooLarge(reply)
            ? _ranges.ExecuteInPartsAsync(transaction, context)
            : _ranges.CompleteAsync(transaction, backend.Done(reply, isRepeatable: !writes).Store!, context));
        result = backend.HasTotalOrder ? result : (ConditionalResult)SingleKeys.WithoutRevisions(result);
        return Responses.Of(result, backend.Header(result.Revision));
    }

    public override async Task<HeaderResponse> Compact(CompactionRequest request, ServerCallContext context) => request.Revision < 0
        ? throw Errors.Compacted
        : backend.HeaderAlone(await Compactions.DoAsync(backend, request.Revision, context));

    private Scan ScanOf(RangeRequest request) =>
        Requests.Of(request) with { Mode = request.Serializable ? backend.Serializable : backend.Linearizable };

    private async ValueTask<StoreResult> ExecuteAsync(StoreOperation operation, ServerCallContext call)
    {
        var keyCommand = _hasNoOrder ? SingleKeys.Command(operation, backend.KnowsPrevious) : null;
        if (keyCommand is null && backend.HasKeyLogs)
        {
            throw SingleKeys.NotOffered(backend.Protocol);
        }

        var reply = await (operation switch
        {
            _ when keyCommand is not null => backend.SendLastAsync(keyCommand, call),
            _ when SerializableReads.Serves(backend, operation) =>
                SerializableReads.SendAsync(backend, operation, call),
            Scan scan when _localRanges.Serves(scan) => _localRanges.SendAsync(scan, call),
            _ => backend.SendLastAsync(operation, call),
        });
        if (keyCommand is null && reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            _hasNoOrder = true;
            keyCommand = SingleKeys.Command(operation, backend.KnowsPrevious);
            reply = keyCommand is null ? reply : await backend.SendAsync(keyCommand, call);
        }

        if (_ranges.IsResultTooLarge(reply))
        {
            return await _ranges.ExecuteInPartsAsync(operation, call);
        }

        backend.Done(reply, isRepeatable: operation is Scan);
        return keyCommand is null ? reply.Store! : SingleKeys.Result(operation, keyCommand.Key, reply);
    }
}
