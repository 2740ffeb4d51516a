using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's part in catching up (RepairMessages.cs). It detects the two ways in which this replica can miss a
/// decision: the announcement was lost, or the proposer failed before it announced anything.
/// </summary>
internal sealed class AcceptorCatchUp(
    ReplicaContext context, WPaxosOptions options, AcceptorTable table, IWithTimers role, ITimeProvider clock,
    IActorRef self)
{
    public AnnouncementCheck Announcements { get; } = new(context);

    public UndecidedVotes Undecided { get; } = new(context, options, table, role, clock);

    public void Receive(ICatchUpMessage message)
    {
        switch (message)
        {
            case Announced announced:
                Announcements.OnAnnounced(announced);
                break;
            case UndecidedVotes.CheckDue:
                Undecided.ReportOverdue(self);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }
}
