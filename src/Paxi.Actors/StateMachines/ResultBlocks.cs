using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Collects the results of a batch, encoded as in <see cref="Clients.ClientReplies"/>, and splits them into blocks that
/// each fit a network frame.
/// </summary>
public sealed class ResultBlocks(int commands)
{
    /// <summary>The size limit of a block of results. Only a block with a single result may exceed it.</summary>
    public const int MaxBlockBytes = 1 << 20;

    /// <summary>The most bytes of one result: it must fit a frame of the network.</summary>
    public const int MaxResultBytes = 3 << 20;

    /// <summary>The limit for the whole batch. Results beyond it are omitted.</summary>
    public const int MaxBytes = 64 << 20;

    /// <summary>
    /// The limit for a read of the key-value store: one change with the longest key, value and previous value.
    /// </summary>
    internal const int MaxStoreReadBytes = Change.MaxBytes + 64;

    private const int SmallResultBytes = 16 << 10;
    private const int MaxReasonBytes = 1024;
    private const int UsualResultBytes = 24;
    private const int MaxResultOverhead = 16;

    private readonly List<(ulong Session, int Count, WireWriter Writer, Range Bytes)> _blocks = [];
    private WireWriter _writer = new(Math.Clamp(commands, 1, 65_536) * UsualResultBytes);
    private ulong _session;
    private int _count;
    private int _start;
    private int _earlierBytes;
    private List<DropNotice>? _omitted;
    private bool _isHeapBusy;

    /// <summary>Whether a result was omitted for lack of room. All later ones are omitted too.</summary>
    public bool IsFull { get; private set; }

    /// <summary>
    /// Whether the replicas have made no other copy of the commands that are being executed. An object then follows
    /// <see cref="CommandStatus.SessionExpired"/> with <see cref="CommandStatus.NotRepeated"/>.
    /// </summary>
    internal bool IsOnlyCopy { get; set; }

    /// <summary>
    /// Starts the results of a session. Consecutive blocks of one session are answered in a single message.
    /// </summary>
    public void Begin(ulong session)
    {
        if (session != _session)
        {
            EndBlock();
            _session = session;
        }
    }

    /// <summary>
    /// Adds the outcome of the session's next command. If it does not fit, it and all later ones are omitted. A result
    /// longer than <see cref="MaxResultBytes"/> is reported as dropped if the command took effect, and a reason of that
    /// length is truncated.
    /// </summary>
    public void Add(long sequence, CommandStatus status, ReadOnlySpan<byte> result) =>
        Add(sequence, status, result, MaxResultBytes);

    internal void Add(long sequence, CommandStatus status, ReadOnlySpan<byte> result, int maxResultBytes)
    {
        if (result.Length > maxResultBytes)
        {
            result = status == CommandStatus.Done ? default : result[..MaxReasonBytes];
            status = status == CommandStatus.Done ? CommandStatus.ResultDropped : status;
        }

        var size = result.Length + MaxResultOverhead;
        if (IsFull || size > MaxBytes - _earlierBytes - _writer.Length)
        {
            IsFull = true;
            Omit(sequence);
            return;
        }

        if (_writer.Length - _start + size > MaxBlockBytes)
        {
            EndBlock();
        }

        if (_count == 0 && _writer.Length > 0 && _writer.Length + size > MaxBlockBytes)
        {
            // In one buffer, a single result that waits for a slow client would keep all the others in memory.
            (_earlierBytes, _writer, _start) = (_earlierBytes + _writer.Length, new WireWriter(size), 0);
        }

        _writer.VarInt(sequence);
        _writer.Byte((byte)status);
        _writer.Bytes(result);
        _count++;
    }

    /// <summary>
    /// Omits the large result of a read while the heap is nearly full, because no budget counts results on their way to
    /// a port. The client repeats the read. Each batch still returns a few megabytes, so all reads make progress.
    /// </summary>
    internal bool TryOmitRead(long sequence, int bytes, long busyHeapBytes)
    {
        if (bytes <= SmallResultBytes || _earlierBytes + _writer.Length < Math.Max(MaxBlockBytes, busyHeapBytes / 64)
            || GC.GetTotalMemory(forceFullCollection: false) < busyHeapBytes)
        {
            return false;
        }

        _earlierBytes += bytes;
        IsFull |= _earlierBytes >= MaxBytes;
        _isHeapBusy = true;
        Omit(sequence);
        return true;
    }

    /// <summary>Notes a command that gets no result, so that its client is told to send it again.</summary>
    internal void Omit(long sequence)
    {
        if (_omitted?[^1].Session != _session)
        {
            (_omitted ??= []).Add(new DropNotice(_session, NeedsPause: _isHeapBusy, []));
        }

        _omitted![^1].Sequences.Add(sequence);
    }

    /// <summary>All blocks, in the order of the commands.</summary>
    public ResultBlock[] ToBlocks()
    {
        EndBlock();
        var blocks = new ResultBlock[_blocks.Count];
        for (var index = 0; index < blocks.Length; index++)
        {
            var (session, count, writer, bytes) = _blocks[index];
            blocks[index] = new ResultBlock(session, count, writer.WrittenMemory[bytes])
            {
                Omitted = index == blocks.Length - 1 ? _omitted : null,
            };
        }

        return blocks;
    }

    private void EndBlock()
    {
        if (_count > 0)
        {
            _blocks.Add((_session, _count, _writer, _start.._writer.Length));
        }

        (_count, _start) = (0, _writer.Length);
    }
}
