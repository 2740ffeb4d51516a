using Akka.Actor;
using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>Passes the learner's requests for cleanup slots (ReceiptCleanup.cs) to the owner actors.</summary>
internal sealed class RouterCleanups(RouterContext router, OwnerPool owners)
{
    /// <summary>The limit for the objects that one request acquires. The learner repeats it.</summary>
    private const int MaxAcquired = 256;

    public void OnDue(CleanupsDue due)
    {
        var acquired = 0;
        foreach (var cleanup in due.Objects)
        {
            var key = cleanup.Last.Object;
            var (row, voters) = (owners.Table[key], router.VotersOf(key));
            if (row.IsOwned && voters.CanCommit)
            {
                owners.Claim(key).Tell(cleanup, router.Actor);
                continue;
            }

            // An idle object waits for its last owner to restart, so that it stays in its zone, unless that is removed.
            var last = Ballot.Max(cleanup.Last.Ballot, row.Ballot).Owner;
            var owner = router.Quorums.IndexOf(last) >= 0 ? last : voters.FallbackOwner(key, last.Zone);
            var isWanted = due.AreUrgent || owner == router.Self;
            if (isWanted && voters.CanPrepare && !voters.IsGone(router.Self) && acquired++ < MaxAcquired)
            {
                owners.TakeOver(key);
            }
        }
    }
}
