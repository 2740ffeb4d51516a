using System.Buffers;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Form 3 of the store's snapshot: the <see cref="Retention"/>, followed by a complete snapshot of an earlier form. It
/// is written only after a command of <see cref="FeatureLevel.Retention"/> has taken effect. Numbers are varints.
/// <code>
/// snapshot := 1 0, form (3), feature level, versions or 0, limit of old versions + 1 or 0, reset revision,
///             trimming (0 | 1), length and bytes of the next key to trim, plain form | form 2
/// </code>
/// </summary>
internal sealed class RetentionSnapshot : ISnapshotParts
{
    public const int Form = 3;

    private readonly ArrayBufferWriter<byte> _head = new();
    private readonly ISnapshotParts _rest;

    public RetentionSnapshot(Retention retention, ISnapshotParts rest)
    {
        _rest = rest;
        WriteHead(retention, _head);
    }

    public static void WriteHead(Retention retention, IBufferWriter<byte> writer)
    {
        writer.Write(MvccSnapshot.Mark);
        ReadOnlySpan<long> numbers =
        [
            Form, (long)retention.Level, retention.MaxVersions ?? 0, (retention.MaxOldVersionBytes + 1) ?? 0,
            retention.ResetRevision, retention.TrimFrom is null ? 0 : 1,
        ];
        foreach (var number in numbers)
        {
            writer.WriteVarUInt((ulong)number);
        }

        writer.WriteBytes(retention.TrimFrom);
    }

    /// <summary>Reads what follows the number of the form; null when not all of it is there yet.</summary>
    /// <exception cref="WireFormatException">The bytes are not valid, or a later version wrote them.</exception>
    public static Retention? TryReadHead(PartReader reader)
    {
        if (!reader.TryVarInt(out var level))
        {
            return null;
        }

        if (level > (long)FeatureLevel.Supported)
        {
            throw new WireFormatException($"a snapshot of the store has feature level {level}; this version supports "
                + $"up to {(int)FeatureLevel.Supported}. Upgrade this replica");
        }

        if (!(reader.TryVarInt(out var versions) && reader.TryVarInt(out var bytes) && reader.TryVarInt(out var reset)
            && reader.TryVarInt(out var isTrimming) && reader.TryBytes(KeyValueLimits.MaxLargeKeyBytes, out var key)))
        {
            return null;
        }

        // The limit for the bytes is stored plus one, because 0 means that it is not set.
        var exceedsLimits = versions > StoreLimits.MaxVersions || bytes - 1 > StoreLimits.MaxOldVersionBytes;

        // The flag is 0 or 1, and only a store that is trimming has a key from which to continue.
        var hasInvalidTrim = isTrimming > 1 || (isTrimming == 0 && !key.IsEmpty);
        if (level < (long)FeatureLevel.Retention || exceedsLimits || hasInvalidTrim)
        {
            throw new WireFormatException("in a snapshot of the store a retention setting is out of range");
        }

        return new Retention
        {
            Level = (FeatureLevel)level,
            MaxVersions = versions == 0 ? null : (int)versions,
            MaxOldVersionBytes = bytes == 0 ? null : bytes - 1,
            ResetRevision = reset,
            TrimFrom = isTrimming == 0 ? null : key.ToArray(),
        };
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        part.Write(_head.WrittenSpan);
        _head.ResetWrittenCount();
        return _rest.Write(part, bytes);
    }

    public void Dispose() => _rest.Dispose();
}
