using Paxi.Actors.Configuration;
using Paxi.Node.Etcd;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

public sealed class EtcdDefaultsTests
{
    [Theory]
    [InlineData("", 256, 64)]
    [InlineData("", 4096, 512)]
    [InlineData("", 65_536, 1024)]
    [InlineData("paxi.store.history-bytes = 64m", 4096, 64)]
    [InlineData("", 4096, 256, 1024L)]
    [InlineData("", 4096, 64, 128L)]
    [InlineData("paxi.store.history-bytes = 512m", 4096, 512, 1024L)]
    public void The_history_fits_the_memory_and_the_disk_unless_it_is_set(
        string line, long memory, long mebibytes, long? disk = null)
    {
        var settings = PaxiSettings.Parse(
            "test", $"paxi.address.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:1735\"\n{line}", SettingsOverrides.None);

        var section = EtcdDefaults.WithHistory(settings.Section, settings, memory << 20, disk << 20);

        Assert.Equal(mebibytes << 20, section.GetByteSize("store.history-bytes"));
    }

    [Theory]
    [InlineData(128, 64)]
    [InlineData(2048, 512)]
    [InlineData(65_536, 2000)]
    public void A_response_gets_a_quarter_of_the_memory(long memory, long mebibytes) =>
        Assert.Equal(mebibytes << 20, LargeResponses.LimitFor(memory << 20));
}
