using Akka.Actor;

namespace Paxi.Actors.StoreGates;

/// <summary>Passes notifications from a replica to the clients in the same actor system. Thread-safe.</summary>
internal sealed class LocalStore : IExtension
{
    /// <summary>
    /// Raised when the store's revision changes, on the thread that executes commands. A handler must not block or
    /// throw.
    /// </summary>
    public event Action? Advanced;

    public static LocalStore Of(ActorSystem system) => system.WithExtension<LocalStore, Provider>();

    public void Advance() => Advanced?.Invoke();

    private sealed class Provider : ExtensionIdProvider<LocalStore>
    {
        public override LocalStore CreateExtension(ExtendedActorSystem system) => new();
    }
}
