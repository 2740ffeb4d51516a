using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Paxi.Node.Budgets;

/// <summary>
/// The input of an HTTP/1.1 connection. It charges a long request line and long headers to a budget while they arrive,
/// because Kestrel keeps them before any handler sees the request.
/// </summary>
/// <param name="refuse">Closes the connection when the budget has no room.</param>
internal sealed class HeaderMeter(PipeReader input, MemoryBudget budget, Action refuse) : PipeReader
{
    /// <summary>Memory is reserved for each full step of this size, so shorter headers reserve none.</summary>
    private const int StepBytes = 8 << 10;

    /// <summary>Kestrel and the handler keep a target as three UTF-16 strings.</summary>
    private const int MemoryPerByte = 6;

    /// <summary>Kestrel rejects more than this. Further bytes are a chunked body that it discards.</summary>
    private const int MaxBytes = 96 << 10;

    private readonly List<MemoryBudget.Reservation> _steps = [];
    private ReadOnlySequence<byte> _buffer;

    /// <summary>The consumed bytes of the next request. It is negative while a body remains to be discarded.</summary>
    private long _consumed;
    private bool _isInRequest;

    public void BeginRequest(long bodyBytes) => (_isInRequest, _consumed) = (true, -bodyBytes);

    public void EndRequest()
    {
        (_isInRequest, _consumed) = (false, Math.Min(_consumed, 0));
        _steps.ForEach(static step => step.Dispose());
        _steps.Clear();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var result = await input.ReadAsync(cancellationToken);
        _buffer = result.Buffer;
        return result;
    }

    public override bool TryRead(out ReadResult result)
    {
        var hasResult = input.TryRead(out result);
        _buffer = result.Buffer;
        return hasResult;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var seen = _isInRequest ? 0 : Math.Min(_consumed + LengthTo(examined), MaxBytes);
        _consumed += LengthTo(consumed);
        _buffer = default;
        input.AdvanceTo(consumed, examined);
        while (_steps.Count < seen / StepBytes)
        {
            if (budget.TryReserve(StepBytes * MemoryPerByte) is not { } step)
            {
                refuse();
                return;
            }

            _steps.Add(step);
        }
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    private long LengthTo(SequencePosition position) =>
        _buffer.IsEmpty || position.GetObject() is null ? 0 : _buffer.Slice(_buffer.Start, position).Length;
}
