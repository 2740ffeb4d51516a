using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Wire;

/// <summary>
/// The allowlist of control-plane messages, which Hyperion serializes. It is the same in every node and tool.
/// </summary>
internal static class KernelMessages
{
    /// <summary>The order of registration determines the type numbers on the wire.</summary>
    internal static ControlMessageTypes Control { get; } = CreateControl();

    private static ControlMessageTypes CreateControl()
    {
        var types = new ControlMessageTypes();
        types.Add(typeof(StatusRequest));
        types.Add(typeof(ReplicaStatus));
        types.Add(typeof(InjectFault), typeof(CrashFault), typeof(DropFault), typeof(SlowFault), typeof(FlakyFault));
        types.Add(typeof(FaultInjected));
        types.Add(typeof(EpochRequest));
        types.Add(typeof(EpochView), typeof(ReplicaId[]));
        types.Add(typeof(ChangeMembers));
        types.Add(typeof(ChangeEnded));
        return types;
    }
}
