using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// Who is where now, as one node knows it: from its settings, from what it was told or has kept, and from the cluster.
/// One caller at a time changes it; <see cref="Now"/> is for any thread.
/// </summary>
internal sealed class Roster
{
    private readonly SortedDictionary<ReplicaId, ReplicaAddress> _places = [];

    /// <summary>Where each replica was before its last move.</summary>
    private readonly Dictionary<ReplicaId, ReplicaAddress> _before = [];
    private HashSet<ReplicaId> _running = [];
    private volatile Handout _now;

    /// <param name="told">By another replica, or by this one before a restart.</param>
    /// <param name="founder">See <see cref="Handout.Founder"/>.</param>
    public Roster(Deployment deployment, ReplicaId self, Handout? told, ReplicaId founder)
    {
        var settings = deployment.Settings;
        Unlisted = [.. told?.Replicas.Where(replica => !settings.Ids.Contains(replica.Id)) ?? []];
        Moved = [.. told?.Replicas.Where(replica => replica.Id != self
            && settings.Replicas.Any(listed => listed.Id == replica.Id && !listed.Remote.Equals(replica.Remote))) ?? []];
        foreach (var replica in settings.Replicas.Concat(Unlisted).Concat(Moved))
        {
            Place(replica);
        }

        _now = new Handout(
            self, founder, 0, null, [.. _places.Values], SharedSettings.Of(settings, deployment.Protocol.Settings.Name));
    }

    /// <summary>Those known at the start that the settings do not list.</summary>
    public ImmutableArray<ReplicaAddress> Unlisted { get; }

    /// <summary>Those last seen elsewhere than the settings say. Either may be right, until the cluster shows it.</summary>
    public ImmutableArray<ReplicaAddress> Moved { get; }

    public Handout Now => _now;

    public void Begin(Epoch epoch) => Publish(_now with { Epoch = epoch, Deployment = epoch.Identity?.Id ?? 0 });

    public void See(MembershipView view)
    {
        _running = [.. view.Members.Where(static member => member.Reachable).Select(static member => member.Id)];
        foreach (var member in view.Foreign)
        {
            var isTaken = member.Address.Address.Equals(_places.GetValueOrDefault(member.Id)?.Remote);
            if (isTaken && _before.Remove(member.Id, out var before))
            {
                _places[member.Id] = before;
            }
        }

        foreach (var member in view.Members.Where(member => member.Id != _now.From))
        {
            var (remote, known) = (member.Address.Address, _places.GetValueOrDefault(member.Id));
            // Older versions do not tell where they serve REST.
            var rest = member.Rest is { } text ? Contact.Find(text, Contact.HttpScheme)?.Rest
                : remote.Equals(known?.Remote) ? known.Rest : null;
            var etcd = member.Etcd is null ? null : Contact.Find(member.Etcd, Contact.HttpScheme)?.Rest;
            if (known is not null && !known.Remote.Equals(remote))
            {
                _before[member.Id] = known;
            }

            Place(new ReplicaAddress(member.Id, remote, rest) { Etcd = etcd });
        }

        Publish(_now);
    }

    private void Place(ReplicaAddress replica) =>
        _places[replica.Id] = replica with { Rest = Reachable(replica.Rest, replica), Etcd = Reachable(replica.Etcd, replica) };

    private static Uri? Reachable(Uri? served, ReplicaAddress replica) =>
        served is not null && Contact.IsAny(served.Host) ? new UriBuilder(served) { Host = replica.Remote.Host }.Uri : served;

    private void Publish(Handout next)
    {
        // The others are remembered while there is room: they may vote in an epoch that is not known here yet.
        foreach (var id in _places.Keys.OrderBy(Rank).Skip(Handout.MaxReplicas).ToList())
        {
            _places.Remove(id);
            _before.Remove(id);
        }

        _now = next with { Replicas = [.. _places.Values.Where(replica => Rank(replica.Id) < int.MaxValue)] };

        int Rank(ReplicaId id) => id == next.From ? 0 : next.HasVote(id) ? 1 : _running.Contains(id) ? 2 : int.MaxValue;
    }
}
