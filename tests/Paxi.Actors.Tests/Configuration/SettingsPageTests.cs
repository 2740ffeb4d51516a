using System.Text;
using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Actors.Tests.Configuration;

/// <summary>The table at the end of docs/reference/configure.md is made from reference.conf; <c>PAXI_SETTINGS=write</c> writes it anew.</summary>
public sealed class SettingsPageTests
{
    private const string Heading = "| key | default | meaning |\n";

    [Fact]
    public void The_page_lists_every_setting_as_the_reference_has_it()
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Paxi.Akka.sln")))
        {
            root = root.Parent!;
        }

        var path = Path.Combine(root.FullName, "docs", "reference", "configure.md");
        var page = TextFile.Read(path);
        var made = page[..page.IndexOf(Heading, StringComparison.Ordinal)]
            + Table(File.ReadAllLines(Path.Combine(root.FullName, "src", "Paxi.Remoting", "reference.conf")));
        if (Environment.GetEnvironmentVariable("PAXI_SETTINGS") == "write")
        {
            File.WriteAllText(path, page = made);
        }

        Assert.True(page == made, "docs/reference/configure.md is not as reference.conf; run this test with PAXI_SETTINGS=write");
        Assert.All(Keys("", Reference.Section().Root), key => Assert.Contains($"| `{key}` |", page, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Keys(string path, Akka.Configuration.Hocon.HoconValue value) =>
        value.IsObject() && value.GetObject().Items is { Count: > 0 } items
            ? items.SelectMany(item => Keys(path.Length == 0 ? item.Key : $"{path}.{item.Key}", item.Value))
            : [path];

    private static string Table(string[] reference)
    {
        var table = new StringBuilder(Heading + "|---|---|---|\n");
        var (sections, comment) = (new List<string>(), new List<string>());
        foreach (var line in reference.SkipWhile(static line => line != "paxi {").Skip(1).TakeWhile(static line => line != "}").Select(static line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                comment.Add(line[1..].Trim());
                continue;
            }

            var parts = line.Split(" # ", 2);
            var name = line.Split(' ')[0];
            var key = string.Join('.', [.. sections, name]);
            if (line == "}")
            {
                sections.RemoveAt(sections.Count - 1);
            }
            else if (line.EndsWith('{'))
            {
                sections.Add(name);
                Row(table, $"**`{key}`**", "", comment);
            }
            else if (line.Length > 0)
            {
                var standard = parts[0][name.Length..].TrimStart(' ', '=');
                var may = standard[0] is '{' or '[' or '"' ? null : SettingKind.Of(key, name, standard).MayBe.Split(", such as ")[0];
                comment.AddRange(parts[1..].Select(static note => $"In {note}."));
                Row(table, $"`{key}`", $"`{standard}`", IsImplied(may) ? comment : [.. comment, $"({may})"]);
            }

            comment.Clear();
        }

        return table.ToString();
    }

    /// <summary>Whether the default value, or the text above the table, already gives the allowed values.</summary>
    private static bool IsImplied(string? values) =>
        values is null or "a string" or "on or off" or "a whole number of at least 1" or "a duration from 1ms to 1h"
            or "a size from 1 byte to 1g";

    private static void Row(StringBuilder table, string key, string standard, List<string> meaning)
    {
        var words = string.Join(' ', meaning)
            .Replace("|", "\\|", StringComparison.Ordinal)
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string[] row = ["|", key, "|", standard, "|", .. words, "|"];
        table.AppendJoin(' ', row).Append('\n');
    }
}
