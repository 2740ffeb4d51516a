using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine whose state falls apart into objects, each of which can be ordered, copied and restored by itself.
/// What protocols with an owner per object need. The effect of a command on an object, and its result, must be a
/// function of that command and of the objects that it names alone.
/// </summary>
public interface IObjectStateMachine : IStateMachine
{
    /// <summary>
    /// Adds the objects that the command reads or writes, each once, in ascending order. Looks at nothing but the
    /// command, so that it may be called anywhere.
    /// </summary>
    /// <exception cref="InvalidCommandException">The bytes are no command; the message is for the client.</exception>
    void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects);

    /// <summary>
    /// Whether the command is about the state as a whole, so that <see cref="ListObjects"/> would throw. Looks at
    /// nothing but the command, and never throws. Protocols that take such commands ask this first.
    /// </summary>
    bool TouchesAll(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Writes the state of one object; nothing when it is absent. Equal states write equal bytes. At most
    /// <c>ObjectStates.MaxObjectBytes</c>.
    /// </summary>
    void WriteObject(ObjectKey key, IBufferWriter<byte> state);

    /// <summary>
    /// Replaces the state of one object by what <see cref="WriteObject"/> wrote; by nothing when it is empty.
    /// </summary>
    /// <exception cref="Wire.WireFormatException">
    /// The bytes are no state of an object; the state is as it was.
    /// </exception>
    void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state);

    /// <summary>
    /// Whether the command replaces the whole of its one object, whatever that is. Protocols without an order can do no
    /// other write.
    /// </summary>
    /// <param name="result">Gets the command's result where nobody knows what it found.</param>
    bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => false;

    /// <summary>
    /// Whether a command that overwrites leaves its object absent. Protocols without an order may forget such an object
    /// in time, instead of keeping the command.
    /// </summary>
    bool Removes(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Told once, before the first command, where each object has an order of its own. From then on replicas that hold
    /// the same may have come to it in different orders, so no command's effect may depend on the whole state, such as
    /// its size.
    /// </summary>
    void OrderEachObject()
    {
    }
}
