using System.Buffers;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// An <see cref="ObservedStateMachine"/> for a state machine that writes and restores its snapshots in parts.
/// </summary>
internal sealed class ObservedPartedStateMachine(
    ExecutionLedger ledger, ReplicaExecution execution, IPartedStateMachine inner)
    : ObservedStateMachine(ledger, execution, inner), IPartedStateMachine
{
    /// <summary>Small, so that even a small state is restored in several parts.</summary>
    private const int PartBytes = 1000;

    public long StateBytes => inner.StateBytes;

    public long MaxStateBytes => inner.MaxStateBytes;

    public bool MayGrow(ReadOnlySpan<byte> command) => inner.MayGrow(command);

    public ISnapshotParts BeginSnapshot() => new PartsBehindHeader(Header(), inner.BeginSnapshot());

    public ISnapshotTarget BeginRestore() => new Target(whole => Read(whole, Restore));

    private void Restore(ReadOnlyMemory<byte> own)
    {
        using var target = inner.BeginRestore();
        for (; !own.IsEmpty; own = own[Math.Min(PartBytes, own.Length)..])
        {
            target.Add(own[..Math.Min(PartBytes, own.Length)]);
        }

        target.Complete();
    }

    private sealed class PartsBehindHeader(ReadOnlyMemory<byte> header, ISnapshotParts parts) : ISnapshotParts
    {
        private ReadOnlyMemory<byte> _header = header;

        public bool Write(IBufferWriter<byte> part, int bytes)
        {
            part.Write(_header.Span);
            _header = default;
            return parts.Write(part, bytes);
        }

        public void Dispose() => parts.Dispose();
    }

    /// <summary>Collects the whole snapshot, so that it can be compared with the restored state.</summary>
    private sealed class Target(Action<ReadOnlyMemory<byte>> read) : ISnapshotTarget
    {
        private readonly ArrayBufferWriter<byte> _buffer = new();

        public void Add(ReadOnlyMemory<byte> part) => _buffer.Write(part.Span);

        public void Complete() => read(_buffer.WrittenMemory);

        public void Dispose() => _buffer.ResetWrittenCount();
    }
}
