using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Reads the snapshot of <see cref="ReplicatedState"/> in parts.</summary>
/// <param name="limits">The limits of the sessions.</param>
/// <param name="machine">Reads the state machine's part.</param>
/// <param name="require">
/// Called with the version that the snapshot needs, before the state machine sees any of it.
/// </param>
/// <param name="replacing">Called just before the state machine replaces its state.</param>
/// <param name="take">Called last, with the sessions and the version.</param>
internal sealed class StateTarget(
    SessionLimits limits, ISnapshotTarget machine, Action<int> require, Action replacing,
    Action<SessionTable, int> take) : ISnapshotTarget
{
    private readonly RunningChecksum _checksum = new();
    private readonly SnapshotPrefix _prefix = new();
    private readonly PartReader _reader = new();
    private readonly SessionsReader _sessions = new(limits);

    /// <summary>The last bytes so far: they are the checksum if nothing follows.</summary>
    private byte[] _tail = [];
    private bool _hasSessions;
    private bool _isBroken;

    public void Add(ReadOnlyMemory<byte> part)
    {
        ThrowIfBroken(_isBroken);
        _isBroken = true;
        if (part.Length < RunningChecksum.Length)
        {
            part = (byte[])[.. _tail, .. part.Span];
            _tail = [];
        }

        var content = part[..Math.Max(part.Length - RunningChecksum.Length, 0)];
        Read(_tail);
        Read(content);
        _tail = part[content.Length..].ToArray();
        _isBroken = false;
    }

    public void Complete()
    {
        ThrowIfBroken(_isBroken || !_hasSessions || !_checksum.Matches(_tail));
        _isBroken = true;
        replacing();
        machine.Complete();
        take(_sessions.Table, _prefix.Version!.Value);
    }

    public void Dispose()
    {
        _isBroken = true;
        machine.Dispose();
    }

    private static void ThrowIfBroken(bool isBroken)
    {
        if (isBroken)
        {
            throw new WireFormatException("the snapshot is damaged or incomplete: its checksum does not match");
        }
    }

    private void Read(ReadOnlyMemory<byte> content)
    {
        _checksum.Add(content.Span);
        content = _prefix.Read(content);
        require(_prefix.Version ?? 1);
        if (!_hasSessions)
        {
            _reader.Begin(content);
            _hasSessions = _sessions.TryRead(_reader);
            content = _hasSessions ? _reader.Rest() : default;
            if (!_hasSessions)
            {
                _reader.End();
            }
        }

        if (!content.IsEmpty)
        {
            machine.Add(content);
        }
    }
}
