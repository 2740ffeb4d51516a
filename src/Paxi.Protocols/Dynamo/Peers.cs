using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Who answers, as this replica alone sees it (Dynamo, section 4.8.3). Only answers count, so a link that works one
/// way is a broken one. Silence is counted in ticks: a pause of this process says nothing of the others.
/// </summary>
internal sealed class Peers(ReplicaContext context)
{
    public const int TicksToSuspect = 4;

    public const int TicksToGiveUp = 5 * TicksToSuspect;

    private const int MostSlack = 3 * TicksToSuspect;

    /// <summary>
    /// Ticks that a member's answers have lately taken; it gets so many more. Else one behind a long link would be
    /// suspected with each question, and stand-ins that know nothing would answer for it.
    /// </summary>
    private readonly double[] _slack = new double[context.Members.Length];

    private readonly int[] _ticks = new int[context.Members.Length];
    private VoteSet _owing;

    /// <summary>They get stand-ins.</summary>
    public VoteSet Suspected { get; private set; }

    /// <summary>Silent for so long that a change of the members does not wait for them.</summary>
    public VoteSet Gone { get; private set; }

    public void Expect(int member) => _owing = _owing.With(member);

    public void Answered(int member)
    {
        _slack[member] = Gone.Contains(member) ? 0 : Math.Clamp(_ticks[member] - 1, _slack[member], MostSlack);
        (_ticks[member], _owing, Suspected, Gone) = (0, _owing.Without(member), Suspected.Without(member), Gone.Without(member));
    }

    public void Tick()
    {
        foreach (var member in _owing)
        {
            var ticks = _ticks[member] = Math.Min(_ticks[member], TicksToGiveUp) + 1;
            _slack[member] *= 0.995;
            Suspected = ticks > TicksToSuspect + _slack[member] ? Suspected.With(member) : Suspected;
            Gone = ticks > TicksToGiveUp ? Gone.With(member) : Gone;
            context.Links.Send(context.Members[member], new Ping(context.Self));
        }
    }
}
