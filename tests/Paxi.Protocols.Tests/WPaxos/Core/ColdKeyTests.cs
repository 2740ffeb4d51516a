using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Keys whose uses are further apart than <c>owners.idle</c>.</summary>
[Trait("Category", "medium")]
public sealed class ColdKeyTests
{
    private const string ShortIdle = "owners.idle = 1s";

    [Theory]
    [InlineData(Ohio, California, false)]
    [InlineData(Ohio, California, true)]
    [InlineData(California, Virginia, false)]
    public void A_key_moves_at_its_third_use_from_one_other_zone(int owner, int user, bool writes)
    {
        using var cluster = new ThreeRegionCluster(ShortIdle);
        cluster.Do(owner, Write("k"));

        Use(cluster, writes ? Write("k") : new Get("k"), user, user);
        Assert.Equal(owner, cluster.ZoneOf("k"));
        Use(cluster, writes ? Write("k") : new Get("k"), user);
        Assert.Equal(user, cluster.ZoneOf("k"));

        Use(cluster, new Get("k"), user, user);
        Assert.InRange(cluster.Time(user, new Get("k")), 0, 1);
    }

    [Fact]
    public void A_restarted_owner_hands_over_a_key_that_is_only_read_from_a_quorum()
    {
        using var cluster = new ThreeRegionCluster(ShortIdle);
        cluster.Do(California, Write("k"));
        Use(cluster, new Get("k"), Virginia, California);
        cluster.Simulated.Node("1.1").Crash();
        cluster.Simulated.Node("1.1").Start();
        cluster.Advance(3);

        Use(cluster, new Get("k"), Virginia, Virginia, Virginia);

        Assert.Equal(3, cluster.Count(Virginia, "quorum-reads"));
        Assert.Equal(Virginia, cluster.ZoneOf("k"));
    }

    [Fact]
    public void Stray_requests_and_a_single_burst_move_nothing()
    {
        using var cluster = new ThreeRegionCluster(ShortIdle);
        cluster.Do(Ohio, Write("k"));

        Use(cluster, new Get("k"), California, California, Ohio, California, Virginia, California, Ohio);
        for (var read = 0; read < 10; read++)
        {
            cluster.Do(California, new Get("k"));
        }

        cluster.Advance(1);
        Assert.Equal(0, cluster.Count(Ohio, "handovers"));
    }

    [Theory]
    [InlineData("steal.policy = null", false)]
    [InlineData("", true)]
    public void A_key_stays_if_the_policy_is_null_or_it_has_a_holder(string settings, bool expires)
    {
        using var cluster = new ThreeRegionCluster($"{ShortIdle}\n{settings}");
        cluster.Do(California, Write("k", 0));
        if (expires)
        {
            cluster.Do(California, new Actors.Store.Put("k", new byte[1]) { TimeToLive = TimeSpan.FromHours(1) });
        }

        Use(cluster, new Get("k"), [.. Enumerable.Repeat(Virginia, 1 + ZoneStreak.MaxUses)]);

        Assert.Equal(California, cluster.ZoneOf("k"));
    }

    [Fact]
    public void Rare_writes_from_another_zone_leave_an_expiring_key_with_its_holder()
    {
        using var cluster = new ThreeRegionCluster(ShortIdle);
        var put = new Actors.Store.Put("k", new byte[1]) { TimeToLive = TimeSpan.FromHours(1) };

        Use(cluster, put, California, Virginia, Virginia, Virginia, Virginia);

        Assert.Equal(California, cluster.ZoneOf("k"));
    }

    [Fact]
    public void A_transaction_in_the_owners_zone_interrupts_the_uses_of_another_zone()
    {
        using var cluster = new ThreeRegionCluster(ShortIdle);
        for (var turn = 0; turn < 4; turn++)
        {
            Use(cluster, new Transact([Write("a"), Write("b")]), Ohio);
            Use(cluster, new Get("a"), California);
        }

        Assert.Equal(0, cluster.Count(Ohio, "handovers"));
    }

    [Theory]
    [InlineData(2, 60)]
    [InlineData(3, 300)]
    public void A_key_that_several_zones_share_moves_rarely(int zones, int usesPerMove)
    {
        const int Uses = 100_000;
        var (random, streak, owner, moves) = (new Random(1), default(ZoneStreak), 0, 0);
        for (var use = 0; use < Uses; use++)
        {
            var zone = (ushort)random.Next(zones);
            streak.OnRequest(zone);
            if (zone != owner && streak.Extend(zone))
            {
                (streak, owner, moves) = (default, zone, moves + 1);
            }
        }

        Assert.InRange(moves, 1, Uses / usesPerMove);
    }

    [Theory]
    [InlineData("read = leader")]
    [InlineData("read = log")]
    public void A_read_starts_no_actor(string settings)
    {
        using var cluster = new ThreeRegionCluster($"{ShortIdle}\n{settings}");
        cluster.Do(Ohio, Write("k", 7));
        cluster.Advance(2);

        for (var read = 0; read < 3; read++)
        {
            Assert.Equal([7], cluster.Do(Ohio, new Get("k")).Value!.Value.ToArray());
        }

        Assert.Equal(0, cluster.Count(Ohio, "active"));
    }

    [Fact]
    public void Reused_actors_keep_their_objects_apart()
    {
        using var cluster = new ThreeRegionCluster("owners.max-active = 16");
        var keys = Enumerable.Range(0, 40).Select(static number => $"k{number}").ToList();
        for (byte round = 0; round < 3; round++)
        {
            var replies = new List<Reply>();
            keys.ForEach(key => cluster.ClientIn(Ohio).Send(Write(key, round), replies.Add));
            cluster.Simulated.World.Run(() => replies.Count == keys.Count);
            Assert.All(replies, static reply => Assert.Equal(Outcome.Done, reply.Outcome));
            keys.ForEach(key => cluster.Do(Ohio, Write(key, (byte)key.Length)));
        }

        Assert.All(keys, key => Assert.Equal([(byte)key.Length], cluster.Do(Ohio, new Get(key)).Value!.Value.ToArray()));
        Assert.Equal((keys.Count, 0), (cluster.Count(Ohio, "first-touches"), cluster.Count(Ohio, "waiting")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transaction_takes_its_keys_in_parallel(bool areOwnedElsewhere)
    {
        using var cluster = new ThreeRegionCluster();
        Set[] writes = [.. Enumerable.Range(10, 50).Select(static number => Write($"k{number}"))];
        if (areOwnedElsewhere)
        {
            cluster.Do(Ohio, new Transact([.. writes.Skip(1)]));
            cluster.Advance(1);
        }

        // Phase 1, the slots that it has found, and the parts take one round trip each.
        Assert.InRange(cluster.Time(California, new Transact([.. writes])), 2 * 49, 4 * 49);
    }

    private static void Use(ThreeRegionCluster cluster, Command command, params int[] zones)
    {
        foreach (var zone in zones)
        {
            cluster.Advance(1.5);
            cluster.Do(zone, command);
            cluster.Advance(0.3);
        }
    }
}
