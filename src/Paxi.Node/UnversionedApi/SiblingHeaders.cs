using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Exposes siblings, the concurrent versions of a key. A read with <c>Paxi-Siblings: all</c> gets a JSON array of
/// base64 values (null for a deletion) and a <c>Paxi-Context</c>. A write with that context replaces only those.
/// </summary>
internal static class SiblingHeaders
{
    private const string Siblings = "Paxi-Siblings";
    private const string Context = "Paxi-Context";

    public const string Usage =
        $"{Siblings} must be all, and is only for reads; a write takes the {Context} of that read's response";

    /// <summary>Converts the command as the headers request. Returns null if they are invalid for it.</summary>
    public static Command? Apply(Command command, IHeaderDictionary headers)
    {
        var (asked, context) = (headers[Siblings], headers[Context]);
        return command switch
        {
            Get get when asked == "all" => get.Mode is null ? new GetSiblings(get.Key) : new GetSiblings(get.Key) { Mode = get.Mode },
            Set set when context.Count > 0 => new SetAfter(set.Key, set.Value, context.ToString()),
            Delete delete when context.Count > 0 => new DeleteAfter(delete.Key, context.ToString()),

            // Treating this as a plain write could replace siblings that the client wants to keep.
            _ => asked.Count > 0 ? null : command,
        };
    }

    public static Task AnswerAsync(HttpContext http, Siblings siblings)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartArray();
            foreach (var value in siblings.Values)
            {
                if (value is { } bytes)
                {
                    json.WriteBase64StringValue(bytes.Span);
                }
                else
                {
                    json.WriteNullValue();
                }
            }

            json.WriteEndArray();
        }

        http.Response.Headers[Siblings] = Answers.Number(siblings.Values.Count);
        http.Response.Headers[Context] = siblings.Context;
        http.Response.ContentType = "application/json";
        return ResponseBody.SendAsync(http, body.WrittenMemory);
    }
}
