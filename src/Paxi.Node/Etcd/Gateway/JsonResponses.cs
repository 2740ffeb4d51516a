using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Etcd;

/// <summary>Writes the responses and the error of a call in the form of etcd's JSON gateway.</summary>
internal sealed class JsonResponses(HttpResponse response) : IServerStreamWriter<IMessage>
{
    /// <summary>Keeps messages readable. The response is never interpreted as HTML.</summary>
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(IMessage message) => WriteAsync(message, CancellationToken.None);

    /// <summary>Writes one response of a stream.</summary>
    public Task WriteAsync(IMessage message, CancellationToken cancellationToken) => WriteLineAsync(
        json =>
        {
            json.WritePropertyName("result");
            EtcdJson.Write(json, message);
        },
        cancellationToken);

    /// <summary>Writes the response of a unary call, which may be larger than any array.</summary>
    public async Task WriteOnlyAsync(IMessage message)
    {
        await response.StartAsync();
        await using (var json = new Utf8JsonWriter(response.BodyWriter, Options))
        {
            EtcdJson.Write(json, message);
        }

        await response.BodyWriter.FlushAsync();
    }

    /// <summary>Writes the fields of etcd 3.4 and those of 3.6, because clients read either.</summary>
    public Task WriteErrorAsync(Status status, bool isStream)
    {
        var httpCode = HttpCodeOf(status.StatusCode);
        if (!response.HasStarted)
        {
            response.StatusCode = httpCode;
        }

        return WriteLineAsync(
            json =>
            {
                if (isStream)
                {
                    json.WriteStartObject("error");
                    json.WriteNumber("grpc_code", (int)status.StatusCode);
                    json.WriteNumber("http_code", httpCode);
                }
                else
                {
                    json.WriteString("error", status.Detail);
                }

                json.WriteNumber("code", (int)status.StatusCode);
                json.WriteString("message", status.Detail);
                if (isStream)
                {
                    json.WriteEndObject();
                }
            },
            CancellationToken.None);
    }

    private static int HttpCodeOf(StatusCode code) => code switch
    {
        StatusCode.InvalidArgument or StatusCode.FailedPrecondition or StatusCode.OutOfRange =>
            StatusCodes.Status400BadRequest,
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.NotFound => StatusCodes.Status404NotFound,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        _ => StatusCodes.Status500InternalServerError,
    };

    /// <summary>One write is one HTTP chunk, and some clients parse each chunk as a whole object.</summary>
    private async Task WriteLineAsync(Action<Utf8JsonWriter> writeProperties, CancellationToken cancellation)
    {
        var line = new ArrayBufferWriter<byte>();
        await using (var json = new Utf8JsonWriter(line, Options))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteEndObject();
        }

        line.Write("\n"u8);
        await response.BodyWriter.WriteAsync(line.WrittenMemory, cancellation);
    }
}
