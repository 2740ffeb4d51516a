using Akka.Configuration;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class SampledSettingsTests
{
    [Fact]
    public void What_the_simulator_draws_may_be_written_in_a_file() => Assert.All(
        from protocol in ProtocolList.All
        from drawn in protocol.Settings.Sampled
        from value in drawn.Value
        select (protocol.Settings, Line: $"{protocol.Settings.PathOf(drawn.Key)} = {value}"),
        static one =>
            Assert.Null(Record.Exception(() => one.Settings.Check(ConfigurationFactory.ParseString(one.Line)))));
}
