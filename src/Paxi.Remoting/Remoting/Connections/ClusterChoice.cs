using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The first cluster ID that a client has seen. The clients that Paxi starts for one actor system and the same
/// addresses share it, because one that starts later could otherwise choose a cluster that has replaced the first.
/// </summary>
internal sealed class ClusterChoice : IExtension
{
    public TaskCompletionSource<ulong?> Pinned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static ClusterChoice Of(ActorSystem system) => system.WithExtension<ClusterChoice, Provider>();

    private sealed class Provider : ExtensionIdProvider<ClusterChoice>
    {
        public override ClusterChoice CreateExtension(ExtendedActorSystem system) => new();
    }
}
