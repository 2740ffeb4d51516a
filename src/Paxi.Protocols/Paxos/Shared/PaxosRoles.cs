using Paxi.Actors.Logs;

namespace Paxi.Protocols.Paxos;

/// <summary>Names of the roles.</summary>
internal static class PaxosRoles
{
    /// <summary>Runs elections, batches and proposes commands, and counts votes.</summary>
    public const string Leader = "leader";

    /// <summary>Promises, votes and stores the log.</summary>
    public const string Acceptor = "acceptor";

    /// <summary>Executes decided slots, takes snapshots and catches up.</summary>
    public const string Learner = "learner";

    /// <summary>Serves the reads that bypass the log.</summary>
    public const string Reader = "reader";

    /// <summary>Reports during a membership change when this replica has caught up.</summary>
    public const string Sync = "sync";

    /// <summary>The roles that the log communicates with.</summary>
    internal static LogRoles Log { get; } =
        new(Acceptor, Leader, Learner, Sync) { KeeperDropsDamaged = true, KeeperReplaysLog = true };
}
