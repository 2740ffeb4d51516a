using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The snapshot of <see cref="ReplicatedState"/> in parts: sessions, then state machine, between the magic and the
/// checksum.
/// </summary>
/// <param name="ended">Called once, on disposal.</param>
internal sealed class StateParts(byte[] prefix, ISnapshotParts sessions, ISnapshotParts machine, Action ended)
    : ISnapshotParts
{
    /// <summary>
    /// Bytes that the sessions or the state machine wrote and that are not read yet. They may write more than
    /// requested.
    /// </summary>
    private readonly ArrayBufferWriter<byte> _made = new();
    private readonly RunningChecksum _checksum = new();
    private int _read;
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
            if (_read == _made.WrittenCount)
            {
                if (isShort || _stage == Stage.End)
                {
                    break;
                }

                isShort = Make(bytes);
            }

            var next = _made.WrittenSpan[_read..];
            next = next[..Math.Min(next.Length, bytes)];
            part.Write(next);
            _read += next.Length;
            bytes -= next.Length;
        }

        return _stage != Stage.End || _read < _made.WrittenCount;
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
    private bool Make(int bytes)
    {
        _read = 0;
        _made.ResetWrittenCount();
        var stage = _stage;
        switch (stage)
        {
            case Stage.Magic:
                _made.Write(prefix);
                _stage = Stage.Sessions;
                break;
            case Stage.Sessions:
                _stage = sessions.Write(_made, bytes) ? Stage.Sessions : Stage.Machine;
                break;
            default:
                _stage = machine.Write(_made, bytes) ? Stage.Machine : Stage.End;
                break;
        }

        _checksum.Add(_made.WrittenSpan);
        var isShort = stage == Stage.Machine && _stage == Stage.Machine && _made.WrittenCount < bytes;
        if (_stage == Stage.End)
        {
            _checksum.Write(_made);
        }

        return isShort;
    }
}
