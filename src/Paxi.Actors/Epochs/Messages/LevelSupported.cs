using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The highest format version (<see cref="Epoch.Level"/>) that the sender supports. It precedes each
/// <see cref="EpochIdentity"/>, unless the sender already votes at that level.
/// </summary>
internal sealed record LevelSupported(ReplicaId From, byte Level) : IWireMessage
{
    public static void Register(WireRegistry registry, byte tag) => registry.Register<LevelSupported>(
        tag, KernelRoles.Epochs, static (message, writer) => writer.Byte(message.Level),
        static (ref reader, from) => new(from, reader.Byte()));
}
