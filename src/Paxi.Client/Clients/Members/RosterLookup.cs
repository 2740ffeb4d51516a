using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>
/// Finds the actor that describes a cluster (the roster), in a server or in an application. The client and the
/// <c>paxi</c> command both use it.
/// </summary>
internal static class RosterLookup
{
    /// <returns>Null if the system has no such actor, or cannot be connected to.</returns>
    /// <exception cref="AskTimeoutException">The system does not answer.</exception>
    public static Task<IActorRef?> FindAsync(
        ActorSystem system, Address address, TimeSpan timeout, CancellationToken cancellation) =>
        FindNamedAsync(system, address, ClusterInfo.ActorName, timeout, cancellation);

    /// <summary>Finds the replica actor, which has the same parent.</summary>
    /// <inheritdoc cref="FindAsync"/>
    public static Task<IActorRef?> FindReplicaAsync(ActorSystem system, Address address, TimeSpan timeout) =>
        FindNamedAsync(system, address, ActorNames.Replica, timeout, default);

    private static async Task<IActorRef?> FindNamedAsync(
        ActorSystem system, Address address, string name, TimeSpan timeout, CancellationToken cancellation)
    {
        // In an application's actor system, the top-level name may belong to the application.
        string[] parents = ContactChannel.SystemOf(address) == PaxiSettings.SystemName
            ? [$"user/{EmbeddedActors.Name}", "user"]
            : [$"user/{EmbeddedActors.Name}"];
        var found = await Task.WhenAll(parents.Select(parent => system
            .ActorSelection($"{address}/{parent}/{name}")
            .Ask<object>(new Identify(null), timeout, cancellation))).ConfigureAwait(false);
        var actor = found.OfType<ActorIdentity>().FirstOrDefault(static one => one.Subject is not null)?.Subject;

        // The answer has the address that the replica announces, which the client has not verified.
        return actor is not null && ContactChannel.IsOne(address)
            ? ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{address}{actor.Path.ToStringWithoutAddress()}")
            : actor;
    }

    public static bool IsEmbedded(IActorRef roster) => roster.Path.Parent.Name == EmbeddedActors.Name;

    /// <returns>Null if the answer is not a description.</returns>
    /// <exception cref="AskTimeoutException">The actor does not answer.</exception>
    public static async Task<ClusterInfo?> DescribeAsync(
        IActorRef roster, TimeSpan timeout, CancellationToken cancellation) =>
        await roster.Ask<object>(ClusterInfo.Question, timeout, cancellation).ConfigureAwait(false) is string json
            ? ClusterInfo.Parse(json)
            : null;
}
