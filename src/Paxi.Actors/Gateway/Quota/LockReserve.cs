using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Space above the quota that keeps locks working in a full store. Only the size of locks counts against it, so other
/// data cannot use it up, however far that data exceeds the quota.
/// </summary>
internal static class LockReserve
{
    /// <summary>Below this size, the locks of a replica cannot cause a refusal, and it does not report them.</summary>
    public const long ReportedFromBytes = MinBytes / 8;

    private const long MinBytes = 1 << 20;
    private const int Percent = 10;

    /// <summary>The bytes that remain for a write of that kind.</summary>
    /// <param name="lockBytes">The size of all locks. The part that fits into the quota does not count.</param>
    public static long RoomFor(Growth growth, ReplicaFill fill, long lockBytes)
    {
        var size = Math.Max(MinBytes, Math.Max(fill.QuotaBytes, fill.UsedBytes) / 100 * Percent);
        var share = growth switch
        {
            Growth.Lock => size,
            Growth.UnknownLease => size / 2,
            _ => size / 4,
        };
        return share - Math.Min(lockBytes, Math.Max(0, -fill.FreeBytes));
    }
}

/// <summary>
/// Accompanies a <see cref="QuotaNote"/> while the sender stores many locks, because the receiver may not store them
/// itself.
/// </summary>
internal sealed record LockUsageNote(ReplicaId From, long Bytes) : IWireMessage, IQuotaMessage
{
    public static void Register(WireRegistry registry) => registry.Register<LockUsageNote>(
        RangeWire.FreeTag(registry), KernelRoles.Gateway,
        static (note, writer) => writer.VarInt(note.Bytes),
        static (ref WireReader reader, ReplicaId from) => new LockUsageNote(from, reader.VarInt()));
}
