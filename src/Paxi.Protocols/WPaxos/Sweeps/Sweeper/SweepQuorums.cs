using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Decides which voters must take part in a sweep, which erases dead keys (SweepMessages.cs).</summary>
internal static class SweepQuorums
{
    public static bool MaySweep(ReplicaContext context, VoteSet voters)
    {
        if (voters.Count == context.Members.Length)
        {
            return true;
        }

        // A sweep takes effect through a new epoch, which only a majority can decide.
        if (2 * voters.Count <= context.Members.Length)
        {
            return false;
        }

        // This replica drives the sweep, and may end it only after its own seal.
        if (!voters.Contains(context.Quorums.IndexOf(context.Self)))
        {
            return false;
        }

        // Otherwise these voters could erase no key.
        return context.KeyQuorums.Groups.Any(group => HaveBothQuorums(group, voters));
    }

    /// <summary>Selects the keys for which every quorum includes one of these voters.</summary>
    public static Func<ObjectKey, bool> KeysOf(ReplicaContext context, VoteSet voters)
    {
        var keys = context.KeyQuorums;
        bool[] groups = [.. keys.Groups.Select(group => HaveBothQuorums(group, voters))];
        return key => groups[keys.Of(key).Index];
    }

    private static bool HaveBothQuorums(KeyGroup group, VoteSet voters) =>
        group.Quorums.IsPhase1Quorum(voters) && group.Quorums.IsPhase2Quorum(voters);
}
