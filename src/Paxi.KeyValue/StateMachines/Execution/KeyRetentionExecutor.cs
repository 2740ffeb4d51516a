using System.Buffers;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Executes the commands that limit and drop old versions, in protocols where each key has its own log. With a single
/// log, <see cref="MaintenanceExecutor"/> does that.
/// </summary>
/// <param name="configuredVersions">The setting <c>store.max-versions</c>.</param>
internal sealed class KeyRetentionExecutor(int configuredVersions)
{
    public KeyRetentionLimits Limits { get; set; } = KeyRetentionLimits.None;

    /// <summary>The last limits that this replica has found all keys to be within. It is not replicated.</summary>
    public KeyRetentionLimits? Reached { get; set; } = KeyRetentionLimits.None;

    /// <returns>False if the command does not concern the retention.</returns>
    public bool TryExecute(StoreCommand command, StoredKeys keys, IBufferWriter<byte> result)
    {
        switch (command)
        {
            case GetRetention:
                WriteResult(keys.OldVersionBytes, isTrimming: Reached != Limits, result);
                return true;
            case SetRetention set:
                Limits = new(
                    set.MaxVersions ?? Limits.MaxVersions, set.MaxOldVersionBytes ?? Limits.MaxOldVersionBytes);

                // The result of a write is stored in its session, so it must not depend on other objects.
                WriteResult(oldVersionBytes: 0, isTrimming: true, result);
                return true;
            case TrimKey trim:
                if (keys.Find(trim.Key.Span, out _) is >= 0 and var number)
                {
                    keys.Trim(number, trim.MaxVersions);
                }

                result.WriteVarUInt(0);
                return true;
            default:
                return false;
        }
    }

    private void WriteResult(long oldVersionBytes, bool isTrimming, IBufferWriter<byte> result)
    {
        // The store has no revision and no history.
        result.Write<byte>([0, 0]);
        result.WriteVarUInt((ulong)(Limits.MaxVersions ?? configuredVersions));
        result.WriteVarUInt((ulong)((Limits.MaxOldVersionBytes + 1) ?? 0));
        result.WriteVarUInt((ulong)oldVersionBytes);
        result.WriteByte(isTrimming ? (byte)1 : (byte)0);
    }
}
