using Akka.Actor;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Hosting;

/// <summary>Paxi inside an application's own actor system. The extension in Paxi.Actors implements it.</summary>
internal interface IEmbeddedPaxi
{
    private const string Provider = "Paxi.Actors.Hosting.PaxiExtensionProvider, Paxi.Actors";

    PaxiClient Client { get; }

    /// <summary>Loads the extension by name, as Akka does for <c>akka.extensions</c>.</summary>
    /// <param name="user">The call that needs it, for the error message.</param>
    /// <exception cref="InvalidOperationException">The application does not reference Paxi.Actors.</exception>
    static IEmbeddedPaxi Of(ActorSystem system, string user)
    {
        var type = Type.GetType(Provider) ?? throw new InvalidOperationException(
            $"{user} uses the application's own actor system. Add a reference to the package Paxi.Actors.");
        return (IEmbeddedPaxi)((IExtensionId)Activator.CreateInstance(type)!).Apply(system);
    }

    /// <param name="failure">The status to report when the replica is unhealthy.</param>
    Task<HealthCheckResult> CheckReplicaAsync(HealthStatus failure, CancellationToken cancellation);
}
