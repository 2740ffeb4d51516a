using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.Variants;

/// <summary>Multi-Paxos with other quorums.</summary>
public abstract class PaxosVariant : ProtocolVariant
{
    /// <param name="name">The name for <c>--algorithm</c>, in lower case.</param>
    /// <param name="quorums">
    /// Creates the quorums from the voters and the section <c>paxi</c>. It replaces the settings under <c>quorum</c>.
    /// </param>
    protected PaxosVariant(string name, Func<ImmutableArray<ReplicaId>, Config, QuorumSystem> quorums)
        : base(new PaxosProtocol { Name = name, Quorums = quorums }) => ArgumentNullException.ThrowIfNull(quorums);
}
