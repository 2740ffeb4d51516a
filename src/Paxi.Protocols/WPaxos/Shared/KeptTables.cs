using System.Runtime.CompilerServices;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos.Shared;

/// <summary>
/// Keeps tables in memory through an epoch change, because reading them from the journal would take most of the pause.
/// What is kept agrees with the journal, so each role can fall back to that by itself.
/// </summary>
internal static class KeptTables
{
    /// <summary>The name under which the learner leaves the places of all checkpoints to the acceptor.</summary>
    public const string Checkpoints = "checkpoints";

    /// <summary>The same places, for the router.</summary>
    public const string Executed = "executed";

    /// <summary>Whether a role that stops should keep its table.</summary>
    public static bool AreWanted(ReplicaContext context, FrozenKeys frozen) =>
        context.NextEpoch is { } next && context.HasKeyValueStore && (frozen.IsSealed || next.Placement is not null);

    /// <summary>The keys that the next epoch erases from the journal; null if it may change anything else.</summary>
    public static IReadOnlySet<ObjectKey>? ErasedBetween(Epoch before, Epoch next, FrozenKeys frozen) =>
        next.Generation == before.Generation ? new HashSet<ObjectKey>()
        : frozen.IsSealed && next.Number == before.Number + 1 && next.Generation.SweptEpoch == next.Number ? frozen.Keys
        : null;

    public static void Keep(ReplicaContext context, string name, object table, FrozenKeys frozen) =>
        context.KeepForNextEpoch(name, new StrongBox<Entry?>(new Entry(context.Epoch, table, frozen)));

    /// <summary>Removes the table, so that it does not use memory until the next epoch.</summary>
    /// <returns>The table and the keys to erase from it; null if the role must read the journal.</returns>
    public static (T Table, IReadOnlySet<ObjectKey> Erased)? Take<T>(ReplicaContext context, string name)
    {
        if (context.KeptFromLastEpoch<StrongBox<Entry?>>(name) is not { Value: { } kept } box)
        {
            return null;
        }

        box.Value = null;
        return ErasedBetween(kept.Epoch, context.Epoch, kept.Frozen) is { } erased ? ((T)kept.Table, erased) : null;
    }

    private sealed record Entry(Epoch Epoch, object Table, FrozenKeys Frozen);
}
