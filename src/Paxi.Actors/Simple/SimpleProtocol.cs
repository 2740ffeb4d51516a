using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Simple;

/// <summary>Declares a protocol that consists of one <see cref="SimpleReplica"/> class.</summary>
/// <example><code>public sealed class MyProtocol() : SimpleProtocol&lt;MyReplica&gt;("mine");</code></example>
/// <remarks>
/// The message types are those that the replica has handlers for. Give each a <see cref="MessageTagAttribute"/>. Two
/// replicas ignore each other if they use the same tag for different message names.
/// </remarks>
/// <typeparam name="TReplica">A <see cref="LogReplica{TState}"/> or a <see cref="KeyReplica{TState}"/>.</typeparam>
public abstract class SimpleProtocol<TReplica> : IProtocol, IInstallsState
    where TReplica : SimpleReplica, new()
{
    private const byte LogTag = 32;
    private const byte SyncTag = 36;
    private const byte HandoverTag = 38;

    private static readonly bool s_hasLog = typeof(TReplica).IsAssignableTo(typeof(ILogReplica));

    private static readonly bool s_transfers =
        s_hasLog && typeof(TReplica).IsAssignableTo(typeof(ITransfersLeadership));

    /// <param name="name">The name for <c>--algorithm</c>, in lower case.</param>
    protected SimpleProtocol(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Name = name;
    }

    /// <inheritdoc/>
    public string Name { get; }

    /// <summary>
    /// Conditions on the replicas that the simulator checks after every handler. The state that they are given is the
    /// <typeparamref name="TReplica"/> itself. There are none by default.
    /// </summary>
    public virtual IReadOnlyList<ReplicaInvariant> Invariants => [];

    /// <summary>The protocol's own settings with their defaults. There are none by default.</summary>
    public virtual ProtocolSettings Settings => new(Name, "");

    /// <summary>
    /// Whether voters may be added and removed; false by default, and only for a protocol with a log. The kernel
    /// restarts the replicas for each step of a change, and copies the committed entries and the highest term to the
    /// new voters. After a start, a leader must be elected in a term above those of a quorum.
    /// </summary>
    public virtual bool ChangesMembers => false;

    /// <summary>
    /// The guarantees to clients, which the simulator checks. The default is linearizability: of all commands if the
    /// protocol has a log, and otherwise of commands on single keys.
    /// </summary>
    public virtual ProtocolPromises Promises { get; } = s_hasLog
        ? new(Linearizable: true, [ReadMode.Log, ReadMode.Leader, ReadMode.Any], Transactions: true)
        {
            OneLog = true,
            PaxosVotes = false,
        }
        : new(Linearizable: true, [ReadMode.Log], Transactions: false) { Order = CommandOrder.None };

    IReadOnlyList<RoleDefinition> IProtocol.Roles => s_hasLog
        ? [Role, SimpleOptions.LogRoles.DefineLearner(), SimpleOptions.LogRoles.DefineSync()]
        : [Role];

    string IProtocol.ProposerRole => SimpleOptions.Role;

    string IProtocol.ReaderRole => SimpleOptions.Role;

    string? IProtocol.KeysRole => s_hasLog ? SimpleOptions.LogRoles.Learner : null;

    bool IProtocol.ProposesAnywhere => !s_hasLog;

    bool IProtocol.TransfersLeadership => s_transfers;

    StateLayout? IInstallsState.Layout => s_hasLog ? StateLayout.Snapshot : null;

    private RoleDefinition Role => new(SimpleOptions.Role, context => Props.CreateBy(new Producer(context, Settings)));

    /// <summary>The quorums of these voters; majorities by default.</summary>
    /// <param name="members">The voters.</param>
    /// <param name="settings">The section <c>paxi</c> of the configuration.</param>
    public virtual QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    void IProtocol.RegisterMessages(WireRegistry registry)
    {
        if (s_hasLog)
        {
            SimpleOptions.LogRoles.Register(registry, LogTag);
            SimpleOptions.LogRoles.RegisterSync(registry, SyncTag);
        }

        if (s_transfers)
        {
            HandoverNote.Register(registry, HandoverTag, SimpleOptions.Role);
        }

        var messages = MessageTags.Assign(Handlers.Of(typeof(TReplica)).Messages);
        foreach (var (tag, type) in messages)
        {
            registry.RegisterPlain(
                type, tag, SimpleOptions.Role, static (message, from) => (Message)message with { From = from });
        }

        registry.AnnouncedTags = [.. messages.Select(static each => new TagName(each.Key, each.Value.Name))];
    }

    void IProtocol.Replay(JournalReplay replay) => LogReplay.Run(
        s_hasLog ? replay : throw new NotSupportedException($"{Name} cannot replay its journal"),
        SimpleOptions.LogRoles);

    IEnumerable<JournalWrite> IInstallsState.Install(
        InitialState state, long number, ReadOnlyMemory<byte> part, KeyQuorums quorums) =>
        InitialSnapshot.Install(state, number, part);

    void IProtocol.Validate(ReplicaContext context)
    {
        _ = new SimpleOptions(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
        if (!s_hasLog)
        {
            ProtocolCheck.RequireObjects(this, context);
        }

        if (!s_hasLog && ChangesMembers)
        {
            throw new ArgumentException($"{Name} has no log, so its members cannot change. Remove ChangesMembers.");
        }
    }

    private sealed class Producer(ReplicaContext context, ProtocolSettings settings) : IIndirectActorProducer
    {
        public Type ActorType => typeof(TReplica);

        public ActorBase Produce()
        {
            var replica = new TReplica();
            replica.Attach(context, settings);
            return replica;
        }

        public void Release(ActorBase actor)
        {
        }
    }
}
