using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>Keeps a checksum of the decisions announced to each member, so that the member can detect a loss.</summary>
internal sealed class AnnouncementChecksums(RouterContext router)
{
    private readonly ulong[] _checksums = new ulong[router.Replica.Members.Length];

    /// <summary>The last checksum that each member was sent.</summary>
    private Announced[] _announced = [];

    public void Send(VoteSet members)
    {
        if (router.Quorums.IndexOf(router.Self) is not (>= 0 and var self))
        {
            return;
        }

        var round = router.NextRound();
        _announced =
        [
            .. _checksums.Select((sum, member) =>
                members.Contains(member) ? new Announced(router.Self, router.Start, round, sum) : _announced[member]),
        ];
        foreach (var member in members.Without(self))
        {
            router.Replica.Links.Send(router.Replica.Members[member], _announced[member]);
        }

        router.Tell(WPaxosRoles.Peers, new AnnouncedHere(_announced));
    }

    /// <summary>Adds one message. It can only be lost as a whole, so its first place represents it.</summary>
    public void Add(VoteSet members, Place first)
    {
        var hash = Announced.HashOf(first);
        foreach (var member in members)
        {
            _checksums[member] += hash;
        }
    }
}
