using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Owners.RouterState;
using Paxi.Protocols.WPaxos.Owners.Routing;

namespace Paxi.Protocols.WPaxos.Owners.Takeovers;

/// <summary>
/// Takes over the objects of replicas that have left (orphans). While a zone leaves, requested objects move to the
/// remaining replicas (<see cref="Routes.Successor"/>). The others follow when the new epoch begins: each replica scans
/// its acceptor's table for orphans, and takes those for which it is the fallback owner, a bounded number at a time.
/// Phase 1 in the joint epoch would not help, because all ownership ends when the quorums change.
/// </summary>
internal sealed class Inheritance(RouterContext router, OwnerPool owners)
{
    /// <summary>The limit for the orphans in phase 1 at a time.</summary>
    private const int MaxInheriting = 64;

    private readonly Queue<ObjectKey> _orphans = new();
    private readonly HashSet<ObjectKey> _inheriting = [];
    private int? _nextOrphan;
    private bool _isAskingOrphans;

    /// <summary>Whether the table was searched since the quorums last changed, and nothing is left to do.</summary>
    public bool IsComplete
    {
        get => field && _orphans.Count == 0 && _inheriting.Count == 0;
        set;
    }

    public void Begin()
    {
        var epoch = router.Replica.Epoch;
        if (!IsComplete && !epoch.IsJoint && epoch.Number > 1 && epoch.Voters.Contains(router.Self))
        {
            _nextOrphan = 0;
            Inherit();
        }
    }

    public void OnOrphans(OrphansKnown known)
    {
        (_isAskingOrphans, _nextOrphan, IsComplete) = (false, known.Next, known.Next is null);
        foreach (var key in known.Objects)
        {
            if (router.VotersOf(key).FallbackOwner(key) == router.Self)
            {
                _orphans.Enqueue(key);
            }
        }

        Inherit();
    }

    public void Inherit()
    {
        while (_inheriting.Count < MaxInheriting && _orphans.TryPeek(out var key) && router.VotersOf(key).CanPrepare)
        {
            _orphans.Dequeue();
            var row = owners.Table[key];
            if (row.IsOwned || (!row.Ballot.IsZero && router.Quorums.IndexOf(row.Ballot.Owner) >= 0)
                || owners.Table.Find(key) is { IsPreparing: true })
            {
                // A request has already caused a takeover.
                continue;
            }

            _inheriting.Add(key);
            owners.TakeOver(key);
        }

        if (_orphans.Count == 0 && _nextOrphan is { } next && !_isAskingOrphans)
        {
            _isAskingOrphans = true;
            router.Tell(WPaxosRoles.Acceptor, new OrphansQuery(next));
        }
    }

    /// <summary>
    /// Called when phase 1 for the object has ended: won here, won elsewhere, or given up. In the last case, the first
    /// request starts it again.
    /// </summary>
    /// <param name="isOurs">This replica has won.</param>
    public void End(ObjectKey key, bool isOurs)
    {
        if (_inheriting.Remove(key))
        {
            if (isOurs)
            {
                router.Counts.Inherited.Add();
            }

            Inherit();
        }
    }
}
