using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Http;

/// <summary>Writes a JSON object on one line. Control characters and line separators are always escaped.</summary>
internal static class JsonBody
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Write(IBufferWriter<byte> output, Action<Utf8JsonWriter> writeProperties)
    {
        using (var json = new Utf8JsonWriter(output, Options))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    public static Task SendAsync(
        HttpContext context, Action<Utf8JsonWriter> writeProperties, string contentType = "application/json")
    {
        var body = new ArrayBufferWriter<byte>();
        Write(body, writeProperties);
        (context.Response.ContentType, context.Response.ContentLength) = (contentType, body.WrittenCount);
        return context.Response.Body.WriteAsync(body.WrittenMemory, context.RequestAborted).AsTask();
    }
}
