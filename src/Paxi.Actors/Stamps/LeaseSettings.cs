using Paxi.Actors.Wire;

namespace Paxi.Actors.Stamps;

/// <summary>The settings under which a replica grants read leases during one run (from a start to a stop).</summary>
/// <remarks>
/// Grants are not stored. After a restart, each protocol honors the leases that it may have granted, but only those
/// that its current settings allow. Other settings may shorten or disable leases, while the holder still has the old
/// ones. So the replica takes no part in the cluster until those leases have expired.
/// </remarks>
/// <param name="Agreed">A hash of all settings on which the replicas must agree.</param>
internal sealed record LeaseSettings(TimeSpan Duration, ulong Agreed)
{
    /// <summary>How long a run with these settings must wait at its start.</summary>
    /// <param name="previous">Null if the previous run has recorded none.</param>
    public TimeSpan WaitAfter(LeaseSettings? previous) =>
        previous is null || previous == this ? TimeSpan.Zero : previous.Duration;

    public static LeaseSettings Read(ref WireReader reader) => new(new TimeSpan(reader.VarInt()), reader.UInt64());

    public void Write(WireWriter writer)
    {
        writer.VarInt(Duration.Ticks);
        writer.UInt64(Agreed);
    }
}
