using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>Passes the learner's requests for cleanup slots (ReceiptCleanup.cs) to the owner actors.</summary>
internal sealed class RouterCleanups(RouterContext router, OwnerPool owners)
{
    public void OnDue(CleanupsDue due)
    {
        foreach (var cleanup in due.Objects)
        {
            if (owners.Table[cleanup.Object].IsOwned && router.VotersOf(cleanup.Object).CanCommit)
            {
                owners.Claim(cleanup.Object).Tell(cleanup, router.Actor);
            }
        }
    }
}
