using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Tests.Configuration;

/// <summary>Frames that do not hold every message are refused before anything starts.</summary>
public sealed class FrameSizeTests
{
    private const string Key = "akka.remote.dot-netty.tcp.maximum-frame-size";

    [Fact]
    public void What_the_reference_configuration_gives_is_enough()
    {
        Assert.Equal(SystemConfiguration.MaxFrameBytes, Reference.Whole.GetByteSize(Key));
        FrameSize.Check(Reference.Whole, "test");
        FrameSize.Check(Config.Empty, "test");
    }

    [Theory]
    [InlineData("128000b")]
    [InlineData("4194303b")]
    [InlineData("2m")]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("many")]
    [InlineData("\"\"")]
    public void Too_small_is_refused_in_one_line_with_key_value_and_bound(string value)
    {
        var settings = Settings($"{Key} = {value}");
        foreach (var start in new Action[]
        {
            () => SystemConfiguration.Check(settings),
            () => SystemConfiguration.Node(settings),
            () => SystemConfiguration.Client(settings),
            () => PaxiClient.Connect(settings),
        })
        {
            var line = Assert.Throws<ConfigurationException>(start).Message;
            var beginning = $"{Key} = {value.Trim('"')}; it must be at least 4m (4194304 bytes)";
            Assert.StartsWith(beginning, line, StringComparison.Ordinal);
            Assert.Contains("cluster.hocon", line, StringComparison.Ordinal);
            Assert.DoesNotContain('\n', line);
        }
    }

    [Theory]
    [InlineData("4m")]
    [InlineData("4194304")]
    [InlineData("64MiB")]
    [InlineData("null")]
    public void Large_enough_is_taken_as_it_is(string value)
    {
        var settings = Settings($"{Key} = {value}");
        Assert.Same(settings, SystemConfiguration.Check(settings));
        Assert.True(SystemConfiguration.Node(settings).GetByteSize(Key) >= SystemConfiguration.MaxFrameBytes);
    }

    [Fact]
    public void Whatever_transports_are_in_use_are_looked_at()
    {
        var config = ConfigurationFactory.ParseString("""
            akka.remote {
              enabled-transports = ["akka.remote.mine"]
              mine.maximum-frame-size = 1m
              dot-netty.tcp.maximum-frame-size = 1m
            }
            """);
        var fault = Assert.Throws<ConfigurationException>(() => FrameSize.Check(config, "test"));
        Assert.StartsWith("akka.remote.mine.maximum-frame-size = 1m;", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>Who makes the transport alone may know that its messages are small, as programs of 0.1.0 did.</summary>
    [Fact]
    public async Task A_transport_of_ones_own_warns_of_small_frames()
    {
        var system = ActorSystem.Create("small", ConfigurationFactory.ParseString("""
            akka {
              actor.provider = remote
              stdout-loglevel = OFF
              loglevel = WARNING
              loggers = []
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            """));
        try
        {
            using var inbox = Inbox.Create(system);
            system.EventStream.Subscribe(inbox.Receiver, typeof(Warning));
            _ = new AkkaTransport(system, []);
            inbox.ReceiveWhere(static said => said is Warning warning && $"{warning.Message}".StartsWith($"{Key} = 128000b;", StringComparison.Ordinal));
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static PaxiSettings Settings(string akka)
    {
        var directory = Directory.CreateTempSubdirectory("paxi-frames").FullName;
        var file = Path.Combine(directory, "cluster.hocon");
        try
        {
            File.WriteAllText(file, $"paxi.address.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:4111\"\n{akka}\n");
            return PaxiSettings.Load(file, SettingsOverrides.None);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
