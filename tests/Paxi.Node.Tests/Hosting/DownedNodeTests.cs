using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Membership;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Node.Diagnosis;
using Paxi.Node.Hosting;
using Paxi.Node.HttpCommon;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class DownedNodeTests
{
    private const string AllUp = "1.1:Up 1.2:Up 1.3:Up";

    /// <summary>These are Akka's defaults, with which a node that is down or leaves ends its actor system.</summary>
    private const string ApplicationSettings = """
        akka.cluster.downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
        akka.cluster.run-coordinated-shutdown-when-down = on
        akka.coordinated-shutdown { terminate-actor-system = on, run-by-actor-system-terminate = on }
        """;

    [Theory]
    [Trait("Category", "processes")]
    [InlineData(false)]
    [ExtendedData(true)]
    public async Task A_node_that_is_downed_or_made_to_leave_serves_and_joins_at_its_next_start(bool leaves)
    {
        await using var cluster = new TestCluster(3, akka: ApplicationSettings);
        await StartThreeAsync(cluster);
        var (first, second) = (Cluster.Get(cluster[1].System), Cluster.Get(cluster[2].System));
        (leaves ? first.Leave : (Action<Address>)first.Down)(second.SelfAddress);
        await UntilLoggedAsync(cluster, "1.2 warning: This node was removed from Akka.Cluster");
        await cluster.UntilMembersAsync(1, "1.1:Up 1.3:Up");

        await cluster.StopAsync(3);
        await cluster.UntilLedAsync();
        await cluster.PutAsync(2, "key", "second");
        Assert.False(cluster[2].Ended.IsCancellationRequested);

        await cluster.StartAsync(3);
        await cluster.StopAsync(2);
        await cluster.StartAsync(2);
        await cluster.UntilMembersAsync(2, AllUp);
    }

    [Theory]
    [InlineData(ApplicationSettings, 4)]
    [InlineData("akka.cluster { min-nr-of-members = 3, shutdown-after-unsuccessful-join-seed-nodes = 20s }", 2)]
    [InlineData("akka.remote.prune-quarantine-marker-after = 5d", 1)]
    [InlineData("akka.cluster { min-nr-of-members = 1, run-coordinated-shutdown-when-down = false }", 0)]
    [InlineData("akka.cluster.gossip-interval = 2s", 0)]
    [InlineData("", 0)]
    public async Task A_setting_that_could_stop_a_replica_gets_a_warning(string akka, int warnings)
    {
        await using var cluster = new TestCluster(1, akka: akka);

        Assert.Equal(warnings, FixedAkkaSettings.WarningsFor(cluster.Settings).Count());
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_voter_is_replaced_while_no_node_is_in_akka_cluster_and_its_old_machine_is_named()
    {
        await using var cluster = new TestCluster(3, "epochs.beat-interval = 100ms");
        await StartThreeAsync(cluster);
        await cluster.AbortAsync(3);
        foreach (var node in (int[])[1, 2])
        {
            var own = Cluster.Get(cluster[node].System);
            own.Down(own.SelfAddress);
            await UntilLoggedAsync(cluster, $"1.{node} warning: This node was removed");
        }

        await using var replacement = await Replacement.StartAsync(cluster);
        var (old, moved) = (cluster.Settings.Replicas[2].Remote, replacement.Self.Remote);
        await UntilLoggedAsync(cluster, $"1.1 warning: now sends to 1.3 at {moved} instead of {old}");

        // The file still lists the old machine, for the restarted voter and for the command.
        await cluster.StartAsync(3);
        await UntilLoggedAsync(cluster, "from before the replica was replaced");
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await using var access = new ClusterAccess(cluster.Settings);
        await cluster.UntilAsync("the verdict names the old machine", async () =>
        {
            var listed = await ClusterStatus.ReadAsync(cluster.Settings, access.Admin, default);
            var status = await JoinedVoters.IncludeAsync(listed, access.Admin, default);
            return ClusterVerdict.Of(status, QuorumCheck.Of(status, cluster.Settings.Section)).Line
                == $"Duplicate replica: a second process with the ID 1.3 runs at {old}. "
                    + "Stop it, and disable its service. If its /health passes, check DNS first: it may be the voter.";
        });
        await access.FollowVotersAsync(default);
        Assert.Equal(replacement.Self, access.Settings.Find(TestCluster.Id(3)));
        await cluster.StopAsync(2);
        await cluster.PutAsync(1, "key", "second");
        Assert.DoesNotContain($"instead of {moved}", cluster.Console.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_silent_voter_stays_a_member_until_it_is_replaced()
    {
        await using var cluster = new TestCluster(3, "epochs.beat-interval = 100ms");
        await StartThreeAsync(cluster);
        var (first, old) = (Cluster.Get(cluster[1].System), cluster.Settings.Replicas[2].Remote);

        // A port whose backlog is full neither accepts nor refuses a connection.
        await cluster.AbortAsync(3);
        using var silent = new TcpListener(IPAddress.Loopback, old.Port!.Value);
        silent.Start(backlog: 0);
        await cluster.UntilMembersAsync(1, "1.1:Up 1.2:Up 1.3:Up:unreachable");
        await cluster.StopAsync(2);
        await cluster.StartAsync(2);
        await cluster.PutAsync(2, "key", "second");
        Assert.Contains(first.State.Members, member => member.Address == old && member.Status == MemberStatus.Up);

        await using var replacement = await Replacement.StartAsync(cluster);

        await cluster.UntilMembersAsync(2, AllUp);
        await cluster.UntilAsync("the old machine is removed", () => Task.FromResult(first.State.Members.Count == 3));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_user_who_may_not_read_the_status_keeps_the_listed_addresses()
    {
        await using var cluster = new TestCluster(1, """
            access { token = p, users.r { token = p, may = [replicate] }, users.m { token = m, may = [members] } }
            """);
        await cluster.StartAsync(1);
        var token = Path.Combine(cluster.Directory, "token");
        await File.WriteAllTextAsync(token, "m");
        await using var access = ClusterAccess.Load(cluster.ConfigurationFile, new() { TokenFile = token });
        await Assert.ThrowsAsync<DeniedException>(
            () => ClusterStatus.ReadAsync(access.Settings, access.Admin, default));

        await access.FollowVotersAsync(default);

        Assert.Equal(cluster.Settings.Replicas.ToArray(), access.Settings.Replicas);
    }

    /// <summary>Akka does this by itself if a connection from the peer's previous process arrives late.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_running_node_that_was_quarantined_is_reached_again()
    {
        await using var cluster = new TestCluster(2);
        await cluster.StartAsync(1, 2);
        var (first, second) = ((ExtendedActorSystem)cluster[1].System, cluster[2].System);
        var address = Cluster.Get(second).SelfAddress;
        var roster = first.ActorSelection($"{address}/user/{AddressBookActor.Name}");
        await cluster.UntilAsync("it answers", AnswersAsync);

        ((IRemoteActorRefProvider)first.Provider).Quarantine(address, AddressUidExtension.Uid(second));

        await cluster.UntilAsync("it answers again", AnswersAsync);

        async Task<bool> AnswersAsync() =>
            await roster.Ask<string>(AddressBookActor.Question, TimeSpan.FromSeconds(1)) != "";
    }

    private static async Task StartThreeAsync(TestCluster cluster)
    {
        await cluster.StartAsync(1, 2, 3);
        await cluster.UntilMembersAsync(1, AllUp);
        await cluster.PutAsync(3, "key", "first");
    }

    private static Task UntilLoggedAsync(TestCluster cluster, string text) => cluster.UntilAsync(
        text, () => Task.FromResult(cluster.Console.ToString().Contains(text, StringComparison.Ordinal)));

    /// <summary>An empty replica 1.3 at other addresses, without a configuration file.</summary>
    private sealed record Replacement(ReplicaAddress Self, CancellationTokenSource Stop, Task Run) : IAsyncDisposable
    {
        public static async Task<Replacement> StartAsync(TestCluster cluster)
        {
            var (seed, ports) = (cluster.Settings.Replicas[0], Paxi.TestKit.Ports.FreePorts.Take(2));
            var self = new ReplicaAddress(
                TestCluster.Id(3), seed.Remote.WithPort(ports[0]), new Uri($"http://127.0.0.1:{ports[1]}"));
            var own = MachineSettings.Load(null, new SettingsOverrides { Data = $"{cluster.Directory}/empty" });
            var stop = new CancellationTokenSource();
            var run = NodeHost.RunJoiningAsync(
            self, [], own, [new Contact(Contact.HttpScheme, seed.Rest!.Host, seed.Rest.Port)], cluster.Console,
            stop.Token);
            await await Task.WhenAny(run, UntilLoggedAsync(cluster, "1.3 votes:"));
            return new Replacement(self, stop, run);
        }

        public async ValueTask DisposeAsync()
        {
            await Stop.CancelAsync();
            await Run;
            Stop.Dispose();
        }
    }
}
