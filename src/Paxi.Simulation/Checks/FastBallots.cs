using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.TestKit.Checks;

/// <summary>Tracks the fast ballots, in which acceptors may vote for different commands (Fast Paxos, 2006).</summary>
internal sealed class FastBallots
{
    private readonly Dictionary<(string Log, Ballot Ballot), long> _firstSlots = [];

    /// <summary>
    /// Whether the votes are a fast quorum: any two sets of that size and any phase-1 quorum intersect (Howard et al.,
    /// Fast Flexible Paxos, 2021). This is independent of the protocol's own definition.
    /// </summary>
    public static bool IsQuorum(QuorumSystem quorums, VoteSet votes) =>
        quorums.SmallestPhase1(0).Count + (2 * votes.Count) > 2 * quorums.Members.Length;

    /// <summary>Only the first report counts, because a slot never changes its kind.</summary>
    public void Open(string log, Ballot ballot, long firstSlot) => _firstSlots.TryAdd((log, ballot), firstSlot);

    public bool Has(string log, Ballot ballot, long slot) =>
        _firstSlots.TryGetValue((log, ballot), out var first) && slot >= first;
}
