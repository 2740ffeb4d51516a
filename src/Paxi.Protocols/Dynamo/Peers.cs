using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// The local failure detector (Dynamo, section 4.8.3). Only replies count, so a one-way link counts as broken. Silence
/// is measured in timer ticks, so that a pause of this process does not make it suspect its peers.
/// </summary>
internal sealed class Peers(ReplicaContext context)
{
    public const int TicksToSuspect = 4;

    public const int TicksToGiveUp = 5 * TicksToSuspect;

    private const int MaxSlack = 3 * TicksToSuspect;

    /// <summary>
    /// Each member's recent reply time in ticks, which is added to its timeout. Otherwise a distant member would be
    /// suspected on every request, and stand-ins without the data would answer for it.
    /// </summary>
    private readonly double[] _slack = new double[context.Members.Length];

    private readonly int[] _silentTicks = new int[context.Members.Length];
    private VoteSet _awaitingReply;

    /// <summary>The members that have timed out. The next nodes on the ring stand in for them.</summary>
    public VoteSet Suspected { get; private set; }

    /// <summary>The members that have been silent so long that a membership change does not wait for them.</summary>
    public VoteSet Gone { get; private set; }

    public void Expect(int member) => _awaitingReply = _awaitingReply.With(member);

    public void Answered(int member)
    {
        _slack[member] = Gone.Contains(member) ? 0 : Math.Clamp(_silentTicks[member] - 1, _slack[member], MaxSlack);
        (_silentTicks[member], _awaitingReply, Suspected, Gone) =
            (0, _awaitingReply.Without(member), Suspected.Without(member), Gone.Without(member));
    }

    public void Tick()
    {
        foreach (var member in _awaitingReply)
        {
            var ticks = _silentTicks[member] = Math.Min(_silentTicks[member], TicksToGiveUp) + 1;

            // The slack decays slowly, so that one late reply does not lengthen the timeout forever.
            _slack[member] *= 0.995;
            Suspected = ticks > TicksToSuspect + _slack[member] ? Suspected.With(member) : Suspected;
            Gone = ticks > TicksToGiveUp ? Gone.With(member) : Gone;
            context.Links.Send(context.Members[member], new Ping(context.Self));
        }
    }
}
