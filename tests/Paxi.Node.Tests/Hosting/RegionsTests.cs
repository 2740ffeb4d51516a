using System.Diagnostics;
using System.Text.Json.Nodes;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Cli;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary><c>paxi up --regions</c>.</summary>
public sealed class RegionsTests : CommandLineSpec
{
    [Theory]
    [InlineData("--regions C,X", "there is no region 'X'; choose from T (Tokyo), C (California), O (Ohio)")]
    [InlineData("--regions C,O,", "there is no region ''")]
    [InlineData("--regions C,ohio,O", "--regions has Ohio twice")]
    [InlineData("--regions C", "at least two regions")]
    [InlineData("--regions C,O,V --zones 2 --nodes 3", "--zones 2 conflicts with the 3 regions")]
    public async Task A_wrong_list_is_refused(string options, string error) =>
        Assert.Contains(error, await ErrorOfAsync(["up", .. options.Split(' ')]), StringComparison.Ordinal);

    [Fact]
    public async Task A_file_with_other_zones_is_refused()
    {
        await using var cluster = new TestCluster(1);

        var error = await ErrorOfAsync("up", "--regions", "C,O", "--config", cluster.ConfigurationFile);

        Assert.Contains($"zones 1 to 2, but {cluster.ConfigurationFile} has 1;", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_region_is_a_zone_unless_a_file_has_the_addresses()
    {
        var regions = Regions.Parse("V,t,Ireland,C");
        var none = SettingsOverrides.None;

        var sample = SampleConfiguration.Load(RunSubcommands.WithZoneForEach(regions, none, isSample: true));
        var sized = RunSubcommands.WithZoneForEach(regions, none with { Nodes = 1 }, isSample: false);

        Assert.Equal((12, true), (sample.Replicas.Length, sample.Admin));
        Assert.Equal((4, 1), (sized.Zones, sized.Nodes));
        Assert.Equal(none, RunSubcommands.WithZoneForEach(regions, none, isSample: false));
        var fromVirginia = Enumerable.Range(1, 5).Select(to => regions.RoundTrip(1, to).TotalMilliseconds);
        Assert.Equal([0, 156, 80, 60, 0], fromVirginia);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_client_that_names_its_zone_needs_a_round_trip_to_another_region()
    {
        var ports = FreePorts.Take(2);
        var settings = PaxiSettings.Parse("test", $$"""
            paxi {
              journal = memory
              address."1.1" = "akka.tcp://paxi@127.0.0.1:{{ports[0]}}"
              address."2.1" = "akka.tcp://paxi@127.0.0.1:{{ports[1]}}"
            }
            """, SettingsOverrides.None);
        var console = new RecordingConsole();
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var running = NodeHost.RunUpAsync(settings, Regions.Parse("C,V"), console, stop.Token);
        try
        {
            await Polling.Default.UntilAsync(
                () => console.Lines.Any(static line => line.StartsWith("ready", StringComparison.Ordinal)));

            // The replica in Virginia answers these reads alone, so only the client can delay them.
            await using var client = PaxiClient.Connect(
                $"127.0.0.1:{ports[1]},zone=1,read=any,learn-members=false,timeout=60s");
            await Polling.Default.UntilAsync(async () =>
                (await client.SendAsync(new Get("key"), stop.Token)).Outcome == Outcome.Done && await HasIdAsync());
            for (var reads = 0; reads < 10; reads++)
            {
                var began = Stopwatch.GetTimestamp();
                await client.GetAsync("key", stop.Token);

                // A timer never fires early, so this holds on a machine of any speed.
                Assert.InRange(Stopwatch.GetElapsedTime(began).TotalMilliseconds, 59, double.MaxValue);
            }

            // The client learns the round trips together with the IDs of the replicas.
            async Task<bool> HasIdAsync() => (await client.Actor.Ask<RoleStatus>(StatusQuery.Instance, stop.Token))
                .Values.Any(static pair => pair is { Key: "asks", Value: "2.1" });
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task The_page_shows_the_regions_and_their_round_trip_and_no_fault()
    {
        var ports = FreePorts.Take(3);
        var settings = PaxiSettings.Parse("test", $$"""
            paxi {
              algorithm = wpaxos
              journal = memory
              address."1.1" = "akka.tcp://paxi@127.0.0.1:{{ports[0]}}"
              address."2.1" = "akka.tcp://paxi@127.0.0.1:{{ports[1]}}"
              http-address."1.1" = "http://127.0.0.1:{{ports[2]}}"
            }
            """, SettingsOverrides.None);
        var console = new RecordingConsole();
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var http = new HttpClient { BaseAddress = settings.Replicas[0].Rest };
        var running = NodeHost.RunUpAsync(settings, Regions.Parse("C,V"), console, stop.Token);
        JsonNode? state = null;
        JsonNode? Link() => state?["replicas"]![0]!["report"]?["links"]?["2.1"];
        try
        {
            while (Link()?["round_trip_us"] is null && !running.IsCompleted)
            {
                await Task.Delay(100, stop.Token);
                if (console.Lines.Any(static line => line.StartsWith("try it", StringComparison.Ordinal)))
                {
                    state = JsonNode.Parse(await http.GetStringAsync("/_paxi/state", stop.Token));
                }
            }
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }

        Assert.Equal("""["California","Virginia"]""", state!["regions"]!.ToJsonString());
        // A timer never fires early, so this holds on a machine of any speed.
        Assert.InRange((long)Link()!["round_trip_us"]!, 60_000, long.MaxValue);
        Assert.Equal(0, (double)Link()!["delay_ms"]!);
        Assert.Contains("  zone 2  Virginia     60 ms       -", console.Lines);
    }
}
