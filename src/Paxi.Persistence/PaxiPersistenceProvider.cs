using Akka.Actor;

namespace Paxi.Persistence;

/// <summary>
/// Adds the plugins to an actor system that is configured by HOCON alone. Users write the name of this class in
/// <c>akka.extensions</c>, so it must not change. Akka reads a plugin's section before it creates the plugin, which
/// therefore cannot add its own defaults.
/// </summary>
internal sealed class PaxiPersistenceProvider : ExtensionIdProvider<PaxiPersistenceProvider.Plugins>
{
    public override Plugins CreateExtension(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(PluginDefaults.All);

        // A missing or unknown setting fails the start of the actor system here, instead of each recovery.
        _ = StoreConnection.Of(system);
        return new Plugins();
    }

    internal sealed class Plugins : IExtension;
}
