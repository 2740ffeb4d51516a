using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Linearizable reads of keys that were never written.</summary>
[Trait("Category", "medium")]
public sealed class AbsentReadTests
{
    private static readonly byte[] Value = [7];

    [Theory]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", "grid.fz = 1")]
    [InlineData("wpaxos", "steal.adaptive = off")]
    [InlineData("m2paxos", "")]
    [InlineData("kpaxos", "")]
    public void Misses_store_nothing(string algorithm, string settings)
    {
        using var cluster = Regions.Start(ProtocolList.Find(algorithm), settings);
        Miss(cluster, "2.1", count: 200);
        Assert.Equal(0, Rows(cluster));
    }

    [Fact]
    public void A_miss_stays_in_its_zone_and_needs_no_other()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos);
        Assert.InRange(Miss(cluster, "1.1").TotalMilliseconds, 0, 5);
        cluster.CrashZone(3);
        Assert.InRange(Miss(cluster, "1.1").TotalMilliseconds, 0, 5);
    }

    [Fact]
    public void A_replica_that_has_missed_the_creation_of_a_key_reads_its_value()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos);
        var (owner, reader) = (ReplicaId.Parse("1.1"), ReplicaId.Parse("2.1"));
        cluster.Network.Link(owner, reader).IsCut = true;
        Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(new Set("k", Value)).Outcome);
        cluster.Network.Link(owner, reader).IsCut = false;
        Assert.Equal(Value, cluster.ClientAt("2.1").Execute(new Get("k")).Value?.ToArray());
    }

    /// <summary>The old voters are enough to end the joint epoch, so the new zone can vote and know nothing.</summary>
    [Fact]
    public void A_zone_that_has_joined_asks_the_others_until_it_has_copied_the_older_keys()
    {
        var isCopying = true;
        using var cluster = Regions.Start(
            Filtered((self, message) => isCopying || self.Zone != 4 || message is not (HoldingsRequest or TableRequest)),
            spareZones: 1);
        cluster.StartSpares();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(new Set("k", Value)).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        isCopying = false;
        var answers = cluster.ChangeMembers(cluster.Replicas[0], [.. cluster.Spares], []);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(answers).Error);
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("0", cluster.StatusOf(cluster.Spares[0])!.Find(WPaxosRoles.Acceptor, "objects"));
        Assert.Equal(Value, cluster.ClientAt("4.1").Execute(new Get("k")).Value?.ToArray());
        Assert.InRange(Miss(cluster, "4.1").TotalMilliseconds, 60, 70);

        isCopying = true;
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.InRange(Miss(cluster, "4.1").TotalMilliseconds, 0, 5);

        // It remembers that it has copied them.
        isCopying = false;
        cluster.Node("4.1").Crash();
        cluster.Node("4.1").Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.InRange(Miss(cluster, "4.1").TotalMilliseconds, 0, 5);
    }

    [Fact]
    public void The_quota_counts_rows_that_have_only_a_promise()
    {
        // A refused read goes to an owner, which runs phase 1 for its key.
        var refusing = Rewritten(static (_, message) => message is Confirm { Places: [{ Ballot.IsZero: true }, ..] } ask
            ? ask with { Places = [.. ask.Places.Select(static place => place with { Object = new("first"u8) })] }
            : message);
        using var cluster = Regions.Start(refusing, "store.quota = 1M, store.reclaim = off");
        Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(new Set("first", Value)).Outcome);
        Miss(cluster, "1.1", count: 900, nameLength: 1000);
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        var reply = cluster.ClientAt("1.1").Execute(new Set("second", Value));
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains("quota", reply.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_of_new_keys_that_find_no_quorum_leave_no_rows()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos);
        cluster.CrashZone(3);
        cluster.ClientAt("1.1").Send(new Set("k", Value), static _ => { });
        cluster.World.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal("0", cluster.StatusOf(cluster.Replicas[0])!.Find(WPaxosRoles.Owners, "objects"));
    }

    /// <summary>Reads new keys at once, and returns the virtual time until the last answer.</summary>
    private static TimeSpan Miss(SimulatedCluster cluster, string replica, int count = 1, int nameLength = 0)
    {
        var (client, began, replies) = (cluster.ClientAt(replica), cluster.World.Now, new List<Reply>());
        for (var number = 0; number < count; number++)
        {
            client.Send(new Get($"{client.Number}/{number}/".PadRight(nameLength, 'x')), replies.Add);
        }

        cluster.World.Run(() => replies.Count == count, TimeSpan.FromSeconds(10));
        Assert.Equal(count, replies.Count(static reply => reply is { Outcome: Outcome.Done, Value: null }));
        cluster.ThrowIfFailed();
        return cluster.World.Now - began;
    }

    private static int Rows(SimulatedCluster cluster)
    {
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        string[] roles = [WPaxosRoles.Owners, WPaxosRoles.Acceptor, WPaxosRoles.Learner];
        return cluster.Replicas.Sum(id => cluster.Node(id).Disk.Count(WPaxosJournal.PromiseTable)
            + roles.Sum(role => int.Parse(cluster.StatusOf(id)!.Find(role, "objects")!, CultureInfo.InvariantCulture)));
    }

    /// <summary>WPaxos whose roles send only the messages that pass the filter.</summary>
    internal static PlantedProtocol Filtered(Func<ReplicaId, IWireMessage, bool> passes) =>
        Rewritten((self, message) => passes(self, message) ? message : null);

    private static PlantedProtocol Rewritten(Func<ReplicaId, IWireMessage, IWireMessage?> rewrite) =>
        new(new PlantedBug("filtered", "", "")
        {
            Checks = [],
            ChangesMembers = true,
            Protocol = WPaxosProtocol.WPaxos,
            Plants = WPaxosProtocol.WPaxos.Roles.ToDictionary(static role => role.Name, _ => Seams.Hands(
                context => context.Sending((_, message) => rewrite(context.Self, message)))),
        });
}
