using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The objects of replicas that have left. While a zone leaves, those that are asked for go to replicas that stay (<see cref="Routes.Successor"/>); when the new epoch begins, the others follow without
/// being asked for: each replica looks through its acceptor's table for objects whose owner is no voter any more and takes those that it is the heir of, a bounded number at a time. Phase 1 in the joint
/// epoch would not do: the roles start anew with each epoch and own nothing then.
/// </summary>
internal sealed class Inheritance(RouterContext router, OwnerPool owners)
{
    /// <summary>Phases 1 for inherited objects under way at a time.</summary>
    private const int MaxInheriting = 64;

    private readonly Queue<ObjectKey> _orphans = new();
    private readonly HashSet<ObjectKey> _inheriting = [];
    private int? _nextOrphan;
    private bool _isAskingOrphans;

    public void Begin()
    {
        var epoch = router.Replica.Epoch;
        if (!epoch.IsJoint && epoch.Number > 1 && epoch.Voters.Contains(router.Self))
        {
            _nextOrphan = 0;
            Inherit();
        }
    }

    public void OnOrphans(OrphansKnown known)
    {
        (_isAskingOrphans, _nextOrphan) = (false, known.Next);
        foreach (var key in known.Objects)
        {
            if (router.Neighbours.Heir(key) == router.Self)
            {
                _orphans.Enqueue(key);
            }
        }

        Inherit();
    }

    public void Inherit()
    {
        while (router.Neighbours.CanPrepare && _inheriting.Count < MaxInheriting && _orphans.TryDequeue(out var key))
        {
            var row = owners.Table[key];
            if (row.IsOwned || (!row.Ballot.IsZero && router.Quorums.IndexOf(row.Ballot.Owner) >= 0) || owners.Table.Find(key) is { IsPreparing: true })
            {
                // A request came first.
                continue;
            }

            _inheriting.Add(key);
            owners.Take(key);
        }

        if (_orphans.Count == 0 && _nextOrphan is { } next && !_isAskingOrphans)
        {
            _isAskingOrphans = true;
            router.Tell(WPaxosRoles.Acceptor, new OrphansQuery(next));
        }
    }

    /// <summary>Phase 1 for the object has ended: here, or elsewhere, or not at all; then the first request begins it again.</summary>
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
