using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Moves the data to the new ring in a joint epoch (Dynamo, section 4.9).
/// <code>
/// an old voter   Handing over --has pushed every partition to the new ring--> Handed over, which its Pong reports
/// every voter    Waiting --the old voters have handed over, except for a minority that is gone--> Synced
/// </code>
/// </summary>
internal sealed class RingChange(
    ReplicaContext context, DynamoOptions options, Placement placement, RowTable table, Peers peers,
    ReplicaSynchronizer synchronizer)
{
    /// <summary>The members that are known to have handed over, this node included. It only grows.</summary>
    private VoteSet _handedOver;

    /// <summary>Whether the epochs role has been told that this node is synced.</summary>
    private bool _isSynced;

    public bool HasHandedOver => _handedOver.Contains(placement.Self);

    public void OnHandedOver(int member) => _handedOver = _handedOver.With(member);

    public void Advance()
    {
        if (context.Epoch.Before.Contains(context.Self) && !HasHandedOver)
        {
            HandOver();
        }

        if (_isSynced)
        {
            return;
        }

        if (placement.Self < 0)
        {
            // A node without a vote needs nothing yet. Only the joint epoch says what it will own.
            ReportSynced();
        }
        else if (context.Epoch.IsJoint)
        {
            AwaitOldVoters();
        }
    }

    /// <summary>Pushes to the owners on the new ring, and to stand-ins where fewer than W owners are left.</summary>
    private void HandOver()
    {
        var (missing, hasEnoughTargets) = (new List<(int Member, int Partition)>(), true);
        foreach (var partition in table.Trees.Partitions)
        {
            var list = placement.New(partition);
            var targets = list.First(options.W, peers.Gone).Union(list.Owners.Except(peers.Gone));
            hasEnoughTargets &= list.AreEnough(targets, options.W);
            foreach (var member in targets.Without(placement.Self))
            {
                if (!synchronizer.HasPushed(partition, member))
                {
                    missing.Add((member, partition));
                }
            }
        }

        var ready = missing.Where(one => synchronizer.CanPushTo(one.Member));
        foreach (var group in ready.GroupBy(static one => one.Member))
        {
            synchronizer.BeginPush(group.Key, group.Select(static one => one.Partition));
        }

        if (missing.Count == 0 && hasEnoughTargets)
        {
            OnHandedOver(placement.Self);
        }
    }

    /// <summary>The next tick pings the old voters that have not reported their handover.</summary>
    private void AwaitOldVoters()
    {
        var old = context.Epoch.Before;
        int[] late = [.. old.Select(context.Quorums.IndexOf).Where(member => !_handedOver.Contains(member))];
        Array.ForEach(late, peers.Expect);
        if (late.All(peers.Gone.Contains) && 2 * late.Length < old.Length)
        {
            ReportSynced();
        }
    }

    private void ReportSynced()
    {
        _isSynced = true;
        context.Role(KernelRoles.Epochs).Tell(new Synced(context.Epoch.Number));
    }
}
