using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <summary>Explains to the operator that this replica has lost its journal, and how to recover.</summary>
/// <param name="changesMembers">Whether the protocol supports membership changes.</param>
internal sealed class LostJournalReport(
    IEpochState state, EpochOptions options, IJournalStore store, bool changesMembers, MemberJournals journals)
{
    private string FreshStart => store.IsVolatile ? "stop all replicas, and start them"
        : "stop all replicas, move every data directory aside with any file ID.refused, and start them";

    /// <param name="past">An epoch in which the replica votes with another journal.</param>
    /// <param name="refusal">Why a voter has refused to replace the journal; null if none has.</param>
    public string Describe(Epoch past, DeploymentIdentity cluster, string? refusal) =>
        $"{state.Self} has lost the journal with which it votes in cluster {cluster}, and serves no requests; "
        + Advice(past, cluster, refusal);

    private string Advice(Epoch past, DeploymentIdentity cluster, string? refusal)
    {
        ReplicaId[] left = [.. past.Voters.Where(voter => voter != state.Self && !journals.HasLost(voter, cluster))];
        if (left.Length == 0)
        {
            return $"all other voters have lost theirs too, so none is left to give it a vote. "
                + $"To bootstrap a new cluster without the old data, {FreshStart}"
                + (options.HowToBootstrap is { } how ? $". Then {how}" : "");
        }

        // The voters that are left may still be a quorum of the protocol, and serve. So this names neither a lossy
        // backup nor the command that creates a cluster.
        if (2 * left.Length <= past.Voters.Length)
        {
            return $"of its voters only {string.Join(", ", left)} {(left.Length == 1 ? "is" : "are")} left, "
                + "too few to give it a vote. Unless a lost journal is found, the cluster must be rebuilt. "
                + $"The data on {string.Join(", ", left)} may be the last copy, so keep it. Stop the clients, and "
                + "save it with `paxi backup FILE`, which names the alternatives if there is no quorum. "
                + $"Only then {FreshStart} as a new cluster, into which you restore the backup";
        }

        if (!changesMembers)
        {
            return "its protocol cannot change its members, so it can vote again only with that journal";
        }

        if (refusal is not null)
        {
            return refusal;
        }

        if (EpochJournal.Find(store) is not null)
        {
            return "its current journal is from before the replica was replaced. "
                + "To vote again, stop it, move its data directory aside, "
                + "and start it with --join ADDRESS of another replica";
        }

        if (state.FirstStart!.Asks)
        {
            return "it is asking the other voters to let it vote with its empty journal. "
                + $"Most of {string.Join(", ", left)} must answer it, and must no longer reach another process with "
                + $"the ID {state.Self}. If they serve and this lasts, run `paxi remove {state.Self}`";
        }

        return "to let it vote with an empty journal, start it with --join ADDRESS of another replica";
    }
}
