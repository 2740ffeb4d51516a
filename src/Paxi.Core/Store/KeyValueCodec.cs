using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>Encodes the commands of the key-value store and decodes their results.</summary>
internal static class KeyValueCodec
{
    /// <summary>Stands for the previous value in the result of a write when the protocol does not know it.</summary>
    internal const byte NotKnown = 2;

    /// <summary>Leaves room for the wrappers. Only a compare-and-set with two large values can exceed it.</summary>
    private const int MaxLargeCommandBytes = BatchReader.MaxCommandBytes - 32;

    /// <summary>Writes the encoded command.</summary>
    /// <exception cref="InvalidCommandException">
    /// A key, a value or the command exceeds its limit. The message says which. Nothing was written.
    /// </exception>
    public static void Write(Command command, WireWriter writer)
    {
        var limits = EntryLimits.NeededBy(command);
        if (limits == EntryLimits.Base)
        {
            Write(command, writer, limits);
            return;
        }

        var body = new WireWriter();
        Write(command, body, limits);
        if (body.Length > MaxLargeCommandBytes)
        {
            throw new InvalidCommandException(string.Create(CultureInfo.InvariantCulture,
                $"a command has at most {MaxLargeCommandBytes} bytes; this one has {body.Length}"));
        }

        writer.Byte((byte)limits.Wrapper);
        writer.Raw(StoreBodies.Signature);
        writer.Raw(body.WrittenSpan);
    }

    /// <summary>Whether the command changes nothing.</summary>
    public static bool IsReadOnly(Command command) => command switch
    {
        Get or GetHistory or GetSiblings => true,
        Invoke invoke => invoke.IsReadOnly,
        Transact transaction => AllReads(transaction.Commands),
        StoreCommand revised => StoreBodies.IsReadOnly(revised),
        _ => false,
    };

    /// <summary>
    /// Decodes a result into a reply with <see cref="Outcome.Done"/> and without slot and ballot. The values in the
    /// reply are slices of the result.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are not a result of this command.</exception>
    public static Reply ReadResult(Command command, ReadOnlyMemory<byte> result)
    {
        if (command is Invoke)
        {
            return new Reply { Outcome = Outcome.Done, Value = result };
        }

        if (command is StoreCommand revised)
        {
            return new Reply { Outcome = Outcome.Done, Store = StoreResultReader.Read(revised, result) };
        }

        if (command is GetSiblings siblings)
        {
            return SiblingsCodec.ReadResult(siblings, result);
        }

        var reader = new WireReader(result);
        var reply = command is Transact transaction
            ? new Reply { Outcome = Outcome.Done, Parts = ReadParts(transaction, ref reader) }
            : ReadSingle(command, ref reader);
        return reader.End
            ? reply
            : throw new WireFormatException($"{reader.Remaining} bytes after the result of a {command.GetType().Name}");
    }

    private static void Write(Command command, WireWriter writer, EntryLimits limits)
    {
        switch (command)
        {
            case SiblingCommand wrapped:
                var plain = SiblingsCodec.Plain(wrapped);
                Validate(plain, limits);
                SiblingsCodec.WriteWrapper(wrapped, writer);
                WriteSingle(plain, writer);
                break;
            case KeyCommand single:
                Validate(single, limits);
                WriteSingle(single, writer);
                break;
            case Transact transaction:
                WriteTransaction(transaction, writer, limits);
                break;
            case StoreCommand revised:
                StoreCommandWriter.Write(revised, writer, limits);
                if (revised.LeaseScope is { } scope)
                {
                    LeaseScope.Write(scope, writer);
                }

                break;
            case Invoke { Body.Length: > BatchReader.MaxCommandBytes } invoke:
                throw new InvalidCommandException(string.Create(CultureInfo.InvariantCulture,
                    $"a command has at most {BatchReader.MaxCommandBytes} bytes; this one has {invoke.Body.Length}"));
            case Invoke { Body.IsEmpty: false } invoke:
                writer.Raw(invoke.Body.Span);
                break;
            case Invoke:
                throw new InvalidCommandException("a command has at least one byte");
            default:
                throw new InvalidCommandException($"{command.GetType().Name} is not a command of the key-value store");
        }
    }

    private static void Validate(KeyCommand command, EntryLimits limits)
    {
        _ = OperationOf(command);
        var bytes = limits.Measure(command.Key);
        if (bytes == 0 || bytes > limits.KeyBytes)
        {
            throw new InvalidCommandException(limits.KeyError(bytes));
        }

        var (value, expected) = Operands(command);
        var longest = Math.Max(value.Length, expected.GetValueOrDefault().Length);
        if (longest > limits.ValueBytes)
        {
            throw new InvalidCommandException(limits.ValueError(longest));
        }
    }

    private static void WriteTransaction(Transact transaction, WireWriter writer, EntryLimits limits)
    {
        var commands = transaction.Commands;
        if (commands.Count is 0 or > KeyValueLimits.MaxTransactionCommands)
        {
            throw new InvalidCommandException(KeyValueLimits.CommandCount(commands.Count));
        }

        var size = 3L;
        foreach (var command in commands)
        {
            if (command is GetHistory)
            {
                throw new InvalidCommandException(
                    "a transaction holds get, set, delete and compare-and-set, no history");
            }

            Validate(command, limits);
            size += Size(command);
        }

        if (size > KeyValueLimits.MaxTransactionBytes)
        {
            throw new InvalidCommandException(KeyValueLimits.TransactionBytes(size));
        }

        writer.Byte((byte)KeyValueOperation.Transaction);
        writer.VarInt(commands.Count);
        foreach (var command in commands)
        {
            WriteSingle(command, writer);
        }
    }

    private static void WriteSingle(KeyCommand command, WireWriter writer)
    {
        writer.Byte((byte)OperationOf(command));
        KeyEncoding.Write(command.Key, writer);
        switch (command)
        {
            case Set set:
                writer.Bytes(set.Value.Span);
                break;
            case CompareAndSet swap:
                writer.Bool(swap.Expected is not null);
                if (swap.Expected is { } expected)
                {
                    writer.Bytes(expected.Span);
                }

                writer.Bytes(swap.Value.Span);
                break;
        }
    }

    private static KeyValueOperation OperationOf(KeyCommand command) => command switch
    {
        Get => KeyValueOperation.Get,
        Set => KeyValueOperation.Set,
        Delete => KeyValueOperation.Delete,
        CompareAndSet => KeyValueOperation.CompareAndSet,
        GetHistory => KeyValueOperation.History,
        _ => throw new InvalidCommandException($"{command.GetType().Name} is not a command of the key-value store"),
    };

    private static (ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte>? Expected) Operands(KeyCommand command) =>
        command switch
        {
            Set set => (set.Value, null),
            CompareAndSet swap => (swap.Value, swap.Expected),
            _ => default,
        };

    /// <summary>An upper bound of the encoded size. Each length takes at most three bytes.</summary>
    private static long Size(KeyCommand command)
    {
        var (value, expected) = Operands(command);
        return 11L + KeyEncoding.GetByteCount(command.Key) + value.Length + expected.GetValueOrDefault().Length;
    }

    private static bool AllReads(IReadOnlyList<KeyCommand> commands)
    {
        foreach (var command in commands)
        {
            if (!IsReadOnly(command))
            {
                return false;
            }
        }

        return true;
    }

    private static Reply[] ReadParts(Transact transaction, ref WireReader reader)
    {
        var parts = new Reply[transaction.Commands.Count];
        for (var index = 0; index < parts.Length; index++)
        {
            parts[index] = ReadSingle(transaction.Commands[index], ref reader);
        }

        return parts;
    }

    private static Reply ReadSingle(Command command, ref WireReader reader)
    {
        if (command is GetHistory)
        {
            return new Reply { Outcome = Outcome.Done, Versions = ReadVersions(ref reader) };
        }

        var swapped = command is CompareAndSet && reader.Bool();
        return new Reply
        {
            Outcome = Outcome.Done,
            Swapped = swapped,
            Value = ReadOptional(ref reader, command is Get ? (byte)1 : NotKnown, out var isKnown),
            IsValueKnown = isKnown,
        };
    }

    private static ReadOnlyMemory<byte>? ReadOptional(ref WireReader reader, byte max, out bool isKnown)
    {
        var kind = reader.Byte(max);
        isKnown = kind != NotKnown;

        // A conditional expression would turn null into an empty value, through the implicit conversion from arrays.
        if (kind != 1)
        {
            return null;
        }

        return reader.Bytes();
    }

    private static ReadOnlyMemory<byte>[] ReadVersions(ref WireReader reader)
    {
        var versions = new ReadOnlyMemory<byte>[reader.Count()];
        for (var index = versions.Length - 1; index >= 0; index--)
        {
            versions[index] = reader.Bytes();
        }

        return versions;
    }
}
