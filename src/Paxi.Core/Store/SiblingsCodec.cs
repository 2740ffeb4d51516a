using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Encodes a <see cref="SiblingCommand"/> as a basic command in a wrapper. Siblings are concurrently written values of
/// one key. A protocol that keeps them removes the wrapper. With any other protocol the store rejects it as an unknown
/// command, in the same way in every release.
/// <code>
/// read   := mark 0 command
/// write  := mark 1 context command
/// result := of a read: context, then for each sibling what the command finds there, each after its length
/// </code>
/// </summary>
internal static class SiblingsCodec
{
    /// <summary>The maximum length of a context, in characters.</summary>
    public const int MaxContextLength = 8_000;

    /// <summary>The error for a valid write that there is no room for now. It may be retried later.</summary>
    public const string NoRoom = "overloaded, retry";

    private static ReadOnlySpan<byte> Mark => [0xD1, 0x7A, 0x0C, 0xE5, 0x93, 0x48, 0xB6, 0x2F];

    /// <summary>Removes the wrapper.</summary>
    /// <param name="context">The context that the client gave for a write. Otherwise null.</param>
    /// <returns>False if the wrapper is missing or damaged. The command is then the complete body.</returns>
    public static bool TrySplit(ReadOnlyMemory<byte> body, out string? context, out ReadOnlyMemory<byte> command)
    {
        (context, command) = (null, body);
        if (!body.Span.StartsWith(Mark))
        {
            return false;
        }

        try
        {
            var reader = new WireReader(body[Mark.Length..]);
            (context, command) = (reader.Bool() ? reader.Text() : null, reader.Raw(reader.Remaining));
            return true;
        }
        catch (WireFormatException)
        {
            return false;
        }
    }

    internal static bool IsRead(ReadOnlySpan<byte> body) => body.StartsWith(Mark) && body[Mark.Length..] is [0, ..];

    /// <summary>The basic command that goes inside the wrapper.</summary>
    internal static KeyCommand Plain(SiblingCommand command) => command switch
    {
        GetSiblings => new Get(command.Key),
        SetAfter set => new Set(set.Key, set.Value),
        DeleteAfter => new Delete(command.Key),
        _ => throw new InvalidCommandException($"{command.GetType().Name} is not a command of the key-value store"),
    };

    /// <exception cref="InvalidCommandException">The context is missing or too long; nothing was written.</exception>
    internal static void WriteWrapper(SiblingCommand command, WireWriter writer)
    {
        var context = (command as SetAfter)?.Context ?? (command as DeleteAfter)?.Context;
        if (command is not GetSiblings && (context is not { Length: <= MaxContextLength } || !Ascii.IsValid(context)))
        {
            throw new InvalidCommandException(
                $"invalid: a context is what a read of siblings gave: up to {MaxContextLength} characters of ASCII");
        }

        writer.Raw(Mark);
        writer.Bool(context is not null);
        if (context is not null)
        {
            writer.Text(context);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a valid result.</exception>
    internal static Reply ReadResult(GetSiblings command, ReadOnlyMemory<byte> result)
    {
        var reader = new WireReader(result);
        var (context, values, get) = (reader.Text(), new List<ReadOnlyMemory<byte>?>(), Plain(command));
        while (!reader.End)
        {
            values.Add(KeyValueCodec.ReadResult(get, reader.Bytes()).Value);
        }

        return new Reply { Outcome = Outcome.Done, Value = values.FirstOrDefault(), Siblings = new(values, context) };
    }

    /// <summary>Turns a replica's rejection into an error message for the user.</summary>
    internal static string Explain(string reason) => reason == NoRoom ? reason
        : reason.StartsWith($"{Mark[0]} {StoreRefusals.NotACommand}", StringComparison.Ordinal)
            ? "invalid: this protocol keeps no siblings and takes no context; use plain reads and writes"
            : $"invalid: {reason}";
}
