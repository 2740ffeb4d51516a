using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.TestKit.Simulation;

/// <summary>What stays broken when everything else heals.</summary>
public enum LastingKind : byte
{
    /// <summary>Replicas are down, as many as the quorums bear, whole zones too.</summary>
    Down,

    /// <summary>One replica does not hear the others, and is heard.</summary>
    Deaf,

    /// <summary>One replica hears the others, and is not heard.</summary>
    Mute,

    /// <summary>One replica does not hear one other.</summary>
    Link,

    /// <summary>Disks fail every write, as many as the quorums bear; their processes run.</summary>
    Disk,

    /// <summary>
    /// When all is at rest a zone dies, whether phase 1 can do without it or not. Where each object has an owner, those
    /// elsewhere must go on as long as phase 2 can.
    /// </summary>
    Zone,
}

/// <summary>
/// A fault without an end: when liveness is judged, some replicas are still down or out of reach. All others must serve
/// everything, where they have the quorums.
/// </summary>
/// <param name="Kind">What stays broken.</param>
/// <param name="Candidates">
/// For <see cref="LastingKind.Down"/> and <see cref="LastingKind.Disk"/> whom it may meet, in this order; for a link its two ends,
/// the one that is not heard first; else one replica, which stands for its zone where a zone dies.
/// </param>
public sealed record LastingFault(LastingKind Kind, ImmutableArray<ReplicaId> Candidates)
{
    /// <summary>
    /// Who is to be removed from the members then, or null. Whether that is done or refused, the others must serve
    /// afterwards.
    /// </summary>
    public ReplicaId? Removed { get; init; }

    /// <summary>Whether the first candidate is whoever leads a log when it begins; of a link, the end that does not hear.</summary>
    public bool MeetsLeader { get; init; }

    /// <summary>
    /// Whom it meets: each candidate without whom, and without those before it, the others have quorums of both phases.
    /// </summary>
    /// <param name="quorums">Every system by which something is decided.</param>
    public ImmutableArray<ReplicaId> Victims(IReadOnlyCollection<QuorumSystem> quorums)
    {
        ArgumentNullException.ThrowIfNull(quorums);
        if (Kind == LastingKind.Zone)
        {
            return [];
        }

        if (Kind == LastingKind.Link)
        {
            // For all others both ends are there.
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
    } + (MeetsLeader ? " (a leader in the first one's place)" : "") + (Removed is { } removed ? $", and {removed} is to be removed" : "");

    /// <summary>The same with that replica as the first whom it meets.</summary>
    internal LastingFault Against(ReplicaId leader) => this with
    {
        Candidates = Kind == LastingKind.Link
            ? [Candidates[0] == leader ? Candidates[1] : Candidates[0], leader]
            : [leader, .. Candidates.Remove(leader).Take(Candidates.Length - 1)],
    };

    internal static bool AreEnough(IReadOnlyCollection<QuorumSystem> quorums, ImmutableArray<ReplicaId> without) => quorums.All(system =>
    {
        var rest = VoteSet.All(system.Members.Length);
        foreach (var replica in without)
        {
            rest = system.IndexOf(replica) is >= 0 and var member ? rest.Without(member) : rest;
        }

        return system.IsPhase1Quorum(rest) && system.IsPhase2Quorum(rest);
    });
}
