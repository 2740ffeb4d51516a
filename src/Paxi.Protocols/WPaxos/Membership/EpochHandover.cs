using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Prepares the tables that the roles of the previous epoch have kept in memory. It removes the erased keys, and makes
/// the tables agree, because the last messages between the roles were lost when they stopped. The learner's table is
/// authoritative, because all its states are durable.
/// </summary>
internal static class EpochHandover
{
    /// <summary>Call this before each role is created. Only the first call has an effect.</summary>
    public static void Prepare(ReplicaContext context)
    {
        if (RetainedTables.Take<LearnerTable>(context) is not { } executed)
        {
            return;
        }

        var erased = RetainedTables.Find<RetainedLearner>(context)!.Erased.ConvertAll(static log => log.Key);
        erased.ForEach(executed.Remove);
        var acceptor = RetainedTables.Find<RetainedAcceptor>(context);
        acceptor?.Align(erased, executed.Find, executed.Places(), executed.Slots);
        if (acceptor is null || !RetainedTables.QuorumsRemain(context))
        {
            RetainedTables.Take<RetainedOwners>(context);
        }
        else if (RetainedTables.Find<RetainedOwners>(context) is { } owners)
        {
            owners.Leases.Revoke(erased, stream => acceptor.Leases?.LossesOf(context.Self, stream));
            owners.Align(erased, executed.Executed, acceptor.VoteAt);
        }
    }
}
