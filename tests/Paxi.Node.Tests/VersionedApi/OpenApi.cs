using System.Text.Json.Nodes;
using Paxi.Node.Tests.Samples;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>The OpenAPI document, against which the tests check every response.</summary>
internal static class OpenApi
{
    private static readonly string Text =
        File.ReadAllText(Path.Combine(ReadmeTests.Root(), "docs", "reference", "openapi.json"));

    public static IEnumerable<(string Method, string Template, JsonNode Operation)> Operations =>
        from path in JsonNode.Parse(Text)!["paths"]!.AsObject()
        from method in path.Value!.AsObject()
        select (method.Key.ToUpperInvariant(), path.Key, method.Value!);

    public static JsonNode Resolve(JsonNode? node) => (string?)node!["$ref"] is { } target
        ? target.Split('/').Skip(1).Aggregate(node.Root, static (parent, name) => parent[name]!)
        : node;

    public static void Check(string method, string path, int status, string? contentType, string body)
    {
        var isHead = method == "HEAD";
        method = isHead ? "GET" : method;
        var operation = Operations.SingleOrDefault(one =>
            one.Method == method && path.StartsWith(one.Template.Split('{')[0], StringComparison.Ordinal)).Operation;
        var response = status is < 400 or 404 or 409 or 410 or 412
            ? operation["responses"]![$"{status}"]
            : Operations.First(static one => one.Method == "GET").Operation["responses"]!["default"];
        Assert.True(response is not null, $"{status} is not documented for {method} {path}: {body}");
        var content = Resolve(response)["content"]?.AsObject().Single();
        Assert.Equal(content?.Key, contentType);
        if (!isHead && contentType?.EndsWith("json", StringComparison.Ordinal) == true)
        {
            // The parser rejects the escapes of a binary key only when the string is read.
            CheckValue(JsonNode.Parse(body)!, Resolve(content!.Value.Value!["schema"]));
        }
    }

    private static void CheckValue(JsonNode value, JsonNode schema)
    {
        var kind = value.GetValueKind().ToString().ToLowerInvariant();
        Assert.Equal($"{schema["type"]}".Replace("integer", "number"), kind is "true" or "false" ? "boolean" : kind);
        Assert.All(schema["required"]?.AsArray() ?? [], name => Assert.NotNull(value[$"{name}"]));
        Assert.All(value as JsonArray ?? [], item => CheckValue(item!, Resolve(schema["items"])));
        foreach (var (name, property) in value as JsonObject ?? [])
        {
            Assert.True(schema["properties"]![name] is not null, $"{name} is not documented in {schema.GetPath()}");
            CheckValue(property!, Resolve(schema["properties"]![name]));
        }
    }
}
