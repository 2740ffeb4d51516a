using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>A protocol with one defect.</summary>
internal sealed class PlantedProtocol : IProtocol
{
    private readonly IProtocol _right;
    private readonly PlantedBug _bug;

    public PlantedProtocol(PlantedBug bug)
    {
        (_bug, _right) = (bug, bug.Protocol);
        Roles = [.. _right.Roles.Select(role => bug.Plants.TryGetValue(role.Name, out var plant)
            ? new RoleDefinition(role.Name, context => plant(role, context))
            : role)];
        if (bug.Plants.Keys.FirstOrDefault(name => _right.Roles.All(role => role.Name != name)) is { } unknown)
        {
            throw new ArgumentException($"'{bug}' plants a role {unknown}, which {bug.Protocol.Name} does not have", nameof(bug));
        }
    }

    public string Name => _right.Name;

    /// <summary>Only the bugs that need a degraded cluster or owner leases pay for them. None gets homes.</summary>
    public ProtocolPromises Promises => _right.Promises with
    {
        ReadModes = _bug.ReadsByLease
            ? [ReadMode.Leader, ReadMode.Leader, ReadMode.Leader, ReadMode.Log]
            : [.. _right.Promises.ReadModes.Where(mode => mode != ReadMode.Leader || !_right.Promises.OwnerLeases)],
        OwnerLeases = _right.Promises.OwnerLeases && _bug.ReadsByLease,
        ServesWithQuorum = _bug.Options.Faults.Families.Contains(TestKit.Simulation.FaultPlan.Degraded),
    };

    public ProtocolSettings Settings => _right.Settings;

    public IReadOnlyList<ReplicaInvariant> Invariants => _right.Invariants;

    public IReadOnlyList<RoleDefinition> Roles { get; }

    public string ProposerRole => _right.ProposerRole;

    public bool ProposesAnywhere => _right.ProposesAnywhere;

    /// <summary>Elsewhere not, so that the runs of the other bugs are what they were.</summary>
    public bool ChangesMembers => _bug.ChangesMembers;

    public bool TransfersLeadership => _right.TransfersLeadership;

    public TimeSpan? LeavesOutAfter(Config settings) => _right.LeavesOutAfter(settings);

    public bool KeepsClients(Config settings) => _right.KeepsClients(settings);

    public string ReaderRole => _right.ReaderRole;

    public string? KeysRole => _right.KeysRole;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings)
    {
        var quorums = _right.CreateQuorums(members, settings);
        return _bug.Quorums is { } change ? change(quorums) : quorums;
    }

    public void RegisterMessages(WireRegistry registry) => _right.RegisterMessages(registry);

    public IReadOnlyList<JournalWrite> PrepareJournal(
        IJournalStore store, Epoch epoch, Func<ReplicaContext> context) =>
        _bug.Journal?.Invoke(store, epoch, other => _right.PrepareJournal(store, other, context))
        ?? _right.PrepareJournal(store, _bug.PreparesFor?.Invoke(epoch) ?? epoch, context);

    public void Validate(ReplicaContext context) => _right.Validate(context);
}
