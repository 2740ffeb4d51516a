using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Akka.Cluster forms without a replica that is lost.</summary>
[Trait("Category", "processes")]
public sealed class FormationTests
{
    private const string Settings = "epochs.beat-interval = 100ms";

    /// <summary>A machine without power refuses no connection, so the lost replica is a silent listener.</summary>
    [Theory]
    [InlineData(1, 2, 3)]
    [InlineData(3, 1, 2)]
    public async Task A_majority_forms_the_cluster(int lost, int first, int second)
    {
        await using var cluster = new TestCluster(3, Settings);
        await CreateAndStopAsync(cluster);
        using var silent = new TcpListener(IPAddress.Loopback, cluster.Settings.Replicas[lost - 1].Remote.Port!.Value);
        silent.Start();

        await cluster.StartAsync(first, second);

        await cluster.UntilMembersAsync(second, $"1.{first}:Up 1.{second}:Up");
    }

    /// <summary>The first seed may have formed a cluster just before it paused, and two clusters never merge.</summary>
    [Fact]
    public async Task A_majority_waits_for_a_voter_that_fell_silent_until_its_port_is_closed()
    {
        await using var cluster = new TestCluster(3, Settings);
        await CreateAndStopAsync(cluster);
        var (first, second) = (cluster.Settings.Replicas[0].Remote, cluster.Settings.Replicas[1].Remote);
        var paused = ActorSystem.Create(first.System, ConfigurationFactory
            .ParseString($"akka.remote.dot-netty.tcp.port = {first.Port}")
            .WithFallback(SystemConfiguration.Client(cluster.Settings)));
        try
        {
            var questions = new ConcurrentQueue<Address>();
            paused.ActorOf(Props.Create(() => new AnswersOnce(questions)), FormationActor.Name);
            await cluster.StartAsync(2, 3);

            // Without the first seed, 1.2 forms the cluster after two rounds, and then asks no more.
            await cluster.UntilAsync("1.2 has asked in five rounds or is a member", async () =>
                questions.Count(second.Equals) >= 5 || await cluster.MembersAsync(2) != "");
            Assert.Equal(("", ""), (await cluster.MembersAsync(2), await cluster.MembersAsync(3)));
        }
        finally
        {
            await paused.Terminate();
        }

        await cluster.UntilMembersAsync(3, "1.2:Up 1.3:Up");
    }

    [Fact]
    public async Task A_replacement_that_knows_no_seed_node_votes()
    {
        await using var cluster = new TestCluster(3, Settings);
        await CreateAndStopAsync(cluster);
        await cluster.StartAsync(2, 3);
        await cluster.UntilLedAsync();
        await cluster.UntilMembersAsync(2, "1.2:Up 1.3:Up");
        var (old, port) = (cluster.Settings.Replicas[0].Remote.Port, Paxi.TestKit.Ports.FreePorts.Take(1)[0]);
        var text = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(
            cluster.ConfigurationFile, text.Replace($":{old}\"", $":{port}\"", StringComparison.Ordinal));
        var empty = new SettingsOverrides { Data = Path.Combine(cluster.Directory, "replacement") };
        var settings = PaxiSettings.Load(cluster.ConfigurationFile, empty);
        var self = settings.Replicas[0];
        var alone = new StartPlan(new(StartStep.FromList, AsksForVote: true), settings.Ids)
        {
            Reported = new(1, settings.Ids),
            Contacts = [self.Remote],
        };
        using var stop = new CancellationTokenSource();

        var run = NodeHost.RunAsync(
            Paxi.Node.Configuration.Deployment.Of(settings, alone), [self], cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync("1.1 votes", () =>
                Task.FromResult(cluster.Console.ToString().Contains("1.1 votes:", StringComparison.Ordinal)));
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Equal(0, await run);
        }
    }

    private static async Task CreateAndStopAsync(TestCluster cluster)
    {
        await cluster.StartAsync(1, 2, 3);
        await Task.WhenAll(cluster.AbortAsync(1), cluster.AbortAsync(2), cluster.AbortAsync(3));
    }

    /// <summary>Tells each node once that it is in no cluster, and then only records the questions.</summary>
    private sealed class AnswersOnce(ConcurrentQueue<Address> questions) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (!questions.Contains(Sender.Path.Address))
            {
                Sender.Tell(new ClusterPicture("first", [], 0).ToText());
            }

            questions.Enqueue(Sender.Path.Address);
        }
    }
}
