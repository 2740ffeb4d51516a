using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Node.Budgets;

namespace Paxi.Node.Rest;

/// <summary>
/// A read with <c>Paxi-Siblings: all</c> gets a JSON array of base64 values, null for a deletion, and a
/// <c>Paxi-Context</c>. A write with that header replaces just those.
/// </summary>
internal static class SiblingHeaders
{
    private const string Siblings = "Paxi-Siblings";
    private const string Context = "Paxi-Context";

    public const string Usage =
        $"{Siblings} must be all, and is only for reads; a write takes the {Context} of that read's response";

    /// <summary>What the headers make of the command; null when they make no sense.</summary>
    public static Command? Apply(Command command, IHeaderDictionary headers)
    {
        var (asked, context) = (headers[Siblings], headers[Context]);
        return command switch
        {
            Get get when asked == "all" => get.Mode is null ? new GetSiblings(get.Key) : new GetSiblings(get.Key) { Mode = get.Mode },
            Set set when context.Count > 0 => new SetAfter(set.Key, set.Value, context.ToString()),
            Delete delete when context.Count > 0 => new DeleteAfter(delete.Key, context.ToString()),

            // As a plain write it would replace siblings that its client cares for.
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
