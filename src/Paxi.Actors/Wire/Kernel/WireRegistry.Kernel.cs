using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Wire;

/// <content>
/// Registers the messages of every part of a replica. It depends on all of those parts, so it has its own folder.
/// </content>
public sealed partial class WireRegistry
{
    /// <summary>Creates a registry with the message types of the shared roles and of the protocol.</summary>
    public static WireRegistry Of(IProtocol protocol)
    {
        var registry = new WireRegistry();
        GatewayWire.Register(registry);
        EpochWire.Register(registry);
        MachineHeartbeat.Register(registry);
        RefusalWire.Register(registry);
        LevelAgreementNote.Register(registry);
        protocol.RegisterMessages(registry);
        QuotaNote.Register(registry);
        RangeWire.Register(registry);
        LockUsageNote.Register(registry);
        if (protocol.Promises.ErasesKeys)
        {
            // No message has this tag, but the next ones must keep theirs.
            registry.Reserve(RangeWire.FreeTag(registry));
            HistoryRequest.Register(registry, RangeWire.FreeTag(registry));
            HistoryPage.Register(registry, RangeWire.FreeTag(registry));
            LevelSupported.Register(registry, RangeWire.FreeTag(registry));
        }

        DiskNote.Register(registry);

        // Free tags are assigned in order, and the messages above must keep theirs.
        if (protocol.Promises is { HasLevels: true, ErasesKeys: false })
        {
            LevelSupported.Register(registry, RangeWire.FreeTag(registry));
        }

        if (IInstallsState.Of(protocol) is not null)
        {
            InitialPartRequest.Register(registry, RangeWire.FreeTag(registry));
            InitialPart.Register(registry, RangeWire.FreeTag(registry));
        }

        return registry;
    }
}
