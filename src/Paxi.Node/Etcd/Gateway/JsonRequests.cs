using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;

namespace Paxi.Node.Etcd.Gateway;

/// <summary>Reads the JSON objects of a request body, one after the other, as the requests of a method.</summary>
internal sealed class JsonRequests(PipeReader body, EtcdMethod method) : IAsyncStreamReader<IMessage>
{
    private JsonReaderState _state;

    /// <summary>How much of the next request was scanned, so that a slow sender causes no repeated work.</summary>
    private long _scanned;

    /// <summary>Base64 adds a third to the size of a message.</summary>
    public int MaxBytes { get; } = method.MaxRequestBytes / 2 * 3;

    public IMessage Current { get; private set; } = null!;

    /// <exception cref="RpcException">The request is malformed or too large.</exception>
    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await body.ReadAsync(cancellationToken);
            var (consumed, examined) = (read.Buffer.Start, read.Buffer.End);
            try
            {
                var length = Scan(read.Buffer);
                if ((length ?? read.Buffer.Length) > MaxBytes)
                {
                    throw TooLarge();
                }

                if (length is not null)
                {
                    consumed = examined = read.Buffer.GetPosition(length.Value);
                    using var document = JsonDocument.Parse(read.Buffer.Slice(0, length.Value));
                    Current = EtcdJson.Read(document.RootElement, method.Descriptor.InputType);
                    return Current.CalculateSize() <= method.MaxRequestBytes ? true : throw TooLarge();
                }

                if (read.IsCompleted)
                {
                    return IsBlank(read.Buffer) ? false : throw Errors.Invalid("paxi: the JSON request is incomplete");
                }
            }
            catch (Exception fault) when (fault is JsonException or InvalidOperationException)
            {
                throw Errors.Invalid($"paxi: the request is not valid JSON: {fault.Message}");
            }
            finally
            {
                body.AdvanceTo(consumed, examined);
            }
        }
    }

    public RpcException TooLarge() => Errors.Of(StatusCode.ResourceExhausted,
        $"paxi: this request may have at most {method.MaxRequestBytes} bytes, and {MaxBytes} bytes as JSON");

    private static bool IsBlank(ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        reader.AdvancePastAny(" \t\r\n"u8);
        return reader.End;
    }

    /// <returns>The length of the first JSON value; null while it is incomplete.</returns>
    private long? Scan(ReadOnlySequence<byte> bytes)
    {
        var reader = new Utf8JsonReader(bytes.Slice(_scanned), isFinalBlock: false, _state);
        while (reader.Read())
        {
            if (reader.CurrentDepth == 0 && reader.TokenType != JsonTokenType.StartObject)
            {
                var length = _scanned + reader.BytesConsumed;
                (_state, _scanned) = (default, 0);
                return reader.TokenType == JsonTokenType.EndObject
                    ? length
                    : throw Errors.Invalid("paxi: a request must be a JSON object");
            }
        }

        (_state, _scanned) = (reader.CurrentState, _scanned + reader.BytesConsumed);
        return null;
    }
}
