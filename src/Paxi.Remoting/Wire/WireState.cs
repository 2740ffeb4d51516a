using Akka.Actor;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Wire;

/// <summary>The state that the serializers of one actor system share. Thread-safe.</summary>
internal sealed class WireState : IExtension
{
    private volatile IEnvelopeCodec? _envelopes;

    private WireState(ActorSystem system)
    {
        Refusals = new Refusals(system);
        _envelopes = system.Settings.Setup.Get<ReplicaSetup>() is { HasValue: true } setup ? setup.Value.Codec : null;
    }

    /// <summary>Null while the system hosts no replica.</summary>
    public IEnvelopeCodec? Envelopes
    {
        get => _envelopes;
        set => _envelopes = value;
    }

    public Refusals Refusals { get; }

    public static WireState Of(ActorSystem system) => system.WithExtension<WireState, Provider>();

    private sealed class Provider : ExtensionIdProvider<WireState>
    {
        public override WireState CreateExtension(ExtendedActorSystem system) => new(system);
    }
}

/// <summary>Writes and reads envelopes. Only a replica can, since it knows the messages of its protocol.</summary>
internal interface IEnvelopeCodec
{
    void Write(Envelope envelope, WireWriter writer);

    /// <exception cref="WireFormatException">The bytes are not an envelope.</exception>
    Envelope Read(ref WireReader reader, Refusals refusals);
}
