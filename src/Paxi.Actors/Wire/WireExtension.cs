using Akka.Actor;

namespace Paxi.Actors.Wire;

/// <summary>Gives the message registry to the serializers, and counts refused messages.</summary>
internal sealed class WireExtension : IExtension
{
    private readonly WireState _state;

    internal WireExtension(ActorSystem system) => _state = WireState.Of(system);

    /// <summary>
    /// The message types that this system accepts. Before <see cref="Attach"/>, it is null, and only client messages
    /// and <see cref="IControlMessage"/>s are accepted.
    /// </summary>
    public WireRegistry? Registry => (WireRegistry?)_state.Envelopes;

    /// <summary>The record of incoming messages that were refused.</summary>
    public Refusals Refusals => _state.Refusals;

    /// <summary>Returns the extension of a system, and creates it on first use.</summary>
    public static WireExtension Get(ActorSystem system) => system.WithExtension<WireExtension, WireExtensionProvider>();

    /// <summary>Sets the registry. Call it once for each system, before the first message.</summary>
    public static void Attach(ActorSystem system, WireRegistry registry) => Get(system)._state.Envelopes = registry;
}

/// <summary>Registers <see cref="WireExtension"/> with Akka.</summary>
internal sealed class WireExtensionProvider : ExtensionIdProvider<WireExtension>
{
    public override WireExtension CreateExtension(ExtendedActorSystem system) => new(system);
}
