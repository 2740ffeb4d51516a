using Paxi.Actors.Wire;

namespace Paxi.Actors.Simple;

/// <summary>
/// The base of the messages that a <see cref="SimpleReplica"/> sends. Declare each as a sealed record with a
/// <see cref="MessageTagAttribute"/>, and give the replica a method <c>On</c> that takes it. The binary form is derived
/// from the record's fields.
/// </summary>
/// <remarks>
/// A field may be an integer, <see cref="double"/>, <see cref="bool"/>, <see cref="string"/>, byte array,
/// <c>ReadOnlyMemory&lt;byte&gt;</c>, enum, <see cref="ReplicaId"/>, <see cref="Ballot"/>,
/// <see cref="StateMachines.ObjectKey"/>, <see cref="Commands.Batch"/> or <see cref="Logs.LogEntry"/>, or a sealed
/// record, struct, array, <see cref="List{T}"/> or <see cref="IReadOnlyList{T}"/> of these. Each may be nullable.
/// Do not change a list or array after sending it, because it is serialized later.
/// </remarks>
/// <example><code>[MessageTag(43)] public sealed record Vote(long Term, bool Granted) : Message;</code></example>
public abstract record Message : IWireMessage
{
    /// <summary>The replica that sent the message. It is set when the message is sent.</summary>
    [field: NonSerialized]
    public ReplicaId From { get; init; }

    int IWireMessage.SizeHint => PlainCodec.For(GetType()).SizeOf(this);
}
