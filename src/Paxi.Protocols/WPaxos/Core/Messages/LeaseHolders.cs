using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>The replicas that a promise lists, by their index among the members.</summary>
internal readonly record struct LeaseHolders(VoteSet Members)
{
    /// <summary>All replicas, including those that are no longer members.</summary>
    public static readonly LeaseHolders Everybody = new(VoteSet.All(VoteSet.MaxMembers));

    /// <param name="member">-1 for a replica that is not a member.</param>
    public bool Contains(int member) => this == Everybody || Members.Contains(member);

    public LeaseHolders Union(LeaseHolders other) => new(Members.Union(other.Members));
}
