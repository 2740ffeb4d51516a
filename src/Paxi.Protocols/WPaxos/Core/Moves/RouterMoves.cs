using System.Diagnostics;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides when this replica hands an object over: to the zone that uses it, or back to its home zone. A move is a
/// <see cref="Handover"/>, after which the receiver steals the object as usual, so it never affects what is decided.
/// </summary>
internal sealed class RouterMoves
{
    private readonly RouterContext _router;
    private readonly OwnerTable _table;
    private readonly Func<ObjectKey, bool> _hasHolder;

    /// <summary>Null unless the steal policy needs it.</summary>
    private readonly ZoneDemand? _demand;

    /// <param name="hasHolder">Whether an object is a lock or has a time to live, and so stays near its client.</param>
    /// <param name="isReserved">Whether a transaction is using an object.</param>
    public RouterMoves(
        RouterContext router, OwnerTable table, Func<ObjectKey, bool> hasHolder, Func<ObjectKey, bool> isReserved)
    {
        _router = router;
        _table = table;
        _hasHolder = hasHolder;
        _demand = router.Options is { IsAdaptive: true, Policy: StealPolicies.Share, OwnPolicy: null }
            ? new ZoneDemand(router.Self, router.Options.ElectionTimeout, router.Now)
            : null;
        Handovers = new ObjectMoves(router, table, _demand, hasHolder);
        Returns = new HomeReturns(router, table, Handovers, isReserved);
    }

    public ObjectMoves Handovers { get; }

    public HomeReturns Returns { get; }

    public void Receive(IMoveMessage message)
    {
        switch (message)
        {
            case ReadByQuorum read:
                OnReadByQuorum(read);
                break;
            case Demand demand:
                if (_router.IsFromMember(demand.From))
                {
                    _demand?.Hear(demand, _router.Now);
                }

                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>Counts a request that a client has sent to this replica, for the demand of its zone.</summary>
    public void CountClientRequest() => _demand?.Count();

    /// <summary>Tells the other replicas how many requests this one gets, if the steal policy needs that.</summary>
    public void ReportDemand()
    {
        if (_demand?.Tick(_router.Now) is { } demand)
        {
            _router.Replica.Links.Broadcast(demand);
        }
    }

    public void OnTick()
    {
        Handovers.EndIdlePeriods();
        Returns.OnTick();
    }

    public (string, object)[] Status() => [("away-from-home", Returns.Count)];

    /// <summary>
    /// Counts another replica's quorum reads for the steal policy. It records the ballot first, because a restarted
    /// replica has no rows for its objects, and must still hand them over.
    /// </summary>
    private void OnReadByQuorum(ReadByQuorum read)
    {
        foreach (var (key, ballot) in read.Objects.Where(read => !_hasHolder(read.Object)))
        {
            _table.See(key, ballot, _router.Now);
            if (_table[key].Ballot == ballot)
            {
                Handovers.Count(key, ballot, read.Reader);
                Returns.OnUsed(key);
            }
        }
    }
}
