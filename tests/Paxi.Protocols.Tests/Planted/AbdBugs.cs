using System.Buffers.Binary;
using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Abd;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>What goes wrong with registers that nobody orders.</summary>
internal static class AbdBugs
{
    private const string Registers = "registers";

    private static readonly AbdProtocol s_abd = new();

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Of("read that does not write back", "a read answers by the greatest version that it finds, though perhaps nobody else has it",
            "Attiya, Bar-Noy and Dolev (1995), section 4: why a reader writes; regular registers in Lamport, On Interprocess Communication (1986)",
            (right, context) => Props.Create(() => new IdleReader(right, context))),
        Of("register said to be stored before the sync", "a replica answers that it has a version when its disk may still lose it",
            "the paper's replicas never restart; these do, from what they had synced",
            (right, context) => Props.Create(() => new EagerRole<RegistersActor.Storing>(right, context))),
        Of("version chosen twice", "a write that comes again, and finds a later version, is given one that is later still",
            "a client that asks another replica, and a protocol whose replicas choose the versions: an overwritten value comes back",
            (right, context) => Props.Create(() => new GenerousRegisters(right, context))) with
        {
            Options = Runs.Busy,
            Seeds = 300,
        },
        Of("deletion that leaves nothing", "a replica forgets a deleted object as soon as that is on its disk",
            "tombstones that are dropped before all replicas have seen them: deleted data comes back (Apache Cassandra, gc_grace_seconds)",
            (right, context) => Props.Create(() => new Forgetter(right, context))),
        Of("deletion forgotten without the generations", "a deletion is forgotten when all replicas have it, though an earlier write may still be on its way",
            "the same, where every replica has seen the tombstone: a write that its client repeats comes later",
            (right, context) => Props.Create(() => new HastyForgetter(right, context))) with
        {
            Options = Runs.Busy,
            Seeds = 1000,
            Plans = new PlanChange("deletions are forgotten soon", static plan => plan with { Settings = $"{plan.Settings}protocol.abd.forget-interval = 50ms\n" }),
        },
        Of("new voter that has copied nothing", "who joins is taken for synced when it has started",
            "the same as with a log: a server that holds nothing is a vote for forgetting (Ongaro's thesis, section 4.2)", null!) with
        {
            ChangesMembers = true,
            Options = Runs.Busy,
            FirstSeed = 401,
            Seeds = 300,
            Plans = EpochBugs.JoinsLate,
            Plants = ImmutableDictionary<string, Plant>.Empty.Add(AbdProtocol.Sync, (right, context) => Props.Create(() => new HastySync(right, context))),
        },
    ];

    private static PlantedBug Of(string name, string what, string origin, Plant plant) => new(name, what, origin)
    {
        Checks = [Registers, Linearizability],
        Protocol = s_abd,
        Plants = ImmutableDictionary<string, Plant>.Empty.Add(AbdProtocol.Registers, plant),
    };

    /// <summary>Sees what the role sends; answers in the place of others.</summary>
    private abstract class Forger(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly HashSet<UInt128> _writers = [];

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((to, message) =>
        {
            if (to is not { } member || message is not Store store || !IsForged(member, store))
            {
                return message;
            }

            Self.Tell(new Stored(member, store.Round, store.Generation));
            return null;
        });

        protected abstract bool IsForged(ReplicaId to, Store store);

        protected override void OnReceive(object message)
        {
            if (message is Propose propose)
            {
                for (var reader = new BatchReader(propose.Batch); reader.NextBlock();)
                {
                    while (reader.NextCommand())
                    {
                        _writers.Add(new UInt128(reader.Session, (ulong)reader.Sequence));
                    }
                }
            }

            Pass(message);
        }

        /// <summary>Whether a client of this replica writes that.</summary>
        protected bool IsOwn(Register register) => _writers.Contains(register.Version.Writer);
    }

    /// <summary>What no client of this replica writes, a reader found.</summary>
    private sealed class IdleReader(RoleDefinition right, ReplicaContext context) : Forger(right, context)
    {
        protected override bool IsForged(ReplicaId to, Store store) => !store.Registers.Any(register => register.IsDeleted || IsOwn(register));
    }

    private sealed class Forgetter(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Dictionary<(ReplicaId, long), Register[]> _deleted = [];

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((to, message) =>
        {
            if (to is { } asker && message is Stored stored && _deleted.Remove((asker, stored.Round), out var deleted))
            {
                Role.Tell(new Forget(Replica.Self, 0, 0, deleted));
            }

            return message;
        });

        protected override void OnReceive(object message)
        {
            if (message is Store store && store.Registers.Any(static register => register.IsDeleted))
            {
                _deleted[(store.From, store.Round)] = [.. store.Registers.Where(static register => register.IsDeleted)];
            }

            Pass(message);
        }
    }

    /// <summary>Takes it that the others have moved on.</summary>
    private sealed class HastyForgetter(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((to, message) =>
        {
            if (to is not { } member || message is not Ask { Registers.Count: 0 } ask)
            {
                return message;
            }

            Self.Tell(new Answer(member, ask.Round, Generation: 0, []));
            return null;
        });
    }

    private sealed class GenerousRegisters(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Latest _latest = new(context.Observer);

        protected override ReplicaContext Change(ReplicaContext context) => context with { Observer = _latest };

        protected override void OnReceive(object message) => Pass(message is Propose propose ? propose with { Batch = Renumbered(propose.Batch) } : message);

        private Batch Renumbered(Batch batch)
        {
            var blocks = new List<Batch>();
            for (var reader = new BatchReader(batch); reader.NextBlock();)
            {
                var commands = new List<(long, ReadOnlyMemory<byte>)>();
                while (reader.NextCommand())
                {
                    commands.Add((reader.Sequence, Renumbered(reader.Body)));
                }

                blocks.Add(BatchWriter.Block(reader.Session, reader.Lowest, commands));
            }

            return batch.Part(BatchWriter.Join(blocks));
        }

        private ReadOnlyMemory<byte> Renumbered(ReadOnlyMemory<byte> body)
        {
            if (!Continuation.TrySplit(body, out var given, out var command))
            {
                return body;
            }

            var objects = new List<ObjectKey>();
            new KeyValueStore().ListObjects(command.Span, objects);
            var number = _latest.NumberOf(objects[0].ToString());
            if (number < BinaryPrimitives.ReadInt64LittleEndian(given.Span))
            {
                return body;
            }

            var later = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(later, number + 1);
            return Continuation.Join(later, command.Span);
        }

        private sealed class Latest(IReplicaObserver right) : ObserverTap(right)
        {
            private readonly Dictionary<string, long> _numbers = [];

            public long NumberOf(string register) => _numbers.GetValueOrDefault(register);

            public override void Holds(ReplicaId replica, string register, RegisterVersion version)
            {
                _numbers[register] = version.Number;
                base.Holds(replica, register, version);
            }
        }
    }

    /// <summary>Says at once that everything is there.</summary>
    private sealed class HastySync(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not RolesStarted || Replica.Epoch.Number == 1 || !Replica.Epoch.Voters.Contains(Replica.Self))
            {
                Pass(message);
                return;
            }

            Replica.Role(AbdProtocol.Registers).Tell(new Admit(1), Self);
            if (Replica.Epoch.IsJoint)
            {
                Replica.Role(KernelRoles.Epochs).Tell(new Synced(Replica.Epoch.Number), Self);
            }
        }
    }
}
