using System.Buffers;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The limits on old versions that an operator has set, in protocols where each key has its own log. They are the state
/// of the object <see cref="SingleKeys.RetentionObject"/>, so they are decided, stored and copied like a key. That
/// object is not ordered with the keys, so the effect of a command on a key must not depend on it. Only proposers apply
/// it, by a <see cref="VersionLimit"/> or a <see cref="TrimKey"/>.
/// <code>
/// state := nothing | 0, form (2), max versions or 0, max old version bytes + 1 or 0; varints
/// </code>
/// </summary>
internal sealed record KeyRetentionLimits(int? MaxVersions, long? MaxOldVersionBytes)
{
    public static readonly KeyRetentionLimits None = new(null, null);

    /// <summary>Form 1 is that of <see cref="KeyRevisions"/>, so a key's state is never read as limits.</summary>
    private const byte Form = 2;

    public bool IsSet => MaxVersions is not null || MaxOldVersionBytes is not null;

    /// <exception cref="WireFormatException">The state is damaged, or a later version wrote it.</exception>
    public static KeyRetentionLimits Read(ReadOnlyMemory<byte> state)
    {
        if (state.IsEmpty)
        {
            return None;
        }

        var reader = new WireReader(state);
        if (reader.Byte() != 0)
        {
            throw Malformed();
        }

        if (reader.Byte() is not Form and var form)
        {
            throw new WireFormatException(
                $"the retention limits have form {form}; this version reads form {Form}. Upgrade this replica");
        }

        var (versions, bytes) = (reader.VarUInt(), reader.VarUInt());
        return reader.End && versions <= StoreLimits.MaxVersions && bytes <= StoreLimits.MaxOldVersionBytes + 1
            ? new(versions == 0 ? null : (int)versions, bytes == 0 ? null : (long)bytes - 1)
            : throw Malformed();
    }

    public void Write(IBufferWriter<byte> state)
    {
        if (IsSet)
        {
            state.Write<byte>([0, Form]);
            state.WriteVarUInt((ulong)(MaxVersions ?? 0));
            state.WriteVarUInt((ulong)((MaxOldVersionBytes + 1) ?? 0));
        }
    }

    private static WireFormatException Malformed() => new("the retention limits are malformed");
}
