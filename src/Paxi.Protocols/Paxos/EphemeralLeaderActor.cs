using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The proposer with the setting <c>ephemeral-leader</c>. There is no stable leader: each replica keeps the requests of
/// its own clients, and campaigns whenever some are waiting. It forwards them only while it installs a snapshot.
/// </summary>
internal sealed class EphemeralLeaderActor : LeaderActor
{
    private const int MaxBackOffDoublings = 6;

    private readonly TimeSpan _heartbeatInterval;

    /// <summary>The leaderships and campaigns that have ended since a slot was last decided here.</summary>
    private int _consecutiveLosses;

    public EphemeralLeaderActor(ReplicaContext context, PaxosOptions options)
        : base(context, options)
    {
        _heartbeatInterval = options.HeartbeatInterval;
        KnownLeader.KeepsRequests = true;
    }

    private bool WantsToLead =>
        KnownLeader.KeepsRequests && !Requests.Waiting.IsEmpty && Election.State == ElectionState.Follower;

    public override void OnCampaign(Ballot ballot)
    {
        Timers.Cancel(BackOffEnded.Instance);
        base.OnCampaign(ballot);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose when KnownLeader.KeepsRequests && !Election.IsCandidateOrLeader:
                if (Requests.AddOrRefuse(propose.Batch, Now))
                {
                    CampaignIfRequestsWait();
                }

                break;
            case BackOffEnded:
                if (WantsToLead)
                {
                    Election.Campaign();
                }

                break;
            case AcceptorReady:
                base.OnReceive(message);
                CampaignIfRequestsWait();
                break;
            case Installing installing:
                KnownLeader.KeepsRequests = !installing.IsUnderWay;
                base.OnReceive(message);
                KnownLeader.Announce(KnownLeader.Ballot);
                CampaignIfRequestsWait();
                break;

            // There is no stable leadership to hand over.
            case TransferLeadership:
                Sender.Tell(new TransferResult(TransferOutcome.NotSupported, null), Self);
                break;
            case HandOver:
                Sender.Tell(HandedOver.Instance, Self);
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    /// <summary>Keeps the requests for this replica's next campaign.</summary>
    protected override void ReleaseRequests(Leadership? ended)
    {
        _consecutiveLosses = ended is { HasDecided: true } ? 1 : _consecutiveLosses + 1;

        // Clients wait for what was in flight. If it is decided already, the duplicate has no effect.
        ended?.Requeue();
        CampaignIfRequestsWait();
    }

    /// <summary>The pause grows with each loss, so that dueling proposers do not go on forever.</summary>
    private void CampaignIfRequestsWait()
    {
        if (!WantsToLead || Timers.IsTimerActive(BackOffEnded.Instance))
        {
            return;
        }

        if (_consecutiveLosses == 0)
        {
            Election.Campaign();
        }
        else
        {
            var longest = (1 << Math.Min(_consecutiveLosses, MaxBackOffDoublings)) * _heartbeatInterval / 4;
            Timers.StartSingleTimer(BackOffEnded.Instance, BackOffEnded.Instance, Election.RandomBelow(longest));
        }
    }

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
