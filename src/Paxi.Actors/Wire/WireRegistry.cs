namespace Paxi.Actors.Wire;

/// <summary>Writes the message's binary form.</summary>
public delegate void WireEncoder<in T>(T message, WireWriter writer) where T : class, IWireMessage;

/// <summary>Reads the message; <paramref name="from"/> is the replica whose envelope holds it.</summary>
public delegate T WireDecoder<out T>(ref WireReader reader, ReplicaId from) where T : class, IWireMessage;

/// <summary>
/// The closed list of message types. A type can be sent once it is registered with the role that receives it. A
/// data-plane type has its own binary format; a control-plane type is serialized by Hyperion. Nodes agree as
/// long as they register the same protocols in the same order.
/// </summary>
public sealed partial class WireRegistry
{
    /// <summary>Registers a message type with its own encoder and decoder.</summary>
    /// <param name="tag">
    /// A unique tag from 32 to 255; those from 1 to 31 belong to the roles that all protocols share. The replica also
    /// uses the highest free tag, so count upwards.
    /// </param>
    /// <param name="role">The role that receives the message.</param>
    public void Register<T>(byte tag, string role, WireEncoder<T> encode, WireDecoder<T> decode)
        where T : class, IWireMessage =>
        Add(new Entry(typeof(T), tag, role, (message, writer) => encode((T)message, writer),
            (ref WireReader reader, ReplicaId from) => decode(ref reader, from)));

    /// <summary>
    /// Registers a type whose binary form is derived from its fields. Unlike with <see cref="RegisterCold"/>, they may
    /// hold batches and log entries; such a type must also implement <see cref="IWireMessage.SizeHint"/>.
    /// </summary>
    /// <param name="tag">As for <see cref="Register"/>.</param>
    /// <param name="role">The role that receives the message.</param>
    /// <exception cref="ArgumentException">The type, or one inside it, is not plain data.</exception>
    public void RegisterPlain<T>(byte tag, string role) where T : class, IWireMessage =>
        RegisterPlain(typeof(T), tag, role, static (message, _) => message);

    /// <param name="received">Completes a message with the replica that sent it.</param>
    internal void RegisterPlain(Type type, byte tag, string role, Func<IWireMessage, ReplicaId, IWireMessage> received)
    {
        var codec = PlainCodec.For(type);
        Add(new Entry(type, tag, role, codec.Write,
            (ref WireReader reader, ReplicaId from) => received((IWireMessage)codec.Read(ref reader)!, from)));
    }

    /// <summary>
    /// Registers a control-plane message, which Hyperion serializes inside an envelope. It must be a public or internal
    /// sealed record of plain data.
    /// </summary>
    /// <param name="role">The role that receives the message.</param>
    /// <param name="parts">The types that its fields of an abstract type may hold.</param>
    /// <exception cref="ArgumentException">The type, or one inside it, is not plain data.</exception>
    public void RegisterCold<T>(string role, params ReadOnlySpan<Type> parts) where T : class, IWireMessage
    {
        if (_codec.IsValueCreated)
        {
            throw new InvalidOperationException($"{typeof(T).Name} is registered after the first control message");
        }

        _coldTypes.Add(typeof(T), parts);
        Add(new Entry(typeof(T), 0, role, null, null));
    }
}
