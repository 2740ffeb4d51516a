using System.Collections.Immutable;
using System.Text;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The removal of a zone that is lost for good. The keys whose writes that zone could decide alone are restored from
/// what the other zones know. Immutable and compared by content.
/// </summary>
internal sealed record ZoneLoss
{
    private readonly ImmutableArray<(ObjectKey Prefix, bool IsRestored)> _groups;

    /// <param name="groups">The prefixes of all key groups, each before the longer ones that begin with it.</param>
    internal ZoneLoss(ushort zone, long jointEpoch, IEnumerable<(string Prefix, bool IsRestored)> groups)
    {
        (Zone, JointEpoch) = (zone, jointEpoch);
        _groups = [.. groups.Select(static group => (new ObjectKey(group.Prefix), group.IsRestored))];
    }

    /// <summary>The zone that is lost.</summary>
    public ushort Zone { get; }

    /// <summary>The number of the epoch in which the surviving voters copy each other's state.</summary>
    public long JointEpoch { get; }

    /// <summary>The minimum duration of that epoch, so that locks whose acquisition was lost expire.</summary>
    public TimeSpan ClosedFor { get; internal init; }

    /// <summary>A bound above every revision that the zone may have issued; 0 without revisions.</summary>
    internal long RevisionFloor { get; init; }

    /// <summary>A bound above every fencing token that the zone may have granted.</summary>
    internal long FenceFloor { get; init; }

    /// <summary>
    /// Whether a lock that may outlast <see cref="ClosedFor"/> stays held. It is false only in a removal that was
    /// stored at level 0, which releases every lock. A replica that applies it late must agree with the others.
    /// </summary>
    internal bool KeepsHeldLocks { get; init; }

    internal bool RestoresAny => _groups.Any(static group => group.IsRestored);

    /// <summary>Whether acknowledged writes of the key may be lost, so that its log cannot simply continue.</summary>
    public bool Restores(ObjectKey key) =>
        _groups.LastOrDefault(group => key.Span.StartsWith(group.Prefix.Span)).IsRestored;

    public bool Equals(ZoneLoss? other) => other is not null && _groups.SequenceEqual(other._groups)
        && KeepsHeldLocks == other.KeepsHeldLocks
        && (Zone, JointEpoch, ClosedFor, RevisionFloor, FenceFloor)
            == (other.Zone, other.JointEpoch, other.ClosedFor, other.RevisionFloor, other.FenceFloor);

    public override int GetHashCode() => HashCode.Combine(Zone, JointEpoch);

    /// <summary>
    /// <code>
    /// loss := 0 | form, zone, joint epoch, count, (prefix, restored){count}, ticks closed, revision floor, fence floor
    /// form := 1 | 2        2 keeps held locks
    /// </code>
    /// </summary>
    internal static void Write(ZoneLoss? loss, WireWriter writer)
    {
        writer.Byte(loss switch { null => 0, { KeepsHeldLocks: false } => 1, _ => 2 });
        if (loss is null)
        {
            return;
        }

        writer.VarInt(loss.Zone);
        writer.VarInt(loss.JointEpoch);
        writer.VarInt(loss._groups.Length);
        foreach (var (prefix, isRestored) in loss._groups)
        {
            writer.Text(Encoding.UTF8.GetString(prefix.Span));
            writer.Bool(isRestored);
        }

        writer.VarInt(loss.ClosedFor.Ticks);
        writer.VarInt(loss.RevisionFloor);
        writer.VarInt(loss.FenceFloor);
    }

    /// <exception cref="WireFormatException">The bytes are not valid.</exception>
    internal static ZoneLoss? Read(ref WireReader reader)
    {
        var form = reader.Byte();
        if (form is not (1 or 2))
        {
            return form == 0 ? null
                : throw new WireFormatException($"a lost zone has the unknown form {form}; upgrade this replica");
        }

        var (zone, jointEpoch, groups) = (reader.VarInt(), reader.VarInt(), new (string, bool)[reader.Count(2)]);
        for (var index = 0; index < groups.Length; index++)
        {
            groups[index] = (reader.Text(), reader.Bool());
        }

        var closedFor = TimeSpan.FromTicks(reader.VarInt());
        return zone > ushort.MaxValue || closedFor > StoreLimits.MaxTimeToLive
            ? throw new WireFormatException($"the removal of the lost zone {zone} has a number that is too large")
            : new ZoneLoss((ushort)zone, jointEpoch, groups)
            {
                ClosedFor = closedFor,
                KeepsHeldLocks = form == 2,
                RevisionFloor = reader.VarInt(),
                FenceFloor = reader.VarInt(),
            };
    }
}
