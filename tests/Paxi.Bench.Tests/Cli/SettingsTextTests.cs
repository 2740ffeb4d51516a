using Akka.Configuration;
using Paxi.Node.Configuration;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

public sealed class SettingsTextTests
{
    [Theory]
    [InlineData("grid.fz = 1, read = leader")]
    [InlineData("paxi.grid.fz=1,read=leader")]
    [InlineData(" grid { fz = 1 }\n  paxi.read : leader\n")]
    [InlineData("paxi { grid.fz = 1, read = leader }")]
    [InlineData("paxi\n{\n  grid.fz = 1 # one\n}\nread = leader")]
    [InlineData("# a \" and a {\ngrid.fz = 1 // a, b\n\"read\" = leader")]
    public void Each_setting_may_have_the_prefix(string text)
    {
        Config[] sections =
        [
            ConfigurationFactory.ParseString(SettingsText.WithPrefix(text)).GetConfig("paxi"),
            ConfigurationFactory.ParseString(SettingsText.WithoutPrefix(text)),
        ];

        Assert.All(sections, static section =>
            Assert.Equal((1, "leader"), (section.GetInt("grid.fz"), section.GetString("read"))));
    }

    [Theory]
    [InlineData("")]
    [InlineData("akka.loglevel = INFO, paxi.read =\n leader")]
    [InlineData("akka { loglevel = INFO, stdout-loglevel = INFO }")]
    [InlineData("include \"more.hocon\"")]
    [InlineData("paxi.placement = [{ prefix = \"a, b\\\", c\", zones = [1, 2] },\n { prefix = c }]")]
    [InlineData("paxi.data = \"\"\"a\", b\nc\"\"\"")]
    public void The_lines_of_a_configuration_file_are_unchanged(string text) =>
        Assert.Equal(text, SettingsText.WithPrefix(text));

    [Fact]
    public void A_value_keeps_the_prefix() =>
        Assert.Equal("data = \"a,paxi.b\"", SettingsText.WithoutPrefix("paxi.data = \"a,paxi.b\""));
}
