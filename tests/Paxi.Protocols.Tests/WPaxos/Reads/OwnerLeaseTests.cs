using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>What reads in the mode <c>leader</c> cost, in virtual milliseconds.</summary>
[Trait("Category", "medium")]
public sealed class OwnerLeaseTests(ITestOutputHelper output)
{
    private const double Local = 1.5;
    private const double Remote = 60;

    private static readonly byte[] s_value = [7];
    private static readonly Get s_read = new("k") { Mode = ReadMode.Leader };
    private static readonly Set s_write = new("k", s_value);

    [Theory]
    [InlineData("1.1")]
    [InlineData("1.2")]
    public void Only_a_leader_read_stays_in_the_zone_of_the_owner(string via)
    {
        using var cluster = StartWithLease();
        Assert.InRange(Time(cluster, via, s_read), 0, Local);
        Assert.InRange(Time(cluster, via, s_read with { Mode = ReadMode.Log }), Remote, Remote + 5);
    }

    [Fact]
    public void The_first_read_after_a_write_is_local()
    {
        using var cluster = StartWithLease();
        Time(cluster, "1.1", new Set("other", s_value));
        Assert.InRange(Time(cluster, "1.1", new Get("other")), 0, Local);
    }

    [Fact]
    public void A_passivated_owner_keeps_its_lease_without_another_slot()
    {
        using var cluster = StartWithLease("owners.idle = 100ms");
        Wait(cluster, 1);
        Assert.Equal("0", Status(cluster, "1.1", "active"));
        Assert.InRange(Time(cluster, "1.1", s_read), 0, Local);
        Assert.Equal("1", Status(cluster, "1.1", "proposed"));
    }

    [Fact]
    public void A_reader_takes_the_key_and_the_lease_with_one_no_op()
    {
        using var cluster = StartWithLease("steal.adaptive = off");
        Wait(cluster, 1);
        Assert.InRange(Time(cluster, "2.1", s_read), 2 * Remote, (2 * Remote) + 10);
        Assert.InRange(SettledRead(cluster, "2.1"), 0, Local);
        Assert.Equal("1", Status(cluster, "2.1", "proposed"));
    }

    [Fact]
    public void The_lease_of_a_failed_zone_has_expired_when_it_is_suspected()
    {
        using var cluster = StartWithLease();
        cluster.CrashZone(1);
        Assert.InRange(Time(cluster, "2.1", s_write), 0, (2 * Remote) + 10);
    }

    /// <summary>An idle key is not handed over, so it is stolen when its owner can no longer promise.</summary>
    [Fact]
    public void An_orderly_stop_releases_the_lease()
    {
        using var cluster = StartWithLease("owners.idle = 100ms");
        Wait(cluster, 1);
        cluster.StopOrderly(cluster.Replicas[0]);
        cluster.World.Run(() => !cluster.Node("1.1").IsUp);
        Assert.InRange(Time(cluster, "1.2", s_write), 0, (2 * Remote) + 10);
    }

    [Fact]
    public void A_cluster_without_a_placement_has_no_leases_until_one_is_applied()
    {
        using var cluster = StartWithLease("read = log");
        Assert.InRange(SettledRead(cluster, "1.1"), Remote, Remote + 5);
        Assert.InRange(SettledRead(cluster, "1.2"), Remote, Remote + 5);
        var answers = cluster.ChangePlacement(cluster.Replicas[0], new Placement(1, null, []));
        cluster.World.Run(() => answers.Count > 0);
        Assert.Null(answers[0].Error);
        Wait(cluster, 1);
        Assert.InRange(SettledRead(cluster, "1.1"), 0, Local);
    }

    [Fact]
    public void Without_a_placement_every_message_has_its_released_form()
    {
        using var cluster = new LeaseCluster(settings: "grid.fz = 0\nread = log\nsteal.adaptive = on");
        var sent = new List<IWireMessage>();
        cluster.Drops = (_, message) =>
        {
            sent.Add(message);
            return false;
        };
        cluster.Simulated.Node(LeaseCluster.Thief).Restart();
        cluster.Write(LeaseCluster.Owner, "old");
        cluster.ClientOf(LeaseCluster.Owner).Execute(s_read);

        var link = cluster.Simulated.Network.Link(LeaseCluster.Third, LeaseCluster.Owner);
        link.IsHeld = true;
        cluster.ClientOf(LeaseCluster.Third).Send(s_read, static _ => { });
        cluster.Advance(200);
        var forwarded = link.Held.OfType<Envelope>().SelectMany(static held => held.Messages).OfType<ForwardBatch>();
        Assert.Equal(ReadMode.Log, Assert.Single(forwarded).Mode);
        Assert.DoesNotContain(sent, static message => message is Renew or Promise { Holders.Members.IsEmpty: false });
    }

    [Fact]
    public void Late_messages_of_an_earlier_start_do_not_release_the_lease()
    {
        using var cluster = new LeaseCluster(WPaxosBugs.Owners(Seams.Hands(static context =>
            context.Sending((to, message) =>
            {
                if (message is not Renew renew)
                {
                    return message;
                }

                context.Links.Send(to!.Value, renew);
                context.Links.Send(to.Value, renew with { Start = 1 });
                return new ReleaseLease(renew.From, Start: 1);
            }))));
        cluster.TakeLease();
        cluster.IsolateOwner();
        cluster.Write(LeaseCluster.Thief, "new");
        Assert.Equal("new", cluster.ReadAtOwner());
    }

    [Fact]
    public void A_duration_of_zero_disables_leases()
    {
        using var cluster = StartWithLease("lease.duration = 0");
        Assert.InRange(SettledRead(cluster, "1.1"), Remote, Remote + 5);
    }

    [Fact]
    public void A_lease_needs_only_the_voters_of_its_key()
    {
        using var cluster = StartWithLease("placement = [{ prefix = k, zones = [1], fz = 0 }]");
        cluster.CrashZone(2);
        cluster.CrashZone(3);
        var before = Status(cluster, "1.1", "leased-reads");
        Assert.InRange(Time(cluster, "1.1", s_read), 0, Local);
        Assert.NotEqual(before, Status(cluster, "1.1", "leased-reads"));
    }

    [Fact]
    public void Absent_keys_and_transactions_can_be_read()
    {
        using var cluster = StartWithLease();
        Time(cluster, "1.1", new Get("absent"));
        Assert.Equal("1", Status(cluster, "1.1", "objects"));
        Time(cluster, "1.2", new Transact([new Get("k"), new Get("other")]) { Mode = ReadMode.Leader });
        Time(cluster, "1.1", new Delete("k"));
        Assert.InRange(Time(cluster, "1.1", s_read), 0, Local);
    }

    [Fact]
    public void A_client_that_only_reads_returns_to_its_zone()
    {
        using var cluster = StartWithLease();
        var client = cluster.AddClient(cluster.Replicas);
        cluster.CrashZone(1);
        Assert.NotEqual(1, client.Execute(s_read).Leader.Zone);
        cluster.Start();
        for (var read = 0; read < 10; read++)
        {
            Wait(cluster, 0.5);
            client.Execute(s_read);
        }

        Assert.Equal(1, client.Execute(s_read).Leader.Zone);
    }

    [Fact]
    public void With_another_default_mode_leases_are_renewed_only_while_leader_reads_arrive()
    {
        using var cluster = new LeaseCluster(
            settings: "read = log, placement = [{ prefix = other }], heartbeat-interval = 500ms");
        cluster.Write(LeaseCluster.Owner, "old");
        cluster.ClientOf(LeaseCluster.Owner).Execute(s_read with { Mode = ReadMode.Log });
        Assert.False(Renews());
        cluster.ReadUntilLeased();
        Assert.True(Renews());
        cluster.Simulated.World.Advance(OwnerLeases.IdleTimeout);
        Assert.False(Renews());
        cluster.ReadUntilLeased();
        Assert.True(Renews());

        bool Renews()
        {
            var renews = false;
            cluster.Drops = (_, message) =>
            {
                renews |= message is Renew;
                return false;
            };
            cluster.Advance(1000);
            return renews;
        }
    }

    /// <summary>Three zones that survive the loss of one. Replica 1.1 owns the key, and has read it.</summary>
    private SimulatedCluster StartWithLease(string settings = "")
    {
        var cluster = Regions.Start(
            WPaxosProtocol.WPaxos, $"grid.fz = 1\nread = leader\n{settings}", localRoundTrip: 0.4);
        Time(cluster, "1.1", s_write);
        SettledRead(cluster, "1.1");
        return cluster;
    }

    private double SettledRead(SimulatedCluster cluster, string via)
    {
        Time(cluster, via, s_read);
        Time(cluster, via, s_read);
        return Time(cluster, via, s_read);
    }

    private double Time(SimulatedCluster cluster, string via, Command command)
    {
        var began = cluster.World.Now;
        Assert.Equal(Outcome.Done, cluster.ClientAt(via).Execute(command).Outcome);
        cluster.ThrowIfFailed();
        var time = (cluster.World.Now - began).TotalMilliseconds;
        output.WriteLine(FormattableString.Invariant($"{command.GetType().Name} via {via}: {time} ms"));
        return time;
    }

    private static void Wait(SimulatedCluster cluster, double seconds) =>
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private static string? Status(SimulatedCluster cluster, string replica, string name) =>
        cluster.StatusOf(ReplicaId.Parse(replica))!.Find(WPaxosRoles.Owners, name);
}
