using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Protocols.Common;
using Paxi.Protocols.WPaxos;

namespace Paxi.Protocols.Variants;

/// <summary>WPaxos with other quorums, another steal policy, or both.</summary>
public abstract class WPaxosVariant : ProtocolVariant
{
    /// <param name="name">The name for <c>--algorithm</c>, in lower case.</param>
    /// <param name="quorums">
    /// Creates the quorums from the voters and the section <c>paxi</c>; null keeps the settings under <c>grid</c>. With
    /// its own quorums, a variant refuses placement rules, home zones and the removal of a lost zone.
    /// </param>
    /// <param name="stealPolicy">
    /// Creates the policy of one object from the section <c>paxi</c>; null keeps <c>steal.policy</c>.
    /// </param>
    protected WPaxosVariant(
        string name, Func<ImmutableArray<ReplicaId>, Config, QuorumSystem>? quorums = null,
        Func<Config, IStealPolicy>? stealPolicy = null)
        : base(WPaxosProtocol.Create(name, quorums, stealPolicy))
    {
    }
}
