using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// Makes a leader step down if it cannot serve its clients: it reaches no quorum, or its own learner or disk does not
/// keep up. The detector, the learner and the acceptor report this.
/// </summary>
internal sealed class LeaderHealth(ReplicaId self, Election election, ILoggingAdapter log)
{
    /// <summary>Ignores a report about a ballot that has ended.</summary>
    /// <param name="leadership">Null unless this replica leads.</param>
    public void Check(Leadership? leadership, object report)
    {
        if (leadership is null)
        {
            return;
        }

        switch (report)
        {
            case ContactChanged changed when changed.Ballot == leadership.Ballot:
                leadership.Contact = changed.Members;
                election.RoundTrip = changed.RoundTrip;
                break;
            case ContactLost when leadership.IsQuorumVoting():
                // Only the heartbeats are late. The detector repeats its report with each of them.
                break;
            case ContactLost:
                election.Handle(report);
                break;
            case LearnerLate late when late.Ballot == leadership.Ballot:
                log.Warning("{0} has stopped executing the decisions of ballot {1}. It steps down.", self, late.Ballot);
                election.StepDown(lost: true);
                break;
            case DiskBehind behind when behind.Ballot == leadership.Ballot:
                log.Warning("The disk of {0} does not keep up with ballot {1}. It steps down.", self, behind.Ballot);
                election.StepDown(lost: true);
                break;
        }
    }
}
