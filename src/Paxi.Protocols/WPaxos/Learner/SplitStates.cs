using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Splits an <see cref="ObjectState"/> that exceeds a network frame into the key's data and its tie (the transaction
/// record that locks it), and joins the two again. A key with all its versions fits into a frame, and so does a tie,
/// but not always both together. If a part is lost, the receiver requests the state again.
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

        var data = WPaxosWire.ReadTie(state.State).State;
        return
        [
            new StatePart(state.From, state.Place, IsTie: true, state.State[..^data.Length]),
            new StatePart(state.From, state.Place, IsTie: false, data),
        ];
    }

    /// <summary>Returns the state once both parts are here. A slot has one tie, so any two answers match.</summary>
    public ObjectState? Join(StatePart part)
    {
        if (!_pending.Remove(part.From, out var other) || other.Place != part.Place || other.IsTie == part.IsTie)
        {
            _pending[part.From] = part;
            return null;
        }

        var (tie, data) = part.IsTie ? (part, other) : (other, part);
        return new ObjectState(part.From, part.Place, (byte[])[.. tie.Bytes.Span, .. data.Bytes.Span]);
    }
}
