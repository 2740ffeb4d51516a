using System.Runtime.CompilerServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Edits one session of one object at a time: call <see cref="Open"/>, then <see cref="Record"/> for each command, and
/// then <see cref="Close"/>. A session in an <see cref="ObjectSessions"/> is edited in place. A packed session is
/// decoded into a reused copy, and encoded again at the end. Packed sessions are converted to the large form when they
/// exceed their size limit, or when one must be evicted.
/// </summary>
/// <param name="writer">A shared scratch buffer.</param>
internal sealed class SessionCursor(SessionsByObject table, WireWriter writer)
{
    private readonly Session _copy = new(0, 0);

    /// <summary>The object's sessions in the large form; null while they are in <see cref="_packed"/>.</summary>
    private ObjectSessions? _large;
    private byte[] _packed = PackedSessions.None;
    private PackedSessions.Place _place;
    private int _bytesAtOpen;

    /// <summary>The open session; null if it has expired.</summary>
    public Session? Current { get; private set; }

    /// <summary>The lowest ID that a new session of the object may have.</summary>
    public ulong MinSessionId => _large?.MinNewId ?? _place.Floor;

    /// <param name="lowest">The client's lowest outstanding sequence number. Earlier results are dropped.</param>
    public void Open(ObjectKey key, ulong id, long lowest)
    {
        var stored = table.Find(key);
        _bytesAtOpen = SessionsByObject.BytesOf(key, stored);
        _large = stored as ObjectSessions;
        if (_large is null)
        {
            _packed = stored is null ? PackedSessions.None : Unsafe.As<byte[]>(stored);
            _place = PackedSessions.Find(_packed, id);
            if (_place.IsFound && id != ObjectSessions.TrimMark)
            {
                PackedSessions.Load(_packed, _place, lowest, _copy);
                Current = _copy;
                return;
            }

            if (_place.Count < table.MaxSessions)
            {
                _copy.Reset(id, lowest);
                Current = id < _place.Floor || id == ulong.MaxValue ? null : _copy;
                return;
            }

            ConvertToLarge(key);
        }

        Current = _large!.Use(id, lowest);
    }

    public void Record(ObjectKey key, long sequence, CommandStatus status, ReadOnlySpan<byte> result)
    {
        if (_large is null
            && _packed.Length - _place.Length + SessionCodec.MaxBytes(_copy, result.Length) > PackedSessions.MaxBytes)
        {
            var (id, lowest) = (_copy.Id, _copy.Lowest);
            _packed = PackedSessions.Replace(_packed, _place, _copy, writer);
            ConvertToLarge(key);
            Current = _large!.Use(id, lowest);
        }

        if (_large is null)
        {
            _copy.Add(sequence, status, result);
        }
        else if (!_large.Record(Current!, sequence, status, result))
        {
            Current = null;
        }
    }

    public void Close(ObjectKey key)
    {
        if (_large is null && Current is not null)
        {
            var oldPacked = _packed;
            _packed = PackedSessions.Replace(_packed, _place, _copy, writer);
            if (_packed.Length > PackedSessions.MaxBytes)
            {
                ConvertToLarge(key);
            }
            else if (!ReferenceEquals(oldPacked, _packed))
            {
                table.SetUncounted(key, _packed);
            }
        }

        table.CountBytes(SessionsByObject.BytesOf(key, (object?)_large ?? _packed) - _bytesAtOpen);
        (_large, Current) = (null, null);
    }

    private void ConvertToLarge(ObjectKey key)
    {
        _large = table.Unpack(_packed);
        table.SetUncounted(key, _large);
    }
}
