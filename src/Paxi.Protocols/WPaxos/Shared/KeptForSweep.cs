using System.Runtime.CompilerServices;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos.Shared;

/// <summary>
/// Keeps tables in memory through the epoch change that ends a sweep, because reading them from the journal would take
/// most of the pause. What is kept equals what the journal would give, so each role can fall back to that by itself.
/// </summary>
internal static class KeptForSweep
{
    /// <summary>The name under which the learner leaves the places of all checkpoints to the acceptor.</summary>
    public const string Checkpoints = "checkpoints";

    /// <summary>The same places, for the router.</summary>
    public const string Executed = "executed";

    /// <summary>Whether nothing but a sweep can have changed the journal between these epochs.</summary>
    public static bool IsValid(Epoch before, Epoch next) => next.Number == before.Number + 1 && !next.IsJoint
        && (next.Generation == before.Generation || next.Generation.SweptEpoch == next.Number);

    public static void Keep(ReplicaContext context, string name, object table, FrozenKeys frozen) =>
        context.KeepForNextEpoch(name, new StrongBox<Entry?>(new Entry(context.Epoch, table, frozen.Keys)));

    /// <summary>Removes the table, so that it does not use memory until the next epoch.</summary>
    /// <returns>The table and the keys to erase from it; null if the role must read the journal.</returns>
    public static (T Table, IReadOnlySet<ObjectKey> Erased)? Take<T>(ReplicaContext context, string name)
    {
        if (context.KeptFromLastEpoch<StrongBox<Entry?>>(name) is not { Value: { } kept } box)
        {
            return null;
        }

        box.Value = null;
        var isErased = context.Epoch.Generation != kept.Epoch.Generation;
        return IsValid(kept.Epoch, context.Epoch)
            ? ((T)kept.Table, isErased ? kept.Frozen : new HashSet<ObjectKey>())
            : null;
    }

    private sealed record Entry(Epoch Epoch, object Table, IReadOnlySet<ObjectKey> Frozen);
}
