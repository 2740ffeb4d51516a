using Akka.Actor.Dsl;
using Akka.Event;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

[Trait("Category", "processes")]
public sealed class EmbeddedOutageTests
{
    [Fact]
    public async Task An_embedded_replica_logs_the_loss_of_its_quorum()
    {
        await using var shop = new Application(2)
        {
            Protocol = "wpaxos",
            HasZonePerNode = true,
            Settings = "grid.fz = 0",
        };
        await shop.StartAsync();
        var logged = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = shop.Systems[0].ActorOf(actor => actor.Receive<Warning>(
            static warning => $"{warning.Message}".Contains("2.1 cannot vote", StringComparison.Ordinal),
            (warning, _) => logged.TrySetResult($"{warning.Message}")));
        shop.Systems[0].EventStream.SetLogLevel(LogLevel.WarningLevel);
        shop.Systems[0].EventStream.Subscribe(listener, typeof(Warning));

        await shop.Systems[1].Terminate();

        Assert.Matches(
            "^Replica 1.1 outage .* no quorum: 2.1 cannot vote .* own no key$",
            await logged.Task.WaitAsync(TimeSpan.FromMinutes(2)));
    }
}
