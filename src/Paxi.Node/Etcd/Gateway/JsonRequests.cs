using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>Reads the JSON objects of a request body, one after the other, as the requests of a method.</summary>
internal sealed class JsonRequests(PipeReader body, EtcdMethod method) : IAsyncStreamReader<IMessage>
{
    private JsonReaderState _state;

    /// <summary>How much of the next request was scanned, so that a slow sender causes no repeated work.</summary>
    private long _scanned;

    /// <summary>Base64 adds a third to the size of a message.</summary>
    private int MaxBytes { get; } = method.MaxRequestBytes / 2 * 3;

    public IMessage Current { get; private set; } = null!;

    /// <exception cref="RpcException">The request is malformed or too large.</exception>
    public Task<bool> MoveNext(CancellationToken cancellationToken) => ReadNextAsync(reserve: null, cancellationToken);

    /// <summary>Reads the request of a method that takes no stream. A blank body is an empty request.</summary>
    /// <param name="length">The length of the body, if its headers give it.</param>
    /// <param name="reserve">Waits until a request of that many bytes may be read. It is called at most once.</param>
    /// <exception cref="RpcException">The request is malformed, too large or cut off.</exception>
    public async Task<IMessage> ReadSingleAsync(long? length, Func<long, ValueTask> reserve)
    {
        if (length is { } bytes)
        {
            await reserve(bytes <= MaxBytes ? bytes : throw TooLarge());
        }

        if (!await ReadNextAsync(length is null ? reserve : null, CancellationToken.None))
        {
            return method.Descriptor.InputType.Parser.ParseFrom(ByteString.Empty);
        }

        // A method that returns a stream changes nothing, and its caller may keep the body open.
        if (method.Type == MethodType.Unary)
        {
            await SkipToEndAsync();
        }

        return Current;
    }

    /// <param name="reserve">Called when the request turns out to be large.</param>
    private async Task<bool> ReadNextAsync(Func<long, ValueTask>? reserve, CancellationToken cancellation)
    {
        while (true)
        {
            var read = await ReadAsync(cancellation);
            var (consumed, examined) = (read.Buffer.Start, read.Buffer.End);
            try
            {
                var length = Scan(read.Buffer);
                var received = length ?? read.Buffer.Length;
                if (received > MaxBytes)
                {
                    throw TooLarge();
                }

                if (reserve is not null && received > EtcdMethod.SmallRequestBytes)
                {
                    await reserve(length ?? MaxBytes);
                    reserve = null;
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

    /// <summary>A sender that gives up before the end of its body must not find that the call has run.</summary>
    private async ValueTask SkipToEndAsync()
    {
        for (var skipped = 0L; skipped <= MaxBytes;)
        {
            var read = await ReadAsync(CancellationToken.None);
            skipped += read.Buffer.Length;
            body.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return;
            }
        }

        throw TooLarge();
    }

    private async ValueTask<ReadResult> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            return await body.ReadAsync(cancellation);
        }
        catch (IOException fault) when (BadBody.Of(fault) is { } bad)
        {
            throw Errors.Invalid($"paxi: {bad.Reason}");
        }
    }

    private RpcException TooLarge() => Errors.Of(StatusCode.ResourceExhausted,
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
