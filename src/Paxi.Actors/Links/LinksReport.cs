using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Links;

/// <summary>Builds the status of the links: their counters, and which voters this replica can reach.</summary>
internal sealed class LinksReport(LocalReplica local, PeerLinks peers, LinkCounters counters, PeerLocator? locator)
{
    public RoleStatus Build(long refusedByWire) => new("links",
    [
        new("sent", peers.All.Sum(link => link.Sent).ToString(CultureInfo.InvariantCulture)),
        new("envelopes", counters.Envelopes.ToString(CultureInfo.InvariantCulture)),
        new("requests", counters.Requests.ToString(CultureInfo.InvariantCulture)),
        new("dropped", peers.All.Sum(link => link.Dropped).ToString(CultureInfo.InvariantCulture)),
        new("bytes", peers.All.Sum(link => link.Bytes.Sum).ToString(CultureInfo.InvariantCulture)),
        new("refused", (counters.Refused + refusedByWire).ToString(CultureInfo.InvariantCulture)),
        new("missed", counters.Missed.ToString(CultureInfo.InvariantCulture)),
        .. local.Guard is { IsDiverged: true } || local.Objection is not null
            ? (KeyValuePair<string, string>[])[new(StatusKeys.Diverged, StatusValues.Yes)]
            : [],
        .. locator?.Duplicates() is [_, ..] duplicates
            ? (KeyValuePair<string, string>[])[new(StatusKeys.Duplicates, string.Join(' ', duplicates))]
            : [],
        .. VoterLists(local.Now).Where(static list => list.Voters.Any())
            .Select(static list => KeyValuePair.Create(list.Key, string.Join(' ', list.Voters))),
        .. MismatchedVoters(local.Now).Select(voter => peers[voter].Mismatch?.Difference)
            .OfType<string>().Take(1).Select(static text => KeyValuePair.Create(StatusKeys.Difference, text)),
        .. peers.All.SelectMany(link => (IEnumerable<KeyValuePair<string, string>>)
        [
            new($"sent.{link.Peer}", link.Sent.ToString(CultureInfo.InvariantCulture)),
            new($"bytes.{link.Peer}", link.Bytes.Sum.ToString(CultureInfo.InvariantCulture)),
            new($"queued.{link.Peer}", link.UnsentBytes.ToString(CultureInfo.InvariantCulture)),
        ]),
    ]);

    /// <summary>If the gateway runs, the report goes through it, so that it can add its own figures.</summary>
    public void SendTraffic(IActorRef asker)
    {
        var now = local.Now;
        var links = peers.All.Select(
            link => new LinkTraffic(link.Peer, link.Sent, link.Dropped, link.DelayAt(now), link.LossAt(now)));
        (local.Roles?.Role(KernelRoles.Gateway) ?? asker).Tell(new TrafficReport([.. links], null), asker);
    }

    private IEnumerable<ReplicaId> MismatchedVoters(TimeSpan now) =>
        local.Voters.Where(
            voter => voter != local.Self && local.Contacts?.StateOf(voter, now) == ContactState.Mismatched);

    private IEnumerable<(string Key, IEnumerable<ReplicaId> Voters)> VoterLists(TimeSpan now)
    {
        IEnumerable<ReplicaId> unavailable = local.Guard?.Unavailable(now) ?? [];
        if (local.Contacts is { } contacts && local.Voters.Contains(local.Self))
        {
            var others = local.Voters.Remove(local.Self);
            unavailable = unavailable
                .Union(others.Where(peer => contacts.StateOf(peer, now) != ContactState.Connected)).Order();
            yield return (StatusKeys.Hears,
                local.Voters.Where(voter => voter == local.Self || contacts.Hears(voter, now)));
            yield return (StatusKeys.Awaited,
                others.Where(peer => contacts.StateOf(peer, now) == ContactState.Awaited));
            yield return (StatusKeys.WithoutKeys, contacts.WithoutKeys(local.Self, local.Voters));
            yield return (StatusKeys.Behind, others.Where(peer => contacts.IsBehind(peer, now)));
        }

        yield return (StatusKeys.Mismatched, MismatchedVoters(now));
        yield return (StatusKeys.Unavailable, unavailable);
    }
}
