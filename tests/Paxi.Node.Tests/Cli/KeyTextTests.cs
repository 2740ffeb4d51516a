using System.Text.Json;
using CsCheck;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Common;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class KeyTextTests
{
    private static readonly Gen<string> AnyKey = Gen.OneOf(
        Gen.Byte.Array[1, 8].Select(static bytes => KeyEncoding.GetString(bytes)),
        Property.Text(["\\", "udcff", "\udcff", "\"", "\n", "%FF", "+", "é", "💀", "\0"], 1, 5));

    [Fact]
    public void Any_key_is_read_back_from_JSON_from_a_URL_and_from_an_export() => AnyKey.ForAll(1000, static key =>
    {
        using var line = new StringWriter();
        JsonLine.Print(line, json => json.WriteKey("key", key));
        using var parsed = JsonDocument.Parse(line.ToString());
        Assert.Equal(key, KeyText.Unescape(parsed.RootElement.GetProperty("key").GetRawText().AsSpan()[1..^1]));

        Assert.True(RestPath.TryParse($"/{KeyText.ForUrl(key)}?key={KeyText.ForUrl(key)}", out var path));
        Assert.Equal((key, key), (path.Segment, path.Parameter("key")));

        using var file = new MemoryStream();
        var export = new ExportWriter(file, 1, isSealed: false);
        Assert.True(export.AddAsync(key, default, default, default).IsCompletedSuccessfully);
        Assert.True(export.EndAsync(origin: null, limits: null, default).IsCompletedSuccessfully);
        Assert.Equal(key, new ExportReader(file).Entries().Single().Key);
    });

    [Theory]
    [InlineData(@"a\")]
    [InlineData(@"\xff")]
    [InlineData(@"\udcf")]
    [InlineData(@"\udc00")]
    [InlineData(@"\udcc3\udca9")]
    public void An_invalid_escape_is_rejected(string text) => Assert.Null(KeyText.Unescape(text));
}
