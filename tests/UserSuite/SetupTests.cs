using Xunit.Abstractions;

namespace Shop;

/// <summary>The configuration, output and lifetime of a test, and the process that runs it.</summary>
public sealed class SetupTests(ITestOutputHelper output)
    : ClusterSpec("akka.loglevel = DEBUG\nshop.limit = 5", output), IAsyncLifetime
{
    private IActorRef _store = ActorRefs.Nobody;

    public async Task InitializeAsync()
    {
        _store = StartCluster("raft").Client();
        await _store.Ask<Reply>(new Set("k", "initial"));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task The_test_has_its_data_configuration_and_log()
    {
        Sys.Log.Warning("visible");
        Assert.Equal("initial", (await _store.Ask<Reply>(new Get("k"))).Text);
        Assert.Equal(5, Sys.Settings.Config.GetInt("shop.limit"));
        Assert.Contains("visible", ((TestOutputHelper)Output).Output);
    }

    [Fact]
    public void The_runtime_has_its_default_settings()
    {
        Assert.Null(AppContext.GetData("System.Runtime.TieredPGO"));
        Assert.All(
            Environment.GetEnvironmentVariables().Keys.Cast<string>(),
            name => Assert.DoesNotMatch("^(DOTNET|COMPlus)_(Tiered|TC_|GC|ThreadPool|EnableWrite)", name));
    }
}
