using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Reads the versions of a key, and keeps as many of the newest as the limits allow.</summary>
internal sealed class VersionsReader(int maxVersions)
{
    private readonly WireWriter _retained = new();
    private long _left;
    private int _retainedCount;
    private int _retainedBytes;

    /// <summary>The versions that were read, valid until the next read.</summary>
    public Versions Versions => new(_retained.WrittenSpan);

    /// <summary>
    /// Reads the versions. Returns false if some have not arrived yet. Call it again with the next part.
    /// </summary>
    /// <exception cref="WireFormatException">The versions are malformed.</exception>
    public bool TryRead(PartReader reader)
    {
        if (_left == 0 && !TryBegin(reader))
        {
            return false;
        }

        for (; _left > 0; _left--)
        {
            if (!reader.TryBytes(KeyValueLimits.MaxLargeValueBytes, out var value))
            {
                return false;
            }

            Keep(value);
        }

        return true;
    }

    private bool TryBegin(PartReader reader)
    {
        if (!reader.TryVarInt(out _left))
        {
            return false;
        }

        _retained.Clear();
        (_retainedCount, _retainedBytes) = (0, 0);
        return _left > 0 ? true : throw new WireFormatException("a key without a version");
    }

    /// <summary>
    /// Keeps a version if it fits. Versions arrive newest first, so once one is dropped, all later ones are too.
    /// </summary>
    private void Keep(ReadOnlySpan<byte> value)
    {
        if (_retainedCount < maxVersions && value.Length <= KeyValueLimits.MaxHistoryBytes - _retainedBytes)
        {
            _retained.Bytes(value);
            _retainedCount++;
            _retainedBytes += value.Length;
        }
        else
        {
            _retainedCount = maxVersions;
        }
    }
}
