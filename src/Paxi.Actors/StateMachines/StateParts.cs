using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Writes the snapshot of <see cref="ReplicatedState"/> in parts, so that it need not fit in memory: the header, the
/// sessions, the state machine, and the checksum.
/// </summary>
/// <param name="ended">Called once, on disposal.</param>
internal sealed class StateParts(byte[] prefix, ISnapshotParts sessions, ISnapshotParts machine, Action ended)
    : ISnapshotParts
{
    /// <summary>
    /// Bytes that the sessions or the state machine wrote and that are not read yet. They may write more than
    /// requested.
    /// </summary>
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly RunningChecksum _checksum = new();
    private int _readOffset;
    private Stage _stage;
    private Action? _ended = ended;

    private enum Stage
    {
        Magic,
        Sessions,
        Machine,
        End,
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
        for (var isShort = false; bytes > 0;)
        {
            if (_readOffset == _buffer.WrittenCount)
            {
                if (isShort || _stage == Stage.End)
                {
                    break;
                }

                isShort = FillBuffer(bytes);
            }

            var next = _buffer.WrittenSpan[_readOffset..];
            next = next[..Math.Min(next.Length, bytes)];
            part.Write(next);
            _readOffset += next.Length;
            bytes -= next.Length;
        }

        return _stage != Stage.End || _readOffset < _buffer.WrittenCount;
    }

    public void Dispose()
    {
        _ended?.Invoke();
        _ended = null;
        sessions.Dispose();
        machine.Dispose();
    }

    /// <summary>Writes approximately this many more bytes.</summary>
    /// <returns>True if the state machine wants to yield: it wrote less than requested, and has more.</returns>
    private bool FillBuffer(int bytes)
    {
        _readOffset = 0;
        _buffer.ResetWrittenCount();
        var stage = _stage;
        switch (stage)
        {
            case Stage.Magic:
                _buffer.Write(prefix);
                _stage = Stage.Sessions;
                break;
            case Stage.Sessions:
                _stage = sessions.Write(_buffer, bytes) ? Stage.Sessions : Stage.Machine;
                break;
            default:
                _stage = machine.Write(_buffer, bytes) ? Stage.Machine : Stage.End;
                break;
        }

        _checksum.Add(_buffer.WrittenSpan);
        var isShort = stage == Stage.Machine && _stage == Stage.Machine && _buffer.WrittenCount < bytes;
        if (_stage == Stage.End)
        {
            _checksum.Write(_buffer);
        }

        return isShort;
    }
}
