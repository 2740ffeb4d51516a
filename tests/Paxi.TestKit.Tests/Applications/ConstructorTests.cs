using Paxi.Actors.Clients;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>xunit installs its own context after the constructor has started the cluster.</summary>
public sealed class ConstructorTests : ApplicationSpec
{
    private readonly IPaxiClient _paxi;

    public ConstructorTests() => _paxi = StartCluster("paxos").StartProcess().Client;

    [Fact]
    public async Task The_test_awaits_the_client_first()
    {
        await using var held = await _paxi.AcquireLockAsync("lock");
        await Task.Delay(Seconds(20), TimeProvider);
        Assert.NotNull(await _paxi.LeaderAsync("lock"));
    }

    [Fact]
    public void The_test_blocks_on_the_client_first()
    {
#pragma warning disable xUnit1031 // The world runs in a blocking wait.
        Assert.Null(_paxi.GetStringAsync("k").GetAwaiter().GetResult());
#pragma warning restore xUnit1031
    }
}
