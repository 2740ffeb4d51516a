using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Variants;

/// <summary>
/// A built-in protocol under another name, with some parts replaced. Derive from <see cref="PaxosVariant"/> or
/// <see cref="WPaxosVariant"/>.
/// </summary>
public abstract class ProtocolVariant : IProtocol
{
    private readonly IProtocol _protocol;

    private protected ProtocolVariant(IProtocol protocol)
    {
        ArgumentException.ThrowIfNullOrEmpty(protocol.Name, "name");
        _protocol = protocol;
    }

    /// <inheritdoc/>
    public string Name => _protocol.Name;

    /// <summary>
    /// The variant's own settings; none by default. List those that the quorums depend on under
    /// <see cref="ProtocolSettings.Durable"/>.
    /// </summary>
    public virtual ProtocolSettings Settings => _protocol.Settings;

    ProtocolPromises IProtocol.Promises => _protocol.Promises;

    IReadOnlyList<ReplicaInvariant> IProtocol.Invariants => _protocol.Invariants;

    IReadOnlyList<RoleDefinition> IProtocol.Roles => _protocol.Roles;

    string IProtocol.ProposerRole => _protocol.ProposerRole;

    bool IProtocol.ProposesAnywhere => _protocol.ProposesAnywhere;

    bool IProtocol.NeedsLeader => _protocol.NeedsLeader;

    bool IProtocol.TransfersLeadership => _protocol.TransfersLeadership;

    bool IProtocol.HandsOver => _protocol.HandsOver;

    string IProtocol.ReaderRole => _protocol.ReaderRole;

    string? IProtocol.KeysRole => _protocol.KeysRole;

    string? IProtocol.CheckpointRole => _protocol.CheckpointRole;

    bool IProtocol.ChangesMembers => _protocol.ChangesMembers;

    QuorumSystem IProtocol.CreateQuorums(ImmutableArray<ReplicaId> members, Config settings)
    {
        var quorums = _protocol.CreateQuorums(members, settings);
        if (!quorums.Members.SequenceEqual(members.Order()))
        {
            throw new ArgumentException($"the quorums of {Name} must have the members that it is given, "
                + $"{string.Join(", ", members)}, but they have {string.Join(", ", quorums.Members)}");
        }

        // A system of rules has checked itself when it was created. The replica searches any other for faults.
        if (quorums is not RuleQuorumSystem && members.Length > QuorumSystem.MaxSearchedMembers)
        {
            throw new QuorumException($"the quorums of {Name} cannot be checked for more than "
                + $"{QuorumSystem.MaxSearchedMembers} voters; use fewer, or build them with QuorumSystem.Of");
        }

        return quorums;
    }

    bool IProtocol.KeepsClients(Config settings) => _protocol.KeepsClients(settings);

    TimeSpan? IProtocol.LeavesOutAfter(Config settings) => _protocol.LeavesOutAfter(settings);

    void IProtocol.RegisterMessages(WireRegistry registry) => _protocol.RegisterMessages(registry);

    IReadOnlyList<JournalWrite> IProtocol.PrepareJournal(
        IJournalStore store, Epoch epoch, Func<ReplicaContext> context) =>
        _protocol.PrepareJournal(store, epoch, context);

    void IProtocol.Replay(JournalReplay replay) => _protocol.Replay(replay);

    void IProtocol.Validate(ReplicaContext context) => _protocol.Validate(context);
}
