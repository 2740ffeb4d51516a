using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's part in reads. It confirms that a reader's state is current (ReadMessages.cs), grants leases
/// (LeaseMessages.cs), and adds what only its votes show to scans and backups.
/// </summary>
/// <param name="leases">Null if the cluster has no leases.</param>
internal sealed class AcceptorReads(
    ReplicaContext context, AcceptorState state, FrozenKeys frozen, GrantedLeases? leases, ITimeProvider clock,
    IActorRef self)
{
    private readonly ReadConfirmer _confirmer = new(context, state, frozen, hasLeases: leases is not null, self);

    public GrantedLeases? Leases => leases;

    /// <summary>The replicas that a promise must list now.</summary>
    public LeaseHolders LeaseHolders => leases?.HoldersAt(clock.MonotonicClock) ?? default;

    /// <summary>The number of rounds from each replica, by which a backup detects one that is writing.</summary>
    public required Dictionary<ReplicaId, long> Rounds { get; init; }

    public void CountRound(ReplicaId from) => Rounds[from] = Rounds.GetValueOrDefault(from) + 1;

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case Confirm confirm:
                if (state.Admits(confirm.From))
                {
                    _confirmer.OnConfirm(confirm);
                }

                break;
            case Renew renew:
                OnRenew(renew);
                break;
            case ReleaseLease release:
                leases?.Release(release);
                break;
            case KeysQuery scan when scan.Range is not null || scan.IsBackupStep:
                ContinueScan(scan, sender);
                break;
            case KeysQuery keys:
                keys.Add(Enumerable.Range(0, state.Table.Objects).Select(state.Table.KeyAt));
                keys.Needs(context.KeyQuorums.Covering(KeyRange.All));
                keys.PassOn(sender);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }

    private void OnRenew(Renew renew)
    {
        if (leases is null)
        {
            state.InvalidCount++;
        }
        else if (state.Admits(renew.From))
        {
            context.Links.Send(renew.From, leases.Renew(renew, clock.MonotonicClock));
        }
    }

    private void ContinueScan(KeysQuery scan, IActorRef sender)
    {
        var voted = scan.WantsVotes ? state.Table.LastVotes(scan.IsOfPage) : [];
        var states = new ScanStates(scan, voted)
        {
            Proposers = scan.IsBackupStep ? [.. Rounds] : [],
            BeingDeleted = frozen.BeingDeleted,
        };
        context.Role(WPaxosRoles.Learner).Tell(states, sender);
    }
}
