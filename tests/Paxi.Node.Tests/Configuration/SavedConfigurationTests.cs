using System.Text;
using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Configurations as people save them, and with HOCON's longer words.</summary>
public sealed class SavedConfigurationTests : ConfigurationFiles
{
    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public void Every_form_of_Unicode_names_the_same_directory(string end)
    {
        foreach (var encoding in new[] { Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode })
        {
            Assert.EndsWith("dätä", Saved($"data = dätä # here{end}admin = on", encoding).DataDirectory, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("data = dätä")]
    [InlineData("# für alle")]
    public void A_code_page_is_refused_with_its_line(string line) => Assert.EndsWith(
        $"saved.hocon:2: {TextFile.NotText}",
        Assert.Throws<ConfigurationException>(() => Saved(line, Encoding.Latin1)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("data = “here”", "test.hocon:7: “ is a typographic quote; write \"")]
    [InlineData("election-timeout = 5", "paxi.election-timeout = 5: it must be a duration from 1ms to 1h, such as 250ms or 2s (test.hocon:7)")]
    public void What_would_be_misread_is_refused(string line, string message) => Assert.Equal(message, RefusedPaxi(line));

    [Theory]
    [InlineData("50 milliseconds", "50ms", 50)]
    [InlineData("50 millis", "50ms", 50)]
    [InlineData("1 second", "1s", 1000)]
    [InlineData("1.5 minutes", "1.5m", 90_000)]
    [InlineData("1 hour", "1h", 3_600_000)]
    public void A_time_may_have_a_long_unit_and_is_handed_out_with_a_short_one(string time, string handed, int milliseconds)
    {
        var settings = LoadPaxi($"client.timeout = {time}");

        Assert.Equal(milliseconds, settings.Section.GetTimeSpan("client.timeout").TotalMilliseconds);
        Assert.Equal(handed, SharedSettings.Of(settings, "paxos")["client.timeout"]);
    }

    [Theory]
    [InlineData("256KiB", 262_144)]
    [InlineData("256 Ki", 262_144)]
    [InlineData("2MiB", 2_097_152)]
    [InlineData("256kB", 256_000)]
    [InlineData("2 MB", 2_000_000)]
    [InlineData("700 bytes", 700)]
    public void So_may_a_size(string size, long bytes)
    {
        var settings = LoadPaxi($"batch.max-bytes = {size}");

        Assert.Equal(bytes, settings.Section.GetByteSize("batch.max-bytes"));
        Assert.Equal($"{bytes}", SharedSettings.Of(settings, "paxos")["batch.max-bytes"]);
    }

    [Fact]
    public void A_token_file_may_be_written_by_PowerShell()
    {
        var path = Path.Combine(Directory, "token");
        File.WriteAllText(path, "0123456789abcdef0123456789abcdef\r\n", Encoding.Unicode);

        Assert.Equal("0123456789abcdef0123456789abcdef", Load($"paxi {{ {Three} }}", new SettingsOverrides { TokenFile = path }).Access.OwnToken);
    }

    private PaxiSettings Saved(string lines, Encoding encoding)
    {
        var path = Path.Combine(Directory, "saved.hocon");
        File.WriteAllText(path, $"paxi {{\n{lines}\n{Three}\n}}", encoding);
        return PaxiSettings.Load(path, SettingsOverrides.None);
    }
}
