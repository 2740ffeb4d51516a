using System.Buffers;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A point-in-time view of the session table that can be read while commands execute. It holds the table's order in an
/// array, and copies a session just before it changes, so its cost is bounded by the sessions that are used meanwhile.
/// </summary>
internal sealed class CapturedSessions : ISnapshotParts
{
    private Action? _release;
    private readonly ulong _floor;

    /// <summary>Each item is a <see cref="Session"/>, a saved copy of its bytes, or null once written.</summary>
    private object?[] _order;

    /// <summary>The index of the next session to write; -1 before the header.</summary>
    private int _next = -1;

    /// <param name="sessions">The least recently used first.</param>
    /// <param name="floor">The smallest id that may be opened.</param>
    /// <param name="release">Called when sessions no longer need to be copied.</param>
    public CapturedSessions(LinkedList<Session> sessions, ulong floor, Action release)
    {
        (_floor, _release) = (floor, release);
        _order = new object?[sessions.Count];
        var index = 0;
        for (var node = sessions.First; node is not null; node = node.Next)
        {
            node.Value.CapturedIndex = index;
            _order[index++] = node.Value;
        }
    }

    /// <summary>Copies a session that is about to change.</summary>
    public void Save(Session session)
    {
        var index = session.CapturedIndex;
        if (index < _order.Length && ReferenceEquals(_order[index], session))
        {
            var bytes = new ArrayBufferWriter<byte>(SessionCodec.MaxBytes(session, 0));
            SessionCodec.Write(session, bytes);
            _order[index] = bytes.WrittenMemory;
        }
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        if (_next < 0)
        {
            part.WriteUInt64(_floor);
            part.WriteVarUInt((ulong)_order.Length);
            _next = 0;
        }

        for (long written = 0; written < bytes && _next < _order.Length; _next++)
        {
            if (_order[_next] is Session session)
            {
                SessionCodec.Write(session, part);
                written += SessionCodec.MaxBytes(session, 0);
            }
            else
            {
                var saved = (ReadOnlyMemory<byte>)_order[_next]!;
                part.Write(saved.Span);
                written += saved.Length;
            }

            _order[_next] = null;
        }

        return _next < _order.Length;
    }

    public void Dispose()
    {
        _order = [];
        _release?.Invoke();
        _release = null;
    }
}
