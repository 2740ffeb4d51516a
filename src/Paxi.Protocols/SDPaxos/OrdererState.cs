namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// A follower, a candidate or a <see cref="Sequencer"/>. <see cref="OrdererActor"/> lists the transitions.
/// </summary>
internal abstract class OrdererState
{
    /// <summary>Another replica is the sequencer, or none is.</summary>
    public sealed class Follower : OrdererState
    {
        public static readonly Follower Instance = new();
    }

    /// <summary>A view change of this replica is running.</summary>
    public sealed class Candidate : OrdererState
    {
        /// <summary>The last chunk of each complete promise.</summary>
        public List<ViewVote> Promises { get; } = [];
    }
}
