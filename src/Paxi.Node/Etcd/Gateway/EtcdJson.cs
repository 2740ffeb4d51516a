using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace Paxi.Node.Etcd;

/// <summary>
/// The JSON form of etcd's messages, derived from their descriptors. The JSON classes of Google.Protobuf do not fit:
/// they know a field by two names, and etcd accepts two besides the one in our .proto files.
/// </summary>
internal static class EtcdJson
{
    private static readonly ConcurrentDictionary<MessageDescriptor, Fields> Cache = new();

    /// <summary>As etcd does, this omits fields with default values and writes 64-bit numbers as strings.</summary>
    public static void Write(Utf8JsonWriter json, IMessage message)
    {
        json.WriteStartObject();
        foreach (var (name, field) in FieldsOf(message.Descriptor).InOrder)
        {
            var value = field.Accessor.GetValue(message);
            if (field.HasPresence ? field.Accessor.HasValue(message) : !IsDefault(value))
            {
                json.WritePropertyName(name);
                WriteValue(json, field, value);
            }
        }

        json.WriteEndObject();
    }

    /// <summary>Ignores unknown fields, as etcd does.</summary>
    /// <exception cref="RpcException">A value does not fit its field.</exception>
    /// <exception cref="InvalidOperationException">A name or string is not valid Unicode.</exception>
    public static IMessage Read(JsonElement json, MessageDescriptor type)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw Errors.Invalid($"paxi: a {type.Name} must be a JSON object");
        }

        var (message, fields) = (type.Parser.ParseFrom(ByteString.Empty), FieldsOf(type).ByName);
        foreach (var property in json.EnumerateObject())
        {
            var value = property.Value;
            if (value.ValueKind == JsonValueKind.Null || !fields.TryGetValue(Normalize(property.Name), out var field))
            {
                continue;
            }

            if (!field.IsRepeated)
            {
                field.Accessor.SetValue(message, ReadValue(value, field));
                continue;
            }

            var list = (IList)field.Accessor.GetValue(message);
            var items = value.ValueKind == JsonValueKind.Array
                ? value.EnumerateArray()
                : throw Wrong(field, "an array");
            foreach (var item in items)
            {
                list.Add(ReadValue(item, field));
            }
        }

        return message;
    }

    private static Fields FieldsOf(MessageDescriptor type) => Cache.GetOrAdd(type, static type =>
    {
        var fields = type.Fields.InFieldNumberOrder();
        return new Fields(
            [.. fields.Select(static field => (JsonEncodedText.Encode(NameOf(field)), field))],
            fields.ToDictionary(static field => Normalize(NameOf(field)), StringComparer.Ordinal));
    });

    private static string NameOf(FieldDescriptor field) => field.ToProto().HasJsonName ? field.JsonName : field.Name;

    /// <summary>Makes <c>range_end</c> and <c>rangeEnd</c> equal.</summary>
    private static string Normalize(string name) => name.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant();

    private static bool IsDefault(object value) =>
        value is false or 0L or 0UL or 0U or "" or ByteString { IsEmpty: true } or IList { Count: 0 }
        || (value is Enum && Convert.ToInt32(value, CultureInfo.InvariantCulture) == 0);

    private static void WriteValue(Utf8JsonWriter json, FieldDescriptor field, object value)
    {
        switch (value)
        {
            case IMessage message:
                Write(json, message);
                break;
            case ByteString bytes:
                json.WriteBase64StringValue(bytes.Span);
                break;
            case IList list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    WriteValue(json, field, item);
                }

                json.WriteEndArray();
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case uint number:
                json.WriteNumberValue(number);
                break;
            case Enum:
                var known = field.EnumType.FindValueByNumber(Convert.ToInt32(value, CultureInfo.InvariantCulture));
                json.WriteStringValue(known.Name);
                break;
            default:
                json.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
        }
    }

    private static object ReadValue(JsonElement json, FieldDescriptor field) => (field.FieldType, json.ValueKind) switch
    {
        (FieldType.Message, _) => Read(json, field.MessageType),
        (FieldType.Bool, JsonValueKind.True or JsonValueKind.False) => json.GetBoolean(),
        (FieldType.Bool, _) => throw Wrong(field, "true or false"),
        (FieldType.String, JsonValueKind.String) => json.GetString()!,
        (FieldType.Bytes, JsonValueKind.String) => ReadBytes(json, field),
        (FieldType.String or FieldType.Bytes, _) => throw Wrong(field, "a string"),
        (FieldType.Enum, _) => Enum.ToObject(field.EnumType.ClrType, ReadEnum(json, field)),
        (FieldType.Int64, _) => (long)ReadInteger(json, field, long.MinValue, long.MaxValue),
        (FieldType.UInt64, _) => (ulong)ReadInteger(json, field, 0, ulong.MaxValue),
        _ => throw new NotSupportedException($"{field.FullName} has the type {field.FieldType}."),
    };

    /// <summary>Accepts the standard and the URL alphabet, with or without padding.</summary>
    private static ByteString ReadBytes(JsonElement json, FieldDescriptor field)
    {
        if (json.TryGetBytesFromBase64(out var bytes))
        {
            return UnsafeByteOperations.UnsafeWrap(bytes);
        }

        var text = json.GetString()!.Replace('-', '+').Replace('_', '/');
        bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text.PadRight((text.Length + 3) / 4 * 4, '='), bytes, out var length)
            ? UnsafeByteOperations.UnsafeWrap(bytes.AsMemory(0, length))
            : throw Wrong(field, "encoded in base64");
    }

    private static int ReadEnum(JsonElement json, FieldDescriptor field)
    {
        if (json.ValueKind != JsonValueKind.String)
        {
            return (int)ReadInteger(json, field, int.MinValue, int.MaxValue);
        }

        var (name, values) = (Normalize(json.GetString()!), field.EnumType.Values);
        return values.FirstOrDefault(value => Normalize(value.Name) == name)?.Number
            ?? throw Wrong(field, $"one of {string.Join(", ", values.Select(static value => value.Name))}");
    }

    private static decimal ReadInteger(JsonElement json, FieldDescriptor field, decimal min, decimal max) =>
        json.ValueKind is JsonValueKind.Number or JsonValueKind.String
        && decimal.TryParse(json.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && decimal.IsInteger(number) && number >= min && number <= max
            ? number
            : throw Wrong(field, string.Create(CultureInfo.InvariantCulture, $"an integer from {min} to {max}"));

    private static RpcException Wrong(FieldDescriptor field, string expected) =>
        Errors.Invalid($"paxi: the field {NameOf(field)} must be {expected}");

    private sealed record Fields(
        (JsonEncodedText Name, FieldDescriptor Field)[] InOrder, Dictionary<string, FieldDescriptor> ByName);
}
