using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>A message that the gateway passes to its <see cref="QuotaAdmission"/>.</summary>
internal interface IQuotaMessage;

/// <summary>
/// Tells other gateways how full the sender is, and the newest change of the quota that it knows. A replica sends none
/// until it or a peer is half full or an operator has set a quota.
/// </summary>
internal sealed record QuotaNote(ReplicaFill Fill, ChangeQuota Change) : IWireMessage, IQuotaMessage
{
    /// <summary>Called after the protocol's messages are registered, which may have any tag from 32.</summary>
    public static void Register(WireRegistry registry)
    {
        var tag = byte.MaxValue;
        while (registry.Find(tag) is not null)
        {
            tag--;
        }

        registry.Register<QuotaNote>(tag, KernelRoles.Gateway,
            static (note, writer) =>
            {
                writer.VarInt(note.Fill.UsedBytes);
                writer.VarInt(note.Fill.QuotaBytes);
                writer.VarInt(note.Change.Version);
                writer.VarInt(note.Change.Bytes);
            },
            static (ref WireReader reader, ReplicaId from) => new QuotaNote(
                new ReplicaFill(from, reader.VarInt(), reader.VarInt()),
                new ChangeQuota(reader.VarInt(), reader.VarInt())));
    }
}

/// <summary>How much of its quota a replica uses.</summary>
internal readonly record struct ReplicaFill(ReplicaId Replica, long UsedBytes, long QuotaBytes)
{
    public long FreeBytes => QuotaBytes - UsedBytes;

    public bool IsHalfFull => UsedBytes >= FreeBytes;

    public bool IsNearlyFull => FreeBytes < QuotaBytes / 10;

    /// <summary>Whether more than 95 % of the quota is used, and a value of the largest size no longer fits.</summary>
    public bool IsFull => FreeBytes < Math.Min(QuotaBytes / 20, KeyValueStore.MaxValueBytes);
}

/// <summary>The timer of <see cref="ClusterQuota"/>.</summary>
internal sealed record QuotaDue : IQuotaMessage, INoSerializationVerificationNeeded
{
    public static readonly QuotaDue Instance = new();
}
