using System.Collections.Immutable;
using Paxi.Actors;

namespace Paxi.Node.Cli;

internal enum Agreement
{
    /// <summary>The same versions everywhere.</summary>
    Equal,

    /// <summary>Some replicas have executed less, and their versions are a prefix of the others'.</summary>
    Prefix,

    /// <summary>Two replicas executed the same slots and hold different versions, which must never happen.</summary>
    Conflict,

    /// <summary>Too few answers; or the lists differ between replicas that have not executed the same slots.</summary>
    Unknown,
}

/// <summary>The versions of a key that one replica keeps, the oldest first.</summary>
/// <param name="Slot">
/// The last executed slot if it was the same before and after the list was read; null if it changed or is not reported.
/// </param>
/// <param name="IsMoving">Whether the slot changed.</param>
internal sealed record ReplicaVersions(
    ReplicaId Id, ImmutableArray<ReadOnlyMemory<byte>> Versions, long? Slot, bool IsMoving = false);

/// <summary>A replica's list compared with that of the replica that has executed the most.</summary>
/// <param name="Behind">How many of the newest versions it lacks; null if that is unknown.</param>
/// <param name="DiffersFrom">For a conflict: the replica that has other versions at the same slot.</param>
/// <param name="DiffersAt">For a conflict: the first version, counted from 1, where the two differ.</param>
internal sealed record ComparedVersions(
    ReplicaVersions Replica, Agreement Agreement, int? Behind, ReplicaId? DiffersFrom, int? DiffersAt);

/// <summary>
/// Compares the replicas' histories of one key, like <c>consensus</c> in the original Paxi framework.
/// <para>
/// Replicas that have executed the same slots must have the same list, so any difference is a conflict. Lists at
/// different slots say less: a store keeps only the newest versions, and a delete discards them, so two lists are
/// windows on one sequence. They agree if they overlap and the later one extends further. If they do not, a replica
/// that has not seen a delete yet cannot be distinguished from one that has diverged.
/// </para>
/// </summary>
internal static class VersionComparison
{
    public static ImmutableArray<ComparedVersions> Compare(ImmutableArray<ReplicaVersions> replicas)
    {
        if (replicas.IsEmpty)
        {
            return [];
        }

        var reference = replicas.MaxBy(replica => (replica.Slot ?? -1, replica.Versions.Length))!;
        return [.. replicas.Select(replica => FindConflict(replica, replicas) ?? Overlay(replica, reference))];
    }

    public static Agreement Verdict(ImmutableArray<ComparedVersions> compared) =>
        compared.Any(one => one.Agreement == Agreement.Conflict) ? Agreement.Conflict
        : compared.Length < 2 || compared.Any(one => one.Agreement == Agreement.Unknown) ? Agreement.Unknown
        : compared.All(one => one.Agreement == Agreement.Equal) ? Agreement.Equal
        : Agreement.Prefix;

    private static ComparedVersions? FindConflict(ReplicaVersions replica, ImmutableArray<ReplicaVersions> replicas)
    {
        foreach (var other in replicas)
        {
            if (replica.Slot is { } slot && other.Slot == slot
                && FirstDifference(replica.Versions, other.Versions) is { } place)
            {
                return new ComparedVersions(replica, Agreement.Conflict, null, other.Id, place + 1);
            }
        }

        return null;
    }

    private static ComparedVersions Overlay(ReplicaVersions replica, ReplicaVersions reference)
    {
        var (own, other) = (replica.Versions, reference.Versions);
        if (FirstDifference(own, other) is null)
        {
            return new ComparedVersions(replica, Agreement.Equal, 0, null, null);
        }

        if (own.IsEmpty)
        {
            return new ComparedVersions(replica, Agreement.Prefix, other.Length, null, null);
        }

        // shift is the index in the other list at which this one begins. It is negative if the other has dropped the
        // first versions. This list must not extend further.
        for (var shift = other.Length - own.Length; shift > -own.Length; shift--)
        {
            if (Fits(own, other, shift))
            {
                return new ComparedVersions(replica, Agreement.Prefix, other.Length - own.Length - shift, null, null);
            }
        }

        return new ComparedVersions(replica, Agreement.Unknown, null, null, null);
    }

    private static bool Fits(
        ImmutableArray<ReadOnlyMemory<byte>> own, ImmutableArray<ReadOnlyMemory<byte>> other, int shift)
    {
        for (var place = Math.Max(0, shift); place < Math.Min(other.Length, shift + own.Length); place++)
        {
            if (!other[place].Span.SequenceEqual(own[place - shift].Span))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The first index at which the lists differ or one of them ends; null if they are equal.</summary>
    private static int? FirstDifference(
        ImmutableArray<ReadOnlyMemory<byte>> left, ImmutableArray<ReadOnlyMemory<byte>> right)
    {
        for (var place = 0; place < Math.Max(left.Length, right.Length); place++)
        {
            if (place >= left.Length || place >= right.Length || !left[place].Span.SequenceEqual(right[place].Span))
            {
                return place;
            }
        }

        return null;
    }
}
