using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace RegisterSample;

// The latest: registers as those of the other sample, with its messages, but a write asks nobody which versions there
// are.
//
//   Client        Any replica              All replicas
//     | write ------> | Store --------------> |    later than what this replica knows
//     |               | <------------- Stored |    a majority
//     | <------- done |                       |
//     |               | Store, all it has --> |    to one after another, again and again
//
// So a write costs one round trip less, and may be lost: when others have a later version already, the written one is
// earlier than that, and nobody ever reads it. What is left is that all replicas come to hold the same, and that no
// client goes back behind what it has written or read.

/// <summary>What the framework must know of it.</summary>
/// <param name="takesCopies">
/// As <see cref="ProtocolPromises.TakesCopies"/>; it does not, for a copy would be given a version of its own.
/// </param>
public sealed class LatestProtocol(LatestBug bug = LatestBug.None, bool takesCopies = false) : IProtocol
{
    public string Name => "latest";

    public ProtocolPromises Promises { get; } = new(Linearizable: false, [ReadMode.Log], Transactions: false)
    {
        Order = CommandOrder.None,
        CompareAndSet = false,
        Converges = true,
        Guarantees = SessionGuarantees.ReadYourWrites | SessionGuarantees.MonotonicReads,
        TakesCopies = takesCopies,
    };

    public IReadOnlyList<RoleDefinition> Roles =>
        [new RoleDefinition(RegisterProtocol.Role, context => LatestActor.Props(context, bug))];

    public string ProposerRole => RegisterProtocol.Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => RegisterProtocol.Role;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry) => new RegisterProtocol().RegisterMessages(registry);

    public void Validate(ReplicaContext context) => ProtocolCheck.RequireObjects(this, context);
}

/// <summary>What a <see cref="LatestProtocol"/> does wrong, for tests that want it found.</summary>
public enum LatestBug
{
    None,

    /// <summary>Who misses a version never gets it.</summary>
    DoesNotGossip,

    /// <summary>A read answers by what this replica has.</summary>
    ReadsItsOwn,

    /// <summary>A read answers by a version that perhaps only one replica has.</summary>
    DoesNotWriteBack,
}
