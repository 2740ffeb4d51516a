using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Detects lost announcements of decisions. It keeps a checksum of those that arrive from each owner, and compares it
/// with the owner's. A duplicated or reordered message may look like a loss, which costs one
/// <see cref="RecentRequest"/>.
/// </summary>
internal sealed class AnnouncementCheck(ReplicaContext context)
{
    private readonly Owner[] _owners = new Owner[context.Members.Length];

    /// <summary>Call this for every message of the acceptor, in the order of arrival.</summary>
    public void Observe(object message)
    {
        switch (message)
        {
            case Accepts { Decided: [var first, ..] } accepts:
                AddToChecksum(accepts.From, first, accepts.Round);
                break;
            case DecidedUpTo { Places: [var first, ..] } upTo:
                AddToChecksum(upTo.From, first);
                break;
            case Decided { Proposals: [var first, ..] } decided:
                AddToChecksum(decided.From, first.Place);
                break;
        }
    }

    /// <summary>Compares the owner's checksum with the own one, and reports the result to the peers role.</summary>
    public void OnAnnounced(Announced announced)
    {
        var member = context.Quorums.IndexOf(announced.From);
        if (member >= 0)
        {
            context.Role(WPaxosRoles.Peers).Tell(Check(ref _owners[member], announced), ActorRefs.NoSender);
        }
    }

    private static AnnouncementsChecked Check(ref Owner owner, Announced announced)
    {
        var isNewStart = owner.Start != announced.Start;
        var isRepeated = !isNewStart && announced.Round <= owner.CheckedRound;
        var isIntact = isRepeated || (!isNewStart && owner.Checksum == announced.Checksum);
        if (!isRepeated)
        {
            owner = new Owner(announced.Start, announced.Checksum, announced.Round, announced.Round);
        }

        return new AnnouncementsChecked(announced, isIntact, isNewStart, isRepeated);
    }

    private void AddToChecksum(ReplicaId from, Place first, long? round = null)
    {
        // The owner does not count a round that it retransmits.
        if (context.Quorums.IndexOf(from) is >= 0 and var member && !(round <= _owners[member].LastRound))
        {
            ref var owner = ref _owners[member];
            owner.Checksum += Announced.HashOf(first);
            owner.LastRound = round ?? owner.LastRound;
        }
    }

    private record struct Owner(ulong? Start, ulong Checksum, long CheckedRound, long LastRound);
}
