using Paxi.Actors.Configuration;
using Paxi.Bench.Cli;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

public sealed class RunCommandTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("paxi.access.token = s3cr3t")]
    [InlineData("paxi.tls.password = s3cr3t")]
    public void A_report_has_the_settings_and_no_secret(string secret)
    {
        File.WriteAllText(_file, $"paxi.thrifty = on\n{secret}\n");

        var text = RunCommand.ConfigurationText(PaxiSettings.Load(_file, new SettingsOverrides { Zones = 1, Nodes = 3 }));

        Assert.Equal("paxi.algorithm = \"paxos\"\npaxi.thrifty = \"on\"\n", text);
    }
}
