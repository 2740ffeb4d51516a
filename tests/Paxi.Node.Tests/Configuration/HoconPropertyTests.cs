using System.Text.Json;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Generated HOCON, through Paxi's scanner and Akka's parser.</summary>
public sealed class HoconPropertyTests
{
    private static readonly string[] Pieces =
        ["a", "7", " ", "\"", "\\", "#", "//", "{", "}", "[", "]", ",", "=", ":", "+=", "\n", "é"];

    /// <summary>The ways to write the key <c>KEY.v</c>.</summary>
    private static readonly string[] Forms =
    [
        "KEY.v = VALUE\n", "KEY.v: VALUE # a \"comment {\n", "KEY { v = VALUE }\r\n", "KEY = { v = VALUE },\n",
        "\"KEY\": {\n  // ]\n  \"v\": VALUE\n}\n",
    ];

    private static readonly Gen<(string Form, string Value)[]> Entries =
        Gen.Select(Gen.OneOf(Forms), Property.Text(Pieces, 1, 6)).Array[1, 5];

    [Fact]
    public void A_quoted_value_is_read_in_every_form() => Entries.ForAll(500, static entries =>
    {
        var config = HoconText.Parse("test.hocon", Write(entries));
        // Akka's parser trims every value, also a quoted one.
        Assert.Equal(
            entries.Select(static entry => entry.Value.Trim()),
            entries.Select((_, key) => config.GetString($"k{key}.v")));
    });

    [Fact]
    public void A_typing_error_is_read_or_is_reported_in_one_line()
    {
        var refused = 0;
        Gen.Select(Entries, Gen.Int[0, 9_999], Gen.Int[0, 1], Property.Text(Pieces, 0, 2)).ForAll(2_000, sample =>
        {
            var (entries, position, removed, inserted) = sample;
            var text = Write(entries);
            var at = position % text.Length;
            var damaged = text.Remove(at, removed).Insert(at, inserted);
            if (Record.Exception(() => HoconText.Parse("test.hocon", damaged)) is { } fault)
            {
                refused++;
                var message = Assert.IsType<ConfigurationException>(fault).Message;
                Assert.StartsWith("test.hocon", message, StringComparison.Ordinal);
                Assert.DoesNotContain('\n', message);
            }
        });

        Assert.InRange(refused, 200, 1_800);
    }

    private static string Write((string Form, string Value)[] entries) => string.Concat(entries.Select(
        static (entry, key) => entry.Form.Replace("KEY", $"k{key}", StringComparison.Ordinal)
            .Replace("VALUE", JsonSerializer.Serialize(entry.Value), StringComparison.Ordinal)));
}
