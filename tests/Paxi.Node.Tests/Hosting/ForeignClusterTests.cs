using System.Globalization;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>An address that leads to a replica of another cluster.</summary>
[Trait("Category", "processes")]
public sealed class ForeignClusterTests
{
    private const string Mismatch = "cluster ID mismatch";

    private static readonly Set s_write = new("k", "v"u8.ToArray());

    [Fact]
    public async Task Nodes_and_clients_stay_with_their_cluster_when_an_address_is_reassigned()
    {
        await using var ours = new TestCluster(3);
        await ours.StartAsync(1, 2, 3);
        await ours.PutAsync(1, "who", "ours");
        await ours.PutAsync(2, "who", "ours");
        await ours.AbortAsync(3);
        await ours.AbortAsync(2);
        await ours.AbortAsync(1);
        var reassigned = ours.Settings.Replicas[2];
        await using var theirs = new TestCluster(3, lastPort: reassigned.Remote.Port);
        await theirs.StartAsync(1, 2, 3);
        await theirs.PutAsync(3, "who", "theirs");
        await theirs.UntilMembersAsync(3, "1.1:Up 1.2:Up 1.3:Up");

        // The first seed node must bootstrap the Akka.Cluster although something listens at the third address.
        await ours.StartAsync(1, 2);
        await ours.UntilMembersAsync(2, "1.1:Up 1.2:Up");
        await using var client = new ClusterAccess(ours.Settings);
        var read = await client.SendAsync(new Get("who"), reassigned.Id, CancellationToken.None);
        var written = await client.SendAsync(s_write, reassigned.Id, CancellationToken.None);

        Assert.Equal("ours", Encoding.UTF8.GetString(read.Value!.Value.Span));
        Assert.Equal(Outcome.Done, written.Outcome);
        Assert.Equal(("ours", "v"), (await ours.GetAsync(2, "who"), await ours.GetAsync(2, "k")));
        Assert.Equal(("theirs", ""), (await theirs.GetAsync(3, "who"), await theirs.GetAsync(3, "k")));
        Assert.Equal("1.1:Up 1.2:Up 1.3:Up", await theirs.MembersAsync(3));
        Assert.Single(ours.Console.Lines, line => line.Contains(
            $"1.1 warning: 127.0.0.1:{reassigned.Remote.Port} has a {Mismatch}", StringComparison.Ordinal));
    }

    /// <summary>
    /// A single replica runs at the address of 1.3 of a larger cluster, which dials it during each commit of its
    /// bootstrap and afterwards. With the ID 1.3, it can only have created its cluster while the larger one was down.
    /// </summary>
    [Fact]
    public async Task A_larger_cluster_stops_only_a_cluster_that_consists_of_its_own_replicas()
    {
        await using var larger = new TestCluster(3, "journal = memory\n epochs.beat-interval = 50ms");
        var (address, file) = (larger.Settings.Replicas[2].Remote, Path.Combine(larger.Directory, "single.hocon"));
        await using (var earlier = Single("1.3", out _))
        {
            await earlier.StartAsync(CancellationToken.None);
            await larger.BootstrapAsync(earlier);
            await earlier.StopAsync();
        }

        await larger.StartAsync(1, 2, 3);
        await larger.UntilLedAsync();

        // The third address is a seed, whose Akka.Cluster they would join if they had none.
        await larger.UntilMembersAsync(2, "1.1:Up 1.2:Up 1.3:Up");
        await larger.StopAsync(3);

        foreach (var (id, expected) in new[] { ("2.1", ReplicaState.Running), ("1.3", ReplicaState.Starting) })
        {
            await using var node = Single(id, out var store);
            await node.StartAsync(CancellationToken.None);
            var request = larger.BootstrapAsync(node);
            for (var stepsLeft = 7; store is not null && stepsLeft >= 0; stepsLeft--)
            {
                await UntilDialledAsync(node, messages: 12);
                store.Step(isLast: stepsLeft == 0);
            }

            await request;
            await larger.UntilAsync($"{id} has bootstrapped and is {expected}", async () =>
                await node.StatusAsync(CancellationToken.None) is var status
                && status.Find("epochs", "epoch") == "1" && status.State == expected);
            await UntilDialledAsync(node, messages: 100);

            Assert.Equal(expected, (await StatusAsync(node)).State);
            await node.StopAsync();
        }

        ReplicaNode Single(string id, out SteppedJournal? stepped)
        {
            File.WriteAllText(file, $"paxi.address.\"{id}\" = \"{address}\"");
            var single = Deployment.Of(PaxiSettings.Load(file, new SettingsOverrides { Data = larger.Data }));
            var self = single.Settings.Replicas[0];
            var store = NodeStores.Open(single, [self])[0];
            stepped = id == "2.1" ? new SteppedJournal(store) : null;
            return new ReplicaNode(single, self, stepped ?? store, larger.Console);
        }

        async Task UntilDialledAsync(ReplicaNode node, int messages)
        {
            var enough = await RefusedAsync(node) + messages;
            await larger.UntilAsync("both have dialled", async () => await RefusedAsync(node) > enough);
        }

        async Task<long> RefusedAsync(ReplicaNode node) =>
            long.Parse((await StatusAsync(node)).Find("links", "refused") ?? "0", CultureInfo.InvariantCulture);

        async Task<ReplicaStatus> StatusAsync(ReplicaNode node)
        {
            ReplicaStatus? status = null;
            await larger.UntilAsync($"{node.Id} answers", async () =>
                (status = await node.StatusAsync(CancellationToken.None)) is not null);
            return status!;
        }
    }

    [Fact]
    public async Task A_lost_voter_is_replaced_although_another_cluster_has_its_address()
    {
        await using var ours = new TestCluster(3, "journal = memory\n epochs.beat-interval = 100ms");
        await ours.StartAsync(1, 2, 3);
        await ours.UntilLedAsync();
        await ours.AbortAsync(3);
        var (seed, lost) = (ours.Settings.Replicas[0].Rest!, ours.Settings.Replicas[2]);
        await using var theirs = new TestCluster(1, "journal = memory", lastPort: lost.Remote.Port);
        await theirs.StartAsync(1);
        var self = new ReplicaAddress(lost.Id, lost.Remote.WithPort(Paxi.TestKit.Ports.FreePorts.Take(1)[0]), null);
        var own = MachineSettings.Load(null, new SettingsOverrides { Data = ours.Data });
        using var stop = new CancellationTokenSource();

        var run = NodeHost.RunJoiningAsync(
            self, [], own, [new Contact(Contact.HttpScheme, seed.Host, seed.Port)], ours.Console, stop.Token);
        var votes = UntilLoggedAsync(ours, "1.3 votes:");
        await Task.WhenAny(run, votes);
        await stop.CancelAsync();

        Assert.Equal(0, await run);
        await votes;
    }

    [Fact]
    public async Task The_users_of_another_cluster_do_not_exclude_a_replica_on_DotNetty()
    {
        await using var theirs = new TestCluster(
            1, "journal = memory, access { token = p, users.r { token = p, may = [replicate] } }");
        await theirs.StartAsync(1);
        await theirs.UntilLedAsync();
        await theirs.UntilAsync("it has a cluster ID", () => Task.FromResult(theirs[1].Epoch.Identity is not null));
        var (peer, id) = (theirs.Settings.Replicas[0].Remote, theirs[1].Epoch.Identity!.Id);

        await theirs.UntilAsync("it answers as another cluster", async () => await HasUsersAsync(~id) is null);
        Assert.True(await HasUsersAsync(id));
        Assert.True(await HasUsersAsync(0));

        Task<bool?> HasUsersAsync(ulong cluster) =>
            DotNettyAccessCheck.HasUsersAsync(peer, peer, null, TimeSpan.FromMinutes(1), cluster);
    }

    [Fact]
    public async Task A_client_that_outlives_its_cluster_says_what_to_do_unless_it_accepts_any()
    {
        await using var cluster = new TestCluster(1, "journal = memory");
        await cluster.StartAsync(1);
        await using var pinned = Connect(cluster, null);
        await using var any = Connect(cluster, "any");
        await UntilDoneAsync(cluster, pinned);
        await UntilDoneAsync(cluster, any);
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await using var ofPinned = pinned.WatchBatchesAsync(KeyRange.All, new(), timeout.Token).GetAsyncEnumerator();
        await ofPinned.MoveNextAsync();

        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await cluster.UntilLedAsync();

        await UntilRefusedAsync(cluster, pinned, "bootstrapped again or restored, restart this client");
        Assert.Equal("", await cluster.GetAsync(1, "k"));
        await UntilDoneAsync(cluster, any);
        var ended = await Assert.ThrowsAnyAsync<PaxiException>(async () => await ofPinned.MoveNextAsync());
        Assert.Contains("lead to another cluster", ended.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_configured_id_is_checked_before_the_first_command()
    {
        await using var cluster = new TestCluster(1, "journal = memory");
        await cluster.StartAsync(1);
        await cluster.UntilLedAsync();
        await using var wrong = Connect(cluster, "00000000000000aa");
        await using var right = Connect(cluster, cluster[1].Epoch.Identity!.ToString());

        await UntilRefusedAsync(cluster, wrong, "update paxi.client.cluster-id");
        Assert.Equal("", await cluster.GetAsync(1, "k"));
        await UntilDoneAsync(cluster, right);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_joining_node_stays_with_the_cluster_that_it_asked(bool hasFile)
    {
        await using var ours = new TestCluster(2);
        await ours.StartAsync(Without(ours, 2), 1);
        await ours.UntilLedAsync();
        var (seed, self) = (ours.Settings.Replicas[0].Remote, ours.Settings.Replicas[1]);
        var own = MachineSettings.Load(null, new SettingsOverrides { Data = ours.Data });
        var start = new ServerStart(ours.Console, CancellationToken.None);
        var deployment = await (hasFile
            ? start.FromFileAsync(ours.Settings, self, JoinTarget.Of(seed))
            : start.FromOptionsAsync(self, [], own, JoinTarget.Of(seed).Contacts));
        Assert.Equal(ours[1].Epoch.Identity!.Id, deployment.Start.ClusterId);
        await ours.StopAsync(1);
        await using var theirs = new TestCluster(1, lastPort: seed.Port);
        await theirs.StartAsync(1);
        await theirs.UntilLedAsync();

        using var end = new CancellationTokenSource();
        var store = NodeStores.Open(deployment, [self])[0];
        await using var node = new ReplicaNode(deployment, self, store, ours.Console);
        await node.StartAsync(CancellationToken.None);
        var asking = node.RunVoteAsync(end.Token);
        await UntilLoggedAsync(ours, $"1.2 warning: 127.0.0.1:{seed.Port} has a {Mismatch}");
        await end.CancelAsync();
        await asking;

        Assert.Equal(TestCluster.Id(1), Assert.Single(theirs[1].Epoch.Members));
        Assert.DoesNotContain("1.2", await theirs.MembersAsync(1), StringComparison.Ordinal);
        await node.StopAsync();
    }

    [Fact]
    public async Task A_replica_that_lost_its_journal_and_lists_other_addresses_passes_requests_on()
    {
        await using var cluster = new TestCluster(4);
        await cluster.StartAsync(Without(cluster, 4), 1, 2, 3);
        await cluster.UntilAsync("1.3 votes", () => Task.FromResult(cluster[3].Epoch.Identity is not null));
        await cluster.PutAsync(1, "who", "ours");
        await cluster.StopAsync(3);
        Directory.Delete(ReplicaHost.DirectoryOf(cluster.Settings, TestCluster.Id(3)), recursive: true);

        await cluster.StartAsync(3);
        await UntilLoggedAsync(cluster, "1.3 warning: has lost the journal");

        Assert.Equal("ours", await cluster.GetAsync(3, "who"));
    }

    private static PaxiSettings Without(TestCluster cluster, int node)
    {
        var file = Path.Combine(cluster.Directory, "smaller.hocon");
        File.WriteAllLines(file, File.ReadLines(cluster.ConfigurationFile)
            .Where(line => !line.Contains($"\"1.{node}\"", StringComparison.Ordinal)));
        return PaxiSettings.Load(file, new SettingsOverrides { Data = cluster.Data });
    }

    private static async Task<ClusterInfo> ClusterInfoAsync(ReplicaNode node) => ClusterInfo.Parse(await node.System
        .ActorSelection($"/user/{AddressBookActor.Name}")
        .Ask<string>(AddressBookActor.Question, TimeSpan.FromSeconds(30)))!;

    private static Task UntilLoggedAsync(TestCluster cluster, string text) => cluster.UntilAsync(
        text, () => Task.FromResult(cluster.Console.ToString().Contains(text, StringComparison.Ordinal)));

    private static PaxiClient Connect(TestCluster cluster, string? id) => new PaxiConnectionOptions
    {
        File = cluster.ConfigurationFile,
        ClusterId = id,
        Timeout = TimeSpan.FromSeconds(1),
    }.Connect(Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance);

    private static Task UntilDoneAsync(TestCluster cluster, PaxiClient client) =>
        cluster.UntilAsync("the write is done", async () => (await client.SendAsync(s_write)).Outcome == Outcome.Done);

    private static Task UntilRefusedAsync(TestCluster cluster, PaxiClient client, string advice) =>
        cluster.UntilAsync("the error names the mismatch", async () =>
        {
            var reply = await client.SendAsync(s_write);
            Assert.NotEqual(Outcome.Done, reply.Outcome);
            return reply.Error!.Contains(Mismatch, StringComparison.Ordinal)
                && reply.Error.Contains(advice, StringComparison.Ordinal);
        });
}
