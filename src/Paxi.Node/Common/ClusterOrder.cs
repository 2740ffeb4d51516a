using Paxi.Actors.Replicas;
using Paxi.Protocols;

namespace Paxi.Node.Rest;

/// <summary>What a deployment's protocol orders, as far as people see it.</summary>
internal static class ClusterOrder
{
    /// <summary>Whether commands have slots, and somebody decides them; without, any replica serves any key.</summary>
    public static bool HasSlots(string algorithm) =>
        !ProtocolList.All.Any(protocol => protocol.Name == algorithm && protocol.Promises.Order != CommandOrder.Slots);

    /// <summary>Whether an object belongs to a group, whose leader owns it.</summary>
    public static bool MovesObjects(string algorithm) =>
        ProtocolList.All.Any(protocol => protocol.Name == algorithm && protocol.Promises.MovesObjects);

    /// <summary>Whether there is no leader or owner to ask for.</summary>
    public static bool IsLeaderless(string algorithm) =>
        !HasSlots(algorithm) || ProtocolList.All.Any(protocol => protocol.Name == algorithm && protocol.Promises.Leaderless);
}
