using Akka.Actor;

namespace Paxi.Actors.StoreGates;

/// <summary>What the replica of an actor system tells the clients in it. Thread-safe.</summary>
internal sealed class LocalStore : IExtension
{
    /// <summary>
    /// The store is at another revision. Raised on the thread that executes: a handler must not block or throw.
    /// </summary>
    public event Action? Advanced;

    public static LocalStore Of(ActorSystem system) => system.WithExtension<LocalStore, Provider>();

    public void Advance() => Advanced?.Invoke();

    private sealed class Provider : ExtensionIdProvider<LocalStore>
    {
        public override LocalStore CreateExtension(ExtendedActorSystem system) => new();
    }
}
