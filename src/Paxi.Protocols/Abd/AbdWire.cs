using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Abd;

/// <summary>The wire format, which is the same for all messages of AbdMessages.cs.</summary>
internal static class AbdWire
{
    /// <summary>The minimum size of an encoded register.</summary>
    private const int MinRegisterBytes = 12;

    public static void Register<T>(WireRegistry registry, byte tag, string role, Func<ReplicaId, long, long, Register[], T> make)
        where T : AbdMessage => registry.Register<T>(tag, role,
            static (message, writer) =>
            {
                writer.VarInt(message.Round);
                writer.VarInt(message.Generation);
                writer.VarInt(message.Registers.Count);
                for (var index = 0; index < message.Registers.Count; index++)
                {
                    var register = message.Registers[index];
                    writer.Bytes(register.Object.Span);
                    WriteVersion(register.Version, writer);
                    writer.Bool(register.Command is not null);
                    writer.Bytes(register.Command.GetValueOrDefault().Span);
                }
            },
            (ref WireReader reader, ReplicaId from) =>
            {
                var (round, generation, registers) = (reader.VarInt(), reader.VarInt(), new Register[reader.Count(MinRegisterBytes)]);
                for (var index = 0; index < registers.Length; index++)
                {
                    var (key, version, hasCommand, command) = (new ObjectKey(reader.Bytes().Span), ReadVersion(ref reader), reader.Bool(), reader.Bytes());
                    registers[index] =
                        new Register(key, version, hasCommand ? command : default(ReadOnlyMemory<byte>?));
                }

                return make(from, round, generation, registers);
            });

    public static void WriteVersion(RegisterVersion version, WireWriter writer)
    {
        writer.VarInt(version.Number);
        writer.UInt64((ulong)(version.Writer >> 64));
        writer.VarUInt((ulong)version.Writer);
    }

    public static RegisterVersion ReadVersion(ref WireReader reader) => new(reader.VarInt(), new UInt128(reader.UInt64(), reader.VarUInt()));
}
