namespace Paxi.Actors.Commands;

/// <summary>How a read is answered.</summary>
public enum ReadMode : byte
{
    /// <summary>
    /// The proposer answers after it has executed everything that was decided when the read arrived. This is
    /// linearizable and does not depend on clocks. Where the protocol allows it, the read uses no log slot.
    /// </summary>
    Log = 0,

    /// <summary>
    /// The leader answers under a lease, without a round trip to a quorum. This is linearizable as long as clocks drift
    /// less than the configured bound.
    /// </summary>
    Leader = 1,

    /// <summary>
    /// The replica asks a phase-1 quorum of acceptors for the latest slot, executes up to it, and reads its own state.
    /// This is linearizable (Charapko, Ailijiang, Demirbas: Linearizable Quorum Reads in Paxos, HotStorage 2019).
    /// </summary>
    Quorum = 2,

    /// <summary>Any replica answers from the state that it has executed so far. The result may be stale.</summary>
    Any = 3,
}
