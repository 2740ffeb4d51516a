using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The sender can enter an epoch with a placement. Replicas only answer it, because release da70e9b6
/// asks every voter before it proposes the first placement. The tags of the messages that are registered after it
/// depend on its tag.
/// </summary>
internal sealed record PlacementSupported(ReplicaId From, bool WantsReply) : IWireMessage
{
    public static void Register(WireRegistry registry, byte tag) => registry.Register<PlacementSupported>(
        tag, KernelRoles.Epochs, static (message, writer) => writer.Bool(message.WantsReply),
        static (ref reader, from) => new(from, reader.Bool()));
}
