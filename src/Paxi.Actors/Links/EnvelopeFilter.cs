using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// Decides whether the messages of an incoming envelope may reach the roles. Quorums intersect only if each replica ID
/// stands for one process with an intact journal, and all replicas follow the same rules. The checks are, in order:
/// <list type="number">
/// <item>The sender is the peer itself, and not a second process with its ID (<see cref="PeerLocator"/>).</item>
/// <item>The sender is a known replica of this cluster.</item>
/// <item>It has the same settings and voters.</item>
/// <item>It runs a supported release (<see cref="PeerRelease"/>).</item>
/// <item>Its journal is not an old copy, and its log has not diverged (<see cref="StampExchange"/>).</item>
/// </list>
/// </summary>
/// <param name="locator">Null in the simulator, as is the next parameter.</param>
internal sealed class EnvelopeFilter(
    LocalReplica local, PeerLinks peers, LinkCounters counters, EnvelopeSender outgoing, StampExchange stamps,
    PeerLocator? locator, UnrelatedClusters? unrelated, ActorSystem system, ILoggingAdapter log)
{
    public bool Accepts(Envelope envelope, IActorRef sender)
    {
        if (locator is not null && !IsFromPeer(envelope, PeerLocator.AddressOf(sender), locator))
        {
            counters.Missed += envelope.Messages.Count;
            return false;
        }

        var identity = UnrelatedClusters.FindIdentity(envelope.Messages);
        if (identity is not null && RefusesAsUnrelated(envelope, identity))
        {
            return false;
        }

        var isForeign = envelope.Cluster != 0 && local.Cluster != 0 && envelope.Cluster != local.Cluster;
        if (isForeign || !peers.TryGet(envelope.From, out var link) || !HasSameSettings(envelope, link))
        {
            counters.Refused += envelope.Messages.Count;
            if (envelope.From != local.Self && identity is not null && !IsUnrelatedToBootstrap(envelope))
            {
                ReportMismatch(envelope, identity);
            }

            return false;
        }

        // The stamps of the simulator have no release.
        if (locator is not null && !link.Release.IsAccepted)
        {
            counters.Missed += envelope.Messages.Count;
            return false;
        }

        if (!stamps.Accepts(envelope, link))
        {
            counters.Missed += envelope.Messages.Count;
            return false;
        }

        return true;
    }

    private bool IsFromPeer(Envelope envelope, Address? sender, PeerLocator locator)
    {
        // Most envelopes have neither a sender nor a stamp, and say nothing about addresses. Every replica names itself
        // with a stamp, so nothing shows which process has sent a stamp without a sender.
        var link = peers.Find(envelope.From);
        if (sender is null)
        {
            // Nearly all envelopes of an accepted peer are unnamed, and must not cost a reading of the clock.
            if (link is { Release.IsAccepted: false } && link.Release.OnUnnamedEnvelope(local.Now))
            {
                LogOlderRelease(link.Peer, locator);
            }

            return envelope.Stamp.IsEmpty;
        }

        var stamp = envelope.Stamp.IsEmpty ? null : EnvelopeStamp.TryRead(envelope.Stamp);
        if (link is null && IsFromFormerCluster(envelope, stamp))
        {
            locator.Addresses.Suggest(envelope.From, sender);
        }

        var hadAddress = locator.HasAddress(envelope.From);
        var passes = locator.Admits(envelope, sender, stamp, local.Cluster);
        if (link is null && locator.Addresses.AllOf(envelope.From).Contains(sender))
        {
            // A new replica introduces itself.
            peers.Add(envelope.From);
            link = peers.Find(envelope.From);
        }

        if (passes && stamp is not null && link?.Release.OnStamp(stamp, local.Cluster) is true)
        {
            LogOlderRelease(link.Peer, locator);
        }

        // A replica without a cluster asks for the epoch at once, because a request to create one may be imminent.
        if (local.Cluster == 0 && !hadAddress && locator.HasAddress(envelope.From))
        {
            local.Epochs.Tell(new OtherEpoch(envelope.From, envelope.Epoch), ActorRefs.NoSender);
        }

        return passes;
    }

    private void LogOlderRelease(ReplicaId peer, PeerLocator locator) => log.Error(
        "Ignoring replica {0} at {1}, because its release is older than {2}, the oldest supported one. Either upgrade "
        + "every replica to {2} first, or stop all replicas and start them with this release. See upgrading.md.",
        peer, locator.Find(peer)?.ToString() ?? "an unknown address", PeerRelease.OldestName);

    /// <summary>
    /// Whether this replica has no cluster, and the sender's cluster has all of its configured voters at the same
    /// addresses. These have then lost their data, and only such a member can tell them not to create another cluster.
    /// </summary>
    private bool IsFromFormerCluster(Envelope envelope, EnvelopeStamp? stamp) =>
        local is { Cluster: 0, Epoch: 0 } && stamp is { Cluster: not 0 }
        && unrelated?.IsUnrelated(envelope, local.Members) == false;

    /// <summary>
    /// Refuses an unrelated cluster here, so that the epochs actor does not take it for a second bootstrap of this one.
    /// </summary>
    private bool RefusesAsUnrelated(Envelope envelope, EpochIdentity sender)
    {
        if (local.Identity is null || sender.Deployment == local.Identity.Id
            || unrelated?.IsUnrelated(envelope, local.Identity.Journals.Keys) != true)
        {
            return false;
        }

        counters.Refused += envelope.Messages.Count;

        // Paxi's transport has already warned about a connection whose envelopes it marks.
        if (envelope.Cluster == 0 && sender.Deployment != 0)
        {
            WireExtension.Get(system).Refusals.Report(
                $"replica {sender.From} of cluster {DeploymentIdentity.Show(sender.Deployment)}",
                $"this replica is in cluster {local.Identity}. "
                + "Check the addresses in the other cluster's configuration");
        }

        return true;
    }

    /// <summary>
    /// The epochs actor compares cluster IDs as soon as the first epoch is decided, but the links learn that epoch only
    /// when it is durable. Until then, the configured voters stand for those that have joined.
    /// </summary>
    private bool IsUnrelatedToBootstrap(Envelope envelope) =>
        local.Epoch == 0 && local.Identity is null && unrelated?.IsUnrelated(envelope, local.Members) == true;

    /// <summary>
    /// Passes the identity of a refused sender to the epochs actor, which can tell whether it belongs to a second
    /// cluster. That may be why the fingerprints differ although the epoch number and the voters are the same, or why a
    /// replica that this configuration does not list regards this one as its peer.
    /// </summary>
    private void ReportMismatch(Envelope envelope, EpochIdentity identity)
    {
        if (envelope.Messages.OfType<JournalSummary>().FirstOrDefault() is { } summary)
        {
            local.Epochs.Tell(summary, ActorRefs.NoSender);
        }

        local.Epochs.Tell(new PeerMismatch(identity), ActorRefs.NoSender);
    }

    /// <summary>
    /// Returns false for a peer that decides or executes commands by other rules. The error is logged once, and again
    /// when the peer's fingerprint changes.
    /// </summary>
    private bool HasSameSettings(Envelope envelope, PeerLink link)
    {
        // A fingerprint covers the voters, so those of different epochs cannot be compared. Accepting such an envelope
        // is safe, because RoleRouter delivers its messages only to the epochs actor and the gateway, and checks the
        // fingerprint of any message that it holds for a later epoch. Neither receiver relies on the settings: epochs
        // are decided by majorities whatever the protocol's quorums are, and a gateway passes on commands and results.
        if (envelope.Epoch != local.Epoch)
        {
            return true;
        }

        // This replica has no roles yet, and postpones the comparison.
        if (local.Fingerprint == LevelFingerprint.Any)
        {
            return true;
        }

        if (LevelFingerprint.Matches(local.Fingerprint, envelope.Settings))
        {
            return true;
        }

        // The peer may postpone it too, but only outside an epoch.
        if (local.Epoch == 0 && LevelFingerprint.Matches(LevelFingerprint.Any, envelope.Settings))
        {
            return true;
        }

        if (link.Mismatch is not { } mismatch || mismatch.Fingerprint != envelope.Settings)
        {
            link.Mismatch = mismatch = new SettingsMismatch(envelope.Settings);
            log.Error(
                "Ignoring replica {0}, which has different settings or voters, or is in another cluster. "
                + "Every replica must have the same settings as this one: {1} voters={2}",
                envelope.From, local.Settings, string.Join(',', local.Members));
        }

        local.Contacts?.OnMismatch(link.Peer, local.Now);
        if (!envelope.Stamp.IsEmpty && EnvelopeStamp.TryRead(envelope.Stamp) is { } stamp
            && stamp.Cluster == (local.Identity?.Id ?? 0))
        {
            ExchangeSettings(link, mismatch, stamp);
        }

        return false;
    }

    private void ExchangeSettings(PeerLink link, SettingsMismatch mismatch, EnvelopeStamp received)
    {
        if (mismatch.TryCompare(local.Settings.All, received.Settings, link.Peer))
        {
            log.Warning(
                "Replicas {0} and {1} ignore each other, because {2}.", local.Self, link.Peer, mismatch.Difference);
        }

        var now = local.Now;
        if (mismatch.TryAnswer(now) && local.Guard?.StampFor(link.Peer, now, isUrgent: true) is { } stamp)
        {
            outgoing.Send(link, now, stamp with { Settings = local.Settings.All });
        }
    }
}
