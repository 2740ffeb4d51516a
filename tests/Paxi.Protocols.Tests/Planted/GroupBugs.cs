using System.Buffers;
using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Mistakes in the transactions of WPaxos that share their rounds.</summary>
internal static class GroupBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("group answered before its commit", "the results of the dry run are sent at once",
            "a speculative result that is taken for final",
            Editing(static (tried, context) =>
                context.Role(KernelRoles.Gateway).Tell(new Executed(0, default, 0, tried.Results)))),
        Bug("lost comparison outside the session",
            "a transaction that changes no value leaves no outcome in its first object",
            "a failed comparison that is answered like a read",
            Editing(static (tried, _) => Array.ForEach(tried.Changes, static changes =>
                changes.RemoveAll(static change => ObjectChange.Read(change).State is null)))),
        Bug("outcomes only in the primary",
            "a transaction whose first object is not the group's primary leaves no outcome",
            "the rule for a single transaction, applied to a group",
                Editing(static (tried, _) => KeepOutcomesOfPrimary(tried))),
        Bug("changes of a group in reverse",
            "a slot applies the changes of its transactions from the last to the first",
            "a redo log that is replayed like an undo log",
                Editing(static (tried, _) => Array.ForEach(tried.Changes, static changes => changes.Reverse()))),
        Bug("group on one snapshot", "each transaction of a group sees the states from before the group",
            "a batch that checks all comparisons before it writes",
            Seams.Hands(static context => context with { ObjectStates = (machine, limits) =>
                new Forgetful(context.ObjectStates(machine, limits)) })),
    ];

    private static PlantedBug Bug(string name, string what, string origin, Plant plant) => new(name, what, origin)
    {
        Checks = [Acknowledged, Monotonic, Linearizability, ExactlyOnce, StatesEqual, Phantom, ComparisonCheck.Title],
        Protocol = WPaxosProtocol.WPaxos,
        Options = Runs.Busy with { Level = Epoch.HighestLevel },
        Seeds = 300,
        Plans = new PlanChange("seeds with many transactions", static plan =>
            plan.Focus == RunFocus.Transactions ? plan : null),
        Plants = ImmutableDictionary<string, Plant>.Empty.Add(WPaxosRoles.Learner, plant),
    };

    private static Plant Editing(Action<GroupTried, ReplicaContext> edit) =>
        (right, context) => Props.Create(() => new Editor(right, context, edit));

    private static void KeepOutcomesOfPrimary(GroupTried tried)
    {
        for (var index = 1; index < tried.Changes.Length; index++)
        {
            var states = tried.Changes[index].Select(static change =>
                (ObjectChange.Read(change) with { Outcome = null }).ToBytes());
            tried.Changes[index] = [.. states.Where(static change => !change.IsEmpty)];
        }
    }

    /// <summary>Changes the learner's report of a dry run.</summary>
    private sealed class Editor(RoleDefinition right, ReplicaContext context, Action<GroupTried, ReplicaContext> edit)
        : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case GroupQuery:
                    Role.Tell(message, Self);
                    break;
                case GroupTried tried:
                    edit(tried, Replica);
                    Replica.Role(WPaxosRoles.Owners).Tell(tried);
                    break;
                case BallotSeen when Sender.Equals(Role):
                    Replica.Role(WPaxosRoles.Owners).Tell(message);
                    break;
                default:
                    Pass(message);
                    break;
            }
        }
    }

    /// <summary>Restores the objects of the previous transaction before it tries the next one.</summary>
    private sealed class Forgetful(ObjectStates right) : ObjectStates
    {
        private readonly Dictionary<ObjectKey, ReadOnlyMemory<byte>> _before = [];

        internal override ReadOnlyMemory<byte>[] TryForChanges(ObjectKey[] objects, Batch command, ResultBlocks results)
        {
            foreach (var key in objects)
            {
                var state = new ArrayBufferWriter<byte>();
                right.WriteObject(key, state);
                _before.TryAdd(key, state.WrittenMemory);
                right.ReadObject(key, _before[key]);
            }

            return right.TryForChanges(objects, command, results);
        }

        internal override void ApplyChange(ObjectKey key, ReadOnlyMemory<byte> change) =>
            right.ApplyChange(key, change);

        public override void Execute(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results) =>
            right.Execute(objects, batch, results);

        public override IReadOnlyList<ResultBlock> Read(Batch batch) => right.Read(batch);

        public override void WriteObject(ObjectKey key, IBufferWriter<byte> state) => right.WriteObject(key, state);

        public override void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
        {
            _before.Clear();
            right.ReadObject(key, state);
        }
    }
}
