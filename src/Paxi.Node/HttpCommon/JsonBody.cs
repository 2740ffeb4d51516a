using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Node.Budgets;

namespace Paxi.Node.HttpCommon;

/// <summary>Writes a JSON object on one line. Control characters and line separators are always escaped.</summary>
internal static class JsonBody
{
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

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

    /// <inheritdoc cref="ResponseBody.SendAsync"/>
    public static Task SendAsync(
        HttpContext context, Action<Utf8JsonWriter> writeProperties, string contentType = "application/json",
        Func<HttpContext, Task>? withoutRoom = null)
    {
        var body = new ArrayBufferWriter<byte>();
        Write(body, writeProperties);
        context.Response.ContentType = contentType;
        return ResponseBody.SendAsync(context, body.WrittenMemory, withoutRoom);
    }
}
