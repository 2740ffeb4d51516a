using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

/// <summary>
/// Finds out whether a peer's release is still supported. It requests the peer's description over Akka.Remote when
/// <see cref="PeerRelease"/> needs it, and logs each refused peer. Only the links call it.
/// </summary>
/// <param name="links">Gets each <see cref="Answer"/>.</param>
internal sealed class ReleaseCheck(
    LocalReplica local, AkkaTransport transport, ActorSystem system, IActorRef links, ILoggingAdapter log)
{
    private static readonly TimeSpan s_lookupTimeout = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="PeerRelease.OnUnnamedEnvelope" path="/summary"/>
    public void OnUnnamedEnvelope(PeerLink link)
    {
        // Nearly all envelopes of an accepted peer are unnamed, and must not cost a reading of the clock.
        if (!link.Release.IsAccepted && link.Release.OnUnnamedEnvelope(local.Now))
        {
            LogRefusal(link.Peer);
        }
    }

    /// <inheritdoc cref="PeerRelease.OnStamp" path="/summary"/>
    public void OnStamp(PeerLink link, EnvelopeStamp stamp, Address sender)
    {
        // A replica of another cluster may have the same ID as the peer.
        if (stamp.Cluster != 0 && local.Cluster != 0 && stamp.Cluster != local.Cluster)
        {
            return;
        }

        if (link.Release.OnStamp(stamp, local.Now))
        {
            _ = AskAsync(link, link.Release.Run!.Value, sender);
        }
    }

    public void OnAnswer(Answer answer)
    {
        if (answer.Link.Release.OnAnswer(answer.Run, answer.IsSupported))
        {
            LogRefusal(answer.Link.Peer);
        }
    }

    private async Task AskAsync(PeerLink link, ulong run, Address address)
    {
        try
        {
            // A failed connection and a lack of permissions look like a missing actor, so that proves nothing.
            var roster = await RosterLookup.FindAsync(system, address, s_lookupTimeout, default).ConfigureAwait(false);
            if (roster is null)
            {
                return;
            }

            var description = await RosterLookup.DescribeAsync(roster, s_lookupTimeout, default).ConfigureAwait(false);

            // A process that has not started its replica yet has no list of claims in any release.
            if (description is null or { IdClaims: null, Epoch: null })
            {
                return;
            }

            // Another replica may have taken over the address since the stamp was sent.
            if (description.From == link.Peer)
            {
                links.Tell(new Answer(link, run, IsSupported: description.IdClaims is not null), ActorRefs.NoSender);
            }
        }
        catch (Exception failure)
            when (failure is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            // The peer is unreachable, or this actor system is terminating. A later stamp repeats the question.
        }
    }

    private void LogRefusal(ReplicaId peer) => log.Error(
        "Ignoring replica {0} at {1}, because its release is older than da70e9b6, the oldest supported one. Either "
        + "upgrade every replica to da70e9b6 first, or stop all replicas and start them with this release. "
        + "See upgrading.md.",
        peer, transport.Find(peer)?.ToString() ?? "an unknown address");

    internal sealed record Answer(PeerLink Link, ulong Run, bool IsSupported) : INoSerializationVerificationNeeded;
}
