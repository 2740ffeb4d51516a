using Paxi.Actors.Replicas;

namespace Paxi.Node.Common;

/// <summary>How a cluster's protocol orders commands, as far as the output for users depends on it.</summary>
internal static class ClusterOrder
{
    /// <summary>Whether commands are decided in slots. If not, any replica serves any key.</summary>
    public static bool HasSlots(string algorithm) =>
        KnownProtocols.Named(algorithm)?.Promises.Order is null or CommandOrder.Slots;

    /// <summary>Whether an object belongs to a group, whose leader owns it.</summary>
    public static bool MovesObjects(string algorithm) =>
        KnownProtocols.Named(algorithm)?.Promises.MovesObjects == true;

    /// <summary>Whether there is no leader or owner to ask for.</summary>
    public static bool IsLeaderless(string algorithm) =>
        !HasSlots(algorithm) || KnownProtocols.Named(algorithm)?.Promises.Leaderless == true;
}
