using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Administration;

// The arguments and results of the operations of AdminWire. Their property names are part of the wire format.
//
//   Operation            Arguments            Result
//   ReadStatus                                StatusReport
//   ReadEpoch                                 PlacementAnswer
//   ListKeys             KeyNamesRequest      KeyNames
//   ReadRangeSnapshot    RangeSnapshotRequest RangeSnapshotChunk
//   ChangeMembers        ChangeMembers        ChangeEnded
//   FinishUpgrade                             ChangeEnded
//   ChangeQuota          ChangeQuota          QuotaChanged
//   TransferLeadership   TransferLeadership   TransferResult
//   RaiseFloors          RaiseFloors          ChangeEnded
//   Backup               BackupRequest        BackupAnswer
//   ChangePlacement      PlacementChange      ChangeEnded
//   ReadOwner            OwnerRequest         KeyOwner
//   ReadLoss             LossQuery            LossReport
//   RemoveLostZone       RemoveLostZone       ChangeEnded
//   Bootstrap            [BootstrapRequest]   BootstrapAnswer
//   UploadPart           UploadPart           BootstrapAnswer

/// <summary>What <c>paxi status</c> shows of one replica.</summary>
/// <param name="Epoch">The epoch in which the replica's roles run; null until they have started.</param>
internal sealed record StatusReport(string Algorithm, ReplicaStatus Replica, MemberState[] Members, Epoch? Epoch)
{
    /// <summary>The version of the replica's program; null if it reports none.</summary>
    public string? Release { get; init; }
}

/// <summary>The state of a replica in Akka.Cluster.</summary>
internal sealed record MemberState(ReplicaId Id, string Cluster, bool Reachable)
{
    /// <summary>The state of a full member of Akka.Cluster, in lower case like all states here.</summary>
    public const string Up = "up";

    /// <param name="view">Null if the actor system does not use Akka.Cluster.</param>
    public static MemberState[] Of(IEnumerable<ReplicaId> known, MembershipView? view) =>
    [
        .. known.Union(view?.Members.Select(static member => member.Id) ?? []).Select(id =>
            view?.Members.FirstOrDefault(member => member.Id == id) is { } seen
                ? new MemberState(id, seen.Status.ToLowerInvariant(), seen.Reachable)
                : new MemberState(id, view is null ? "none" : "absent", Reachable: false)),
    ];
}

/// <param name="Epoch">The epoch that the caller has read, so that it does not undo a later change.</param>
internal sealed record PlacementChange(long Epoch, Placement Placement)
{
    public static string Outdated(long current) =>
        $"the cluster is now in epoch {current}, so nothing was changed; try again";
}

internal sealed record OwnerRequest(byte[] Key);

/// <summary>An <see cref="OwnerAnswer"/> as text. A value is null if the replica does not know it.</summary>
internal sealed record KeyOwner(string? Owner, string? Ballot)
{
    public static KeyOwner Of(OwnerAnswer answer) =>
        new(answer.Owner?.ToString(), answer.Ballot.IsZero ? null : answer.Ballot.ToString());
}

/// <summary>Requests one page of a replica's key names, for a backup.</summary>
/// <param name="From">The lowest key of the page.</param>
/// <param name="Answered">If set, the page is empty, and is refused unless these replicas know all keys.</param>
internal sealed record KeyNamesRequest(byte[] From, ReplicaId[]? Answered);

/// <param name="Epoch">See <see cref="KeyListing.EpochOf"/>.</param>
/// <param name="Next">Where the next page begins; null after the last.</param>
/// <param name="Quorums">See <see cref="KeyListing.QuorumsOf"/>.</param>
internal sealed record KeyNames(string Epoch, byte[][] Keys, byte[]? Next, string Quorums);

/// <param name="Cursor">The cursor of the previous chunk; null to take a new snapshot of the range.</param>
internal sealed record RangeSnapshotRequest(byte[] Start, byte[] End, long MinRevision, Guid? Cursor);

/// <summary>One page of a point-in-time snapshot of a key range.</summary>
/// <param name="Cursor">Valid for one request. If it is null, the range has ended, and this is not a page.</param>
internal sealed record RangeSnapshotChunk(Guid? Cursor, long Revision, RangeSnapshotKey[] Keys, bool IsInOrder);

internal sealed record RangeSnapshotKey(byte[] Key, ReadOnlyMemory<byte> Value, long Lease);
