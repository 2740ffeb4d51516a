using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Counts the epochs that discarded the logs of some keys, by a sweep (the erasure of deleted keys) or a
/// <see cref="ZoneLoss"/>. It keeps lower bounds (floors) for new revisions and fencing tokens, so that those of the
/// discarded keys are not reused. Only an epoch with a <see cref="Placement"/> or an <see cref="Epoch.Level"/> can be
/// past the first generation.
/// </summary>
internal sealed record KeyGeneration
{
    /// <summary>The generation of a new cluster.</summary>
    public static KeyGeneration First { get; } = new();

    /// <summary>The generation number, counted from 0 without gaps.</summary>
    public long Number { get; init; }

    /// <summary>The last epoch that erased deleted keys; 0 if there was none.</summary>
    public long SweptEpoch { get; init; }

    /// <summary>
    /// The sweep that <see cref="SweptEpoch"/> committed. It must be 0 while <see cref="Epoch.Level"/> is 0, because
    /// such an epoch does not store it. Its highest bit says that this sweep or an earlier one has retired sessions.
    /// </summary>
    public ulong SweepId { get; init; }

    /// <summary>The revisions of a new key are above this one.</summary>
    public long RevisionFloor { get; init; }

    /// <summary>The fencing tokens of a new lock are above this one.</summary>
    public long FenceFloor { get; init; }

    /// <summary>In a joint epoch, the lost zone that it removes. Otherwise null.</summary>
    public ZoneLoss? PendingLoss { get; internal init; }

    /// <summary>The last completed removal of a lost zone that has restored keys; null if there was none.</summary>
    public ZoneLoss? LastLoss { get; internal init; }

    internal LostJournals LostJournals { get; init; } = LostJournals.None;

    /// <summary>The generation after a joint epoch that completes its change.</summary>
    /// <param name="identity">The cluster identity in the joint epoch.</param>
    internal KeyGeneration Completed(DeploymentIdentity? identity)
    {
        if (PendingLoss is not { } loss)
        {
            return this;
        }

        var journals = identity?.Journals.Where(pair => pair.Key.Zone == loss.Zone).Select(static pair => pair.Value);
        var next = this with { PendingLoss = null, LostJournals = LostJournals.With(loss.Zone, journals ?? []) };
        return !loss.RestoresAny ? next : next with
        {
            Number = Number + 1,
            RevisionFloor = loss.RevisionFloor,
            FenceFloor = loss.FenceFloor,
            LastLoss = loss,
        };
    }

    internal void Write(WireWriter writer)
    {
        writer.VarInt(Number);
        writer.VarInt(SweptEpoch);
        writer.VarInt(RevisionFloor);
        writer.VarInt(FenceFloor);
        ZoneLoss.Write(PendingLoss, writer);
        ZoneLoss.Write(LastLoss, writer);
        LostJournals.Write(writer);
    }

    internal static KeyGeneration Read(ref WireReader reader) => new()
    {
        Number = reader.VarInt(),
        SweptEpoch = reader.VarInt(),
        RevisionFloor = reader.VarInt(),
        FenceFloor = reader.VarInt(),
        PendingLoss = ZoneLoss.Read(ref reader),
        LastLoss = ZoneLoss.Read(ref reader),
        LostJournals = LostJournals.Read(ref reader),
    };
}
