using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.Transcripts;

/// <summary>
/// Formats messages for transcripts: the type, then the fields in order. A batch is shown as its commands.
/// </summary>
internal static class MessageText
{
    private static readonly ConcurrentDictionary<Type, PropertyInfo[]> Fields = new();

    public static string Describe(object message) => message is Envelope envelope
        ? string.Join(", ", envelope.Messages.Select(Describe))
        : $"{message.GetType().Name}{Show(message)}";

    /// <summary>
    /// The message's type name. For a wrapper, such as one that adds a group number, it is that of the inner message.
    /// </summary>
    public static string NameOf(object message) =>
        FieldsOf(message.GetType()).FirstOrDefault(IsCarried)?.GetValue(message) is { } carried
            ? NameOf(carried)
            : message.GetType().Name;

    /// <summary>Whether the type is Paxi's or a protocol's, so that it is shown field by field.</summary>
    public static bool HasFields(Type type) => !KnownAssemblies.IsFramework(type.Assembly);

    /// <summary>Finds all batches in a message, recursively.</summary>
    public static IEnumerable<Batch> Batches(object? message) => message switch
    {
        null or string => [],
        Batch batch => [batch],
        IEnumerable list => list.Cast<object?>().SelectMany(Batches),
        _ when FieldsOf(message.GetType()) is { Length: > 0 } fields =>
            fields.SelectMany(field => Batches(field.GetValue(message))),
        _ => [],
    };

    /// <summary>
    /// Formats a version number, as <c>high:low</c> if its upper 32 bits are used, for example for a generation.
    /// </summary>
    public static string Describe(RegisterVersion version) =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture,
            $"{(version.Number > uint.MaxValue ? $"{version.Number >> 32}:" : "")}{(uint)version.Number}");

    public static string Describe(Batch batch)
    {
        if (batch.IsNoOp)
        {
            return "no-op";
        }

        var text = new StringBuilder();
        var reader = new BatchReader(batch);
        while (reader.NextBlock())
        {
            while (reader.NextCommand())
            {
                text.Append(text.Length > 0 ? ", " : "")
                    .Append(reader.Session == Batch.OwnSession
                        ? DescribeOwn(reader.Body)
                        : KeyValueText.Describe(reader.Body.Span));
            }
        }

        return text.ToString();
    }

    private static string Show(object record)
    {
        var text = new StringBuilder();
        foreach (var field in FieldsOf(record.GetType()))
        {
            var value = field.GetValue(record);
            if (value is null)
            {
                continue;
            }

            text.Append(' ').Append(value switch
            {
                Batch batch => $"[{Describe(batch)}]",
                _ when IsCarried(field) => Describe(value),
                ReadOnlyMemory<byte> command when field.Name == "Command" =>
                    command.IsEmpty ? "nothing" : $"[{KeyValueText.Describe(command.Span)}]",
                _ => $"{Name(field)}={Value(value)}",
            });
        }

        return text.ToString();
    }

    private static string Value(object? value) => value switch
    {
        null => "none",
        bool flag => flag ? "yes" : "no",
        string text => text,
        RegisterVersion version => Describe(version),
        ReadOnlyMemory<byte> bytes => $"{bytes.Length} bytes",
        byte[] bytes => $"{bytes.Length} bytes",
        Batch batch => $"[{Describe(batch)}]",
        IEnumerable list => $"[{string.Join("; ", list.Cast<object?>().Select(Value))}]",
        IFormattable formattable => formattable.ToString(null, System.Globalization.CultureInfo.InvariantCulture),
        ReplicaId or Ballot or Paxi.Actors.Replicas.Instance or Paxi.Actors.Epochs.Epoch => value.ToString()!,
        _ when FieldsOf(value.GetType()).Length > 0 => $"{{{Show(value).TrimStart()}}}",
        _ => value.ToString() ?? "",
    };

    private static bool IsCarried(PropertyInfo field) => field.PropertyType == typeof(IWireMessage);

    private static string Name(PropertyInfo field) => char.ToLowerInvariant(field.Name[0]) + field.Name[1..];

    /// <summary>
    /// The positional fields of a record that are worth printing. Types of .NET and Akka have none.
    /// </summary>
    private static PropertyInfo[] FieldsOf(Type type) => Fields.GetOrAdd(type, static of =>
        !HasFields(of) || of == typeof(ReplicaId) || of == typeof(Ballot) || of.IsEnum
            ? []
            : [.. of.GetProperties(BindingFlags.Public | BindingFlags.Instance)
                .Where(field => field.CanRead && field.GetIndexParameters().Length == 0 && IsShown(field))
                .OrderBy(field => field.MetadataToken)]);

    /// <summary>
    /// The sender is already on the line, and Paxi's own session IDs and start numbers mean nothing to a reader. In
    /// other types these names may mean anything, and a property without a setter may hold a field.
    /// </summary>
    private static bool IsShown(PropertyInfo field) => field.DeclaringType switch
    {
        _ when field.Name == nameof(IWireMessage.SizeHint) => false,
        { } type when KnownAssemblies.IsPaxi(type.Assembly) =>
            field is { CanWrite: true, Name: not ("From" or "Session" or "Start") },
        _ => (field.CanWrite || field.GetMethod!.IsDefined(typeof(CompilerGeneratedAttribute)))
            && !(field.Name == "From" && field.PropertyType == typeof(ReplicaId)),
    };

    private static string DescribeOwn(ReadOnlyMemory<byte> command)
    {
        var reader = new WireReader(command);
        return FormattableString.Invariant($"{reader.Text()} {reader.Text()} {reader.VarInt()}");
    }
}
