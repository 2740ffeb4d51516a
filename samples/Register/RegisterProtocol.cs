using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace RegisterSample;

/// <summary>What the framework must know of the protocol; the file of its messages says how it works.</summary>
public sealed class RegisterProtocol(RegisterBug bug = RegisterBug.None) : IProtocol
{
    public const string Role = "registers";

    private const int ObjectBytes = 2;
    private const int RegisterBytes = 20;

    public string Name => "register";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log], Transactions: false)
        {
            Order = CommandOrder.None,
            CompareAndSet = false,
        };

    public IReadOnlyList<RoleDefinition> Roles =>
        [new RoleDefinition(Role, context => RegisterActor.Props(context, bug))];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => Role;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry)
    {
        registry.Register<Ask>(32, Role,
            static (ask, writer) =>
            {
                writer.VarInt(ask.Round);
                writer.VarInt(ask.Objects.Count);
                foreach (var key in ask.Objects)
                {
                    writer.Bytes(key.Span);
                }
            },
            static (ref WireReader reader, ReplicaId from) => new Ask(from, reader.VarInt(), ReadAll(
                ref reader, ObjectBytes, static (ref WireReader input) => new ObjectKey(input.Bytes().ToArray()))));
        registry.Register<Answer>(33, Role,
            static (answer, writer) => Write(answer.Round, answer.Registers, writer),
            static (ref WireReader reader, ReplicaId from) =>
                new Answer(from, reader.VarInt(), ReadAll(ref reader, RegisterBytes, Register.Read)));
        registry.Register<Store>(34, Role,
            static (store, writer) => Write(store.Round, store.Registers, writer),
            static (ref WireReader reader, ReplicaId from) =>
                new Store(from, reader.VarInt(), ReadAll(ref reader, RegisterBytes, Register.Read)));
        registry.Register<Stored>(35, Role,
            static (stored, writer) => writer.VarInt(stored.Round),
            static (ref WireReader reader, ReplicaId from) => new Stored(from, reader.VarInt()));
    }

    public void Validate(ReplicaContext context) => ProtocolCheck.RequireObjects(this, context);

    private delegate T Read<out T>(ref WireReader reader);

    private static void Write(long round, IReadOnlyList<Register> registers, WireWriter writer)
    {
        writer.VarInt(round);
        writer.VarInt(registers.Count);
        foreach (var register in registers)
        {
            register.WriteTo(writer);
        }
    }

    private static List<T> ReadAll<T>(ref WireReader reader, int bytesEach, Read<T> read)
    {
        var all = new List<T>();
        for (var left = reader.Count(bytesEach); left > 0; left--)
        {
            all.Add(read(ref reader));
        }

        return all;
    }
}

/// <summary>What a <see cref="RegisterProtocol"/> does wrong, for tests that want it found.</summary>
public enum RegisterBug
{
    None,

    /// <summary>A read answers by the greatest version, though perhaps nobody else has it.</summary>
    DoesNotWriteBack,

    /// <summary>A replica says that it has stored what its disk may still lose.</summary>
    AnswersBeforeTheDisk,

    /// <summary>A write that comes again gets another version.</summary>
    ChoosesTwice,
}
