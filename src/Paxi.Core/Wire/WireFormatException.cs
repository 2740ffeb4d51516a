using System.Runtime.Serialization;

namespace Paxi.Actors.Wire;

/// <summary>
/// The bytes are malformed or are not a registered message. It is a <see cref="SerializationException"/>, so
/// Akka.Remote drops that one message and keeps the association.
/// </summary>
public sealed class WireFormatException(string message) : SerializationException(message);
