using System.Collections.Concurrent;
using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The first cluster ID that a client has seen. The clients that Paxi starts for one actor system and the same
/// addresses share it, because one that starts later could otherwise choose a cluster that has replaced the first.
/// </summary>
internal sealed class ClusterChoice
{
    public TaskCompletionSource<ulong?> Pinned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="system">The application's actor system.</param>
    /// <param name="connectionString">Empty for the system's own replica or <c>paxi.address</c>.</param>
    public static ClusterChoice Of(ActorSystem system, string connectionString = "") =>
        system.WithExtension<Choices, Provider>().ByString.GetOrAdd(connectionString, static _ => new ClusterChoice());

    private sealed class Choices : IExtension
    {
        public ConcurrentDictionary<string, ClusterChoice> ByString { get; } = new(StringComparer.Ordinal);
    }

    private sealed class Provider : ExtensionIdProvider<Choices>
    {
        public override Choices CreateExtension(ExtendedActorSystem system) => new();
    }
}
