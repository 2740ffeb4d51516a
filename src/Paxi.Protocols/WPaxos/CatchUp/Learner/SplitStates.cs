using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Splits an <see cref="ObjectState"/> that exceeds a network frame into the key's data and its
/// <see cref="StateHeader"/>, and joins the two again. A key with all its versions fits into a frame, and so does a
/// header, but not always both together. If a part is lost, the receiver requests the state again.
/// </summary>
internal sealed class SplitStates
{
    /// <summary>The last part from each member that still lacks its counterpart.</summary>
    private readonly Dictionary<ReplicaId, StatePart> _pending = [];

    public static IWireMessage[] Split(ObjectState state)
    {
        if (state.State.Length <= WPaxosWire.MaxPartBytes)
        {
            return [state];
        }

        var data = WPaxosWire.ReadHeader(state.State).State;
        return
        [
            new StatePart(state.From, state.Place, IsHeader: true, state.State[..^data.Length]),
            new StatePart(state.From, state.Place, IsHeader: false, data),
        ];
    }

    /// <summary>Returns the state once both parts are here. Any two answers for one slot match.</summary>
    public ObjectState? Join(StatePart part)
    {
        if (!_pending.Remove(part.From, out var other) || other.Place != part.Place || other.IsHeader == part.IsHeader)
        {
            _pending[part.From] = part;
            return null;
        }

        var (header, data) = part.IsHeader ? (part, other) : (other, part);
        return new ObjectState(part.From, part.Place, (byte[])[.. header.Bytes.Span, .. data.Bytes.Span]);
    }
}
