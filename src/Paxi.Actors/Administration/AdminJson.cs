using System.Text.Json;
using System.Text.Json.Serialization;
using Paxi.Actors.Epochs;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Administration;

/// <summary>Encodes the messages of administration: one byte, and then JSON. Unknown properties are ignored.</summary>
internal static class AdminJson
{
    /// <summary>
    /// The <c>paxi</c> command of the previous release (1f541300) refuses a higher <see cref="Epoch.Level"/>.
    /// </summary>
    private const int MaxSentLevel = 7;

    private static readonly JsonSerializerOptions s_options = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters =
        {
            new IdConverter(),
            new WireConverter<Epoch>(Epoch.Read, static (epoch, bytes) => ForCommands(epoch).Write(bytes)),
            new WireConverter<Placement>(Placement.Read, static (placement, bytes) => placement.Write(bytes)),
        },
    };

    private delegate T Decode<out T>(ref WireReader bytes);

    public static byte[] Write(byte head, object? body) =>
        [head, .. JsonSerializer.SerializeToUtf8Bytes(body, s_options)];

    /// <exception cref="JsonException">The body is not a <typeparamref name="T"/>.</exception>
    public static T Read<T>(byte[] message) =>
        JsonSerializer.Deserialize<T>(message.AsSpan(1), s_options) ?? throw new JsonException("it is empty");

    /// <summary>For a request whose arguments are optional.</summary>
    /// <exception cref="JsonException">The body is neither null nor a <typeparamref name="T"/>.</exception>
    public static T Read<T>(byte[] message, T ifNull) =>
        JsonSerializer.Deserialize<T>(message.AsSpan(1), s_options) ?? ifNull;

    /// <summary>Lowering the level is safe, because commands take it from the status of the roles.</summary>
    private static Epoch ForCommands(Epoch epoch) =>
        epoch with { Level = Math.Min(epoch.Level, MaxSentLevel), InitialState = null };

    private sealed class IdConverter : JsonConverter<ReplicaId>
    {
        public override ReplicaId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ReplicaId.TryParse(reader.GetString(), out var id) ? id : throw new JsonException("an invalid replica ID");

        public override void Write(Utf8JsonWriter writer, ReplicaId value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }

    /// <summary>Writes a value's binary format in Base64.</summary>
    private sealed class WireConverter<T>(Decode<T> decode, Action<T, WireWriter> encode) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                var bytes = new WireReader(reader.GetBytesFromBase64());
                return decode(ref bytes);
            }
            catch (WireFormatException fault)
            {
                throw new JsonException(fault.Message, fault);
            }
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            var bytes = new WireWriter();
            encode(value, bytes);
            writer.WriteBase64StringValue(bytes.WrittenSpan);
        }
    }
}
