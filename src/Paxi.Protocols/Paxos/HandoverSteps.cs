using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>The steps that a <see cref="LeaderActor"/> takes for <see cref="LeaderHandover"/>.</summary>
/// <param name="role">The leader actor.</param>
/// <param name="leadership">Returns null unless this replica leads.</param>
internal sealed class HandoverSteps(
    IElectionHost role, ReplicaContext context, PaxosOptions options, Election election, KnownLeader known,
    Func<Leadership?> leadership) : IHandoverHost
{
    public ITimerScheduler Timers
    {
        get => role.Timers;
        set => role.Timers = value;
    }

    /// <summary>An ephemeral leader hands nothing over, so it has zero.</summary>
    public Ballot Leader => options.IsEphemeralLeader ? Ballot.Zero : known.Ballot;

    public Ballot Promised => role.Promised;

    public bool CanTakeOver => election.CanTakeOver;

    public long Decided => leadership()?.Slots.Decided ?? 0;

    public bool IsDrained(ReplicaId successor) => leadership() is { InFlight: 0, Slots.HasSlotsToRecover: false };

    public void OnResumed() => leadership()?.Fill();

    /// <summary>
    /// Stepping down tells the local reader that the lease has ended, before any peer hears of it. So every read that
    /// still uses the lease arrived before the successor could decide anything.
    /// </summary>
    public void Resign()
    {
        leadership()?.SendCommit(toPeers: true);
        election.StepDown(lost: false);
    }

    public void OnResigned(Ballot ballot)
    {
        election.Observe(ballot);
        context.Role(PaxosRoles.Acceptor).Tell(new LeaseReleased(ballot));
        if (known.Ballot == ballot)
        {
            known.Announce(Ballot.Zero);
        }
    }

    public void TakeOver() => election.Campaign();
}
