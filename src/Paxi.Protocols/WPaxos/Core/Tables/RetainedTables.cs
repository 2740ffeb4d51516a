using System.Runtime.CompilerServices;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the roles' tables in memory while the roles restart for a new epoch, because reading them from the journal
/// would take most of that pause. The learner decides whether they can be used. If not, all roles load the journal.
/// </summary>
internal static class RetainedTables
{
    /// <summary>Whether a role that stops should keep its table.</summary>
    public static bool AreWanted(ReplicaContext context) => context.NextEpoch is not null && context.HasKeyValueStore;

    /// <summary>Lets the next roles use the kept tables, unless their epoch changes the journal further.</summary>
    public static void Permit(ReplicaContext context)
    {
        var permit = new Permission(context.Epoch, context.NextEpoch!.Generation);
        context.KeepForNextEpoch(nameof(Permission), permit);
        context.KeepStateMachineIf(permit.Covers);
    }

    public static void Keep<T>(ReplicaContext context, T table)
        where T : class
    {
        if (AreWanted(context))
        {
            context.KeepForNextEpoch(typeof(T).Name, new StrongBox<T?>(table));
        }
    }

    /// <summary>Returns the kept table, or null if the role must load the journal.</summary>
    public static T? Find<T>(ReplicaContext context)
        where T : class =>
        PermissionOf(context) is null ? null : context.KeptFromLastEpoch<StrongBox<T?>>(typeof(T).Name)?.Value;

    /// <summary>Returns the kept table and removes it, so that it does not use memory until the next epoch.</summary>
    public static T? Take<T>(ReplicaContext context)
        where T : class
    {
        var table = Find<T>(context);
        context.KeptFromLastEpoch<StrongBox<T?>>(typeof(T).Name)?.Value = null;
        return table;
    }

    /// <summary>Whether the ballots, leases and suspicions of the last roles remain valid.</summary>
    public static bool QuorumsRemain(ReplicaContext context) =>
        PermissionOf(context) is { } permit && HaveSameQuorums(permit.Before, context.Epoch);

    /// <summary>
    /// Quorums change only through a joint epoch, and such an epoch never begins a key generation. So if epochs were
    /// skipped, and each began a generation, none of them was joint.
    /// </summary>
    private static bool HaveSameQuorums(Epoch before, Epoch next) =>
        !before.IsJoint && !next.IsJoint && next.Voters.SequenceEqual(before.Voters)
        && next.Number - before.Number == Math.Max(1, next.Generation.Number - before.Generation.Number);

    private static Permission? PermissionOf(ReplicaContext context) =>
        context.KeptFromLastEpoch<Permission>(nameof(Permission)) is { } permit && permit.Covers(context.Epoch)
            ? permit
            : null;

    private sealed record Permission(Epoch Before, KeyGeneration Next)
    {
        public bool Covers(Epoch epoch) => epoch.Generation.SweptEpoch == Next.SweptEpoch
            && epoch.Generation.LastLoss?.JointEpoch == Before.Generation.LastLoss?.JointEpoch;
    }
}
