using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>Checks permissions and reserves memory before the gRPC server reads a request.</summary>
internal sealed class GrpcAdmission(Dispatcher dispatcher)
{
    private const string ContentType = "application/grpc";

    /// <summary>Each message starts with a flag for compression and its length.</summary>
    private const int PrefixBytes = 5;

    public static bool Serves(HttpRequest request) => HttpMethods.IsPost(request.Method)
        && request.ContentType?.StartsWith(ContentType, StringComparison.Ordinal) == true;

    /// <summary>Escapes only what gRPC requires, because grpc-js does not decode escaped punctuation.</summary>
    public static string Escape(string message) => string.Concat(Encoding.UTF8.GetBytes(message).Select(static code =>
        (char)code is >= ' ' and <= '~' and not '%' ? char.ToString((char)code) : Uri.HexEscape((char)code)));

    public async Task HandleAsync(HttpContext http, RequestDelegate server)
    {
        try
        {
            using var call = dispatcher.Admit(http, http.Request.Path.Value ?? "");
            var maxBytes = call.Target.MaxRequestBytes;

            // The server rejects a request that is cut off or too large by itself.
            if (maxBytes > EtcdMethod.SmallRequestBytes
                && await http.Request.BodyReader.PeekAsync(PrefixBytes, CancellationToken.None) is { } prefix
                && BinaryPrimitives.ReadUInt32BigEndian(prefix.AsSpan(1)) is var length && length <= maxBytes)
            {
                var bytes = prefix[0] == 0 ? length : await UncompressedSizeAsync(http.Request, length, maxBytes);
                await dispatcher.ReserveAsync(call, length, bytes);
            }

            http.Features.Set(call);
            await server(http);
            if (call.HoldsResources && http.Response.HasStarted)
            {
                // The server leaves a unary response in Kestrel's buffer, where it still takes memory.
                await http.Response.BodyWriter.FlushAsync();
            }
        }
        catch (RpcException refusal)
        {
            http.Response.ContentType = ContentType;
            http.Response.Headers.GrpcStatus = Answers.Number((int)refusal.StatusCode);
            http.Response.Headers.GrpcMessage = Escape(refusal.Status.Detail);
        }
    }

    /// <returns><paramref name="maxBytes"/> if the size is unknown or larger.</returns>
    private static async ValueTask<long> UncompressedSizeAsync(HttpRequest request, uint length, int maxBytes)
    {
        // Only a small message may be read without a reservation.
        if (length > EtcdMethod.SmallRequestBytes
            || await request.BodyReader.PeekAsync(PrefixBytes + (int)length, CancellationToken.None) is not { } message)
        {
            return maxBytes;
        }

        // The size at the end of gzip data covers only its last member, so the bytes are counted.
        var compressed = new MemoryStream(message, PrefixBytes, (int)length);
        await using Stream uncompressed = request.Headers.GrpcEncoding == "deflate"
            ? new ZLibStream(compressed, CompressionMode.Decompress)
            : new GZipStream(compressed, CompressionMode.Decompress);
        return CountBytes(uncompressed, maxBytes);
    }

    private static int CountBytes(Stream uncompressed, int maxBytes)
    {
        Span<byte> buffer = stackalloc byte[4 << 10];
        try
        {
            var count = 0;
            while (count < maxBytes && uncompressed.Read(buffer) is > 0 and var read)
            {
                count += read;
            }

            return Math.Min(count, maxBytes);
        }
        catch (InvalidDataException)
        {
            // The server reports the damage.
            return maxBytes;
        }
    }
}
