using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tells the clients of this replica which of their commands lack a quorum. While the replica serves other keys, it
/// also refuses the commands that no reachable replica can serve, so that the client can retry them apart from the
/// others. It sees a request only once, before any routing, so a refused attempt has no effect. A wrong suspicion
/// costs only time.
/// </summary>
internal sealed class QuorumFilter(RouterContext router, OwnerPool owners)
{
    /// <summary>The parts of the current request that lack a quorum.</summary>
    private readonly List<(KeyVoters Voters, bool IsRefused, Batch Batch)> _parts = [];

    /// <summary>Whether the part must be discarded. Call <see cref="Report"/> after the last part.</summary>
    public bool Refuses(OwnedPart part, OwnedRequest request)
    {
        if (request.Hops > 0 || router.VotersOf(part.Object) is not { HasQuorums: false, Group.Rule: not null } voters
            || SpansRules(part))
        {
            return false;
        }

        // Without a phase-1 quorum, an existing owner can still commit.
        var row = owners.Table[part.Object];
        var isOwnedByPeer = !row.Ballot.IsZero && row.Ballot.Owner != router.Self;
        if (row.IsOwned ? voters.CanCommit : isOwnedByPeer && !voters.IsGone(row.Ballot.Owner))
        {
            return false;
        }

        var isOwnerLost = isOwnedByPeer && part.Transaction is null && !voters.ExcludesSelf
            && router.Neighbours.Suspected.Contains(router.Quorums.IndexOf(row.Ballot.Owner));
        var isRefused = (isOwnerLost || NobodyCommits(voters))
            && Array.Exists(router.Neighbours.Groups, static group => group.CanCommit);
        _parts.Add((voters, isRefused, request.Batch));
        return isRefused;
    }

    public void Report()
    {
        if (_parts.Count == 0)
        {
            return;
        }

        foreach (var parts in _parts.GroupBy(static part => (part.Voters, part.IsRefused), static part => part.Batch))
        {
            router.Tell(KernelRoles.Gateway,
                new QuorumMissing(BatchWriter.Join(parts.ToList()), Explain(parts.Key.Voters), parts.Key.IsRefused));
        }

        _parts.Clear();
    }

    /// <summary>Such a transaction is invalid, which its client should learn at once.</summary>
    private bool SpansRules(OwnedPart part) => part.Transaction?.DistinctBy(router.VotersOf).Count() > 1;

    /// <summary>If only some links are cut, a peer may have the quorum that this replica lacks.</summary>
    private bool NobodyCommits(KeyVoters voters) =>
        !voters.CanCommit && router.Quorums.Members.All(member => member == router.Self || voters.IsGone(member));

    private string Explain(KeyVoters voters)
    {
        var missing = voters.All.Intersect(router.Neighbours.Suspected);
        var zones = router.Quorums.Members.Where((_, index) => missing.Contains(index))
            .GroupBy(static member => member.Zone)
            .Select(static zone => $"zone {zone.Key} ({string.Join(", ", zone)})");
        var keys = voters.Group.Prefix is "" ? "keys under the default rule" : $"the prefix \"{voters.Group.Prefix}\"";
        return $"there is no quorum for {keys}: replica {router.Self} cannot reach {string.Join(" and ", zones)}";
    }
}
