using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.TestKit.Simulation;

/// <summary>What stays broken when everything else heals.</summary>
internal enum LastingKind : byte
{
    /// <summary>As many replicas are down as the quorums tolerate, possibly entire zones.</summary>
    Down,

    /// <summary>One replica receives nothing from the others, but its own messages arrive.</summary>
    Deaf,

    /// <summary>One replica receives messages, but its own are lost.</summary>
    Mute,

    /// <summary>The link from one replica to another is cut in one direction.</summary>
    Link,

    /// <summary>As many disks fail every write as the quorums tolerate. Their processes keep running.</summary>
    Disk,

    /// <summary>
    /// A zone fails after the cluster is quiescent, even if phase 1 needs it. If each object has an owner, owners in
    /// other zones must continue as long as they have a phase-2 quorum.
    /// </summary>
    Zone,
}

/// <summary>
/// A permanent fault: when liveness is checked, some replicas are still down or unreachable. All others must serve
/// every request for which they have quorums.
/// </summary>
/// <param name="Kind">What stays broken.</param>
/// <param name="Candidates">
/// For <see cref="LastingKind.Down"/> and <see cref="LastingKind.Disk"/>, the possible victims in order. For a link,
/// its sender and then its receiver. Otherwise one replica, which stands for its zone if a zone fails.
/// </param>
internal sealed record LastingFault(LastingKind Kind, ImmutableArray<ReplicaId> Candidates)
{
    /// <summary>
    /// The replica whose removal is requested then, or null. The others must serve afterwards, whether the removal
    /// succeeds or is rejected.
    /// </summary>
    public ReplicaId? Removed { get; init; }

    /// <summary>
    /// Whether the first candidate is the replica that leads a log when the fault begins. For a link fault, that is the
    /// end that receives nothing.
    /// </summary>
    public bool MeetsLeader { get; init; }

    /// <summary>
    /// The affected replicas. Each candidate is included if the remaining replicas still have quorums for both phases.
    /// </summary>
    /// <param name="quorums">All quorum systems in use.</param>
    public ImmutableArray<ReplicaId> Victims(IReadOnlyCollection<QuorumSystem> quorums)
    {
        ArgumentNullException.ThrowIfNull(quorums);
        if (Kind == LastingKind.Zone)
        {
            return [];
        }

        if (Kind == LastingKind.Link)
        {
            // Other replicas reach both ends, so the quorums need to tolerate only one missing end at a time.
            return Candidates.All(end => AreEnough(quorums, [end])) ? Candidates : [];
        }

        ImmutableArray<ReplicaId> victims = [];
        foreach (var candidate in Candidates)
        {
            victims = AreEnough(quorums, victims.Add(candidate)) ? victims.Add(candidate) : victims;
        }

        return victims;
    }

    public override string ToString() => Kind switch
    {
        LastingKind.Down => $"of {{{string.Join(' ', Candidates)}}} as many as the quorums bear are down",
        LastingKind.Deaf => $"{Candidates[0]} does not hear the others",
        LastingKind.Mute => $"the others do not hear {Candidates[0]}",
        LastingKind.Disk => $"of {{{string.Join(' ', Candidates)}}} as many disks as the quorums bear fail",
        LastingKind.Zone => $"zone {Candidates[0].Zone} dies when all is at rest",
        _ => $"{Candidates[1]} does not hear {Candidates[0]}",
    } + (MeetsLeader ? " (a leader in the first one's place)" : "")
        + (Removed is { } removed ? $", and {removed} is to be removed" : "");

    /// <summary>Returns this fault with the given leader as its first victim.</summary>
    internal LastingFault Against(ReplicaId leader) => this with
    {
        Candidates = Kind == LastingKind.Link
            ? [Candidates[0] == leader ? Candidates[1] : Candidates[0], leader]
            : [leader, .. Candidates.Remove(leader).Take(Candidates.Length - 1)],
    };

    internal static bool AreEnough(IReadOnlyCollection<QuorumSystem> quorums, ImmutableArray<ReplicaId> without) =>
        quorums.All(system =>
        {
            var rest = VoteSet.All(system.Members.Length);
            foreach (var replica in without)
            {
                rest = system.IndexOf(replica) is >= 0 and var member ? rest.Without(member) : rest;
            }

            return system.IsPhase1Quorum(rest) && system.IsPhase2Quorum(rest);
        });
}
