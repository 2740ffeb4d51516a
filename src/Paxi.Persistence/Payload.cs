using Akka.Actor;
using Akka.Serialization;
using Paxi.Actors.Wire;

namespace Paxi.Persistence;

/// <summary>An event or a snapshot as the application's serializer has encoded it.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, ReadOnlyMemory<byte> Bytes)
{
    /// <param name="fallback">The name of the serializer for types without a binding, or null for Akka's.</param>
    public static Payload Of(object value, ExtendedActorSystem system, string? fallback)
    {
        var serializer = system.Serialization.FindSerializerFor(value, fallback);

        // Without the transport, actor references would be stored without their address.
        var bytes = Serialization.WithTransport(
            system, (serializer, value), static state => state.serializer.ToBinary(state.value));
        return new Payload(serializer.Identifier, Serialization.ManifestFor(serializer, value) ?? "", bytes);
    }

    public static Payload Read(ref WireReader reader) => new((int)reader.UInt32(), reader.Text(), reader.Bytes());

    public void Write(WireWriter writer)
    {
        writer.UInt32((uint)SerializerId);
        writer.Text(Manifest);
        writer.Bytes(Bytes.Span);
    }

    public object Deserialize(ActorSystem system) =>
        system.Serialization.Deserialize(Bytes.ToArray(), SerializerId, Manifest);
}
