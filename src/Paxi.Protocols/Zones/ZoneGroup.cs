using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.PaxosGroups;

namespace Paxi.Protocols.Zones;

/// <summary>The proxy for a local or remote Paxos group: tracks its leader, and sends it commands and steps.</summary>
/// <param name="actor">Holds requests while there is no leader, and returns them if the leader is remote.</param>
internal sealed class ZoneGroup(ReplicaContext context, int zone, IActorRef actor)
{
    private readonly ReplicaId[] _neighbours = [.. context.Members.Where(member => member.Zone == context.Self.Zone && member != context.Self)];
    private int _nextNeighbour;

    public int Zone => zone;

    public IActorRef Actor => actor;

    /// <summary>Null until the group's roles have started, and on a replica outside the group.</summary>
    public GroupLinks? Links { get; set; }

    public ReplicaId? Leader { get; set; }

    public Ballot Ballot { get; set; }

    public bool IsLedHere => Leader == context.Self;

    public void Serve(Request request)
    {
        if (Leader is { } leader && !IsLedHere)
        {
            context.Role(KernelRoles.Gateway).Tell(new PassOn(leader, request.Asked, request.Hops, request));
        }
        else
        {
            actor.Tell(new GroupRequest(ReadMode.Log, request));
        }
    }

    /// <summary>Sends reads to this replica's learner of the group.</summary>
    public void Read(Batch reads) => actor.Tell(new GroupRequest(ReadMode.Any, reads));

    public void Propose(Steps steps) => actor.Tell(new GroupRequest(ReadMode.Log, new StepBatch(steps)));

    /// <summary>Proposes steps, in batches that each fit one message.</summary>
    public void Propose(IEnumerable<Step> steps, bool isDetour)
    {
        var (piece, bytes) = (new List<Step>(), 0);
        foreach (var step in steps)
        {
            if (bytes > 0 && bytes + step.SizeHint > PendingSteps.MaxBytes)
            {
                Send(piece, isDetour);
                (piece, bytes) = ([], 0);
            }

            piece.Add(step);
            bytes += step.SizeHint;
        }

        Send(piece, isDetour);
    }

    private void Send(List<Step> steps, bool isDetour)
    {
        if (isDetour && !IsLedHere && _neighbours.Length > 0)
        {
            _nextNeighbour = (_nextNeighbour + 1) % _neighbours.Length;
            context.Links.Send(_neighbours[_nextNeighbour], new Steps(zone, 1, steps));
        }
        else
        {
            Propose(new Steps(zone, 0, steps));
        }
    }
}
