using Paxi.Actors.Clients;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Clients in three regions send one transaction after another. Times are virtual.</summary>
[Trait("Category", "swarm")]
public sealed class CompetingTransactionTests
{
    private const int Accounts = 50;

    /// <summary>A local transfer takes 11 ms, and the longest round trip is 60 ms.</summary>
    [Fact]
    public void Transfers_to_other_regions_do_not_stall_the_local_ones()
    {
        // The 99th percentile of one run rests on 16 transfers, and varies by a third with the choice of accounts.
        var times = Enumerable.Range(1, 3).SelectMany(TimeLocalTransfers).Order().ToList();

        Assert.InRange(times[times.Count * 99 / 100], 0, 300);
    }

    private static List<double> TimeLocalTransfers(int seed)
    {
        using var cluster = new ThreeRegionCluster();
        var random = new Random(seed);
        var keys = Enumerable.Range(1, 3).Select(zone => cluster.Create(zone, $"{zone}/", Accounts)).ToArray();

        return Run(cluster, clients: 18, TimeSpan.FromMilliseconds(30), seconds: 10, (zone, _) =>
        {
            var to = random.Next(10) == 0 ? ((zone + random.Next(2)) % 3) + 1 : zone;
            var account = random.Next(Accounts);
            var other = (account + 1 + random.Next(Accounts - 1)) % Accounts;
            return (Transfer(keys[zone - 1][account], keys[to - 1][other]), to == zone && zone != California);
        });
    }

    /// <summary>Ohio serves the shared key, and needs 11 ms for a round.</summary>
    [Fact]
    public void The_next_transaction_of_a_nearby_client_joins_the_waiting_group()
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Do(Ohio, Write("guard"));

        var times = Run(cluster, clients: 9, TimeSpan.Zero, seconds: 3, static (zone, client) =>
            (new Transact([new Get("guard"), Write($"own/{client}")]), zone == Ohio));

        Assert.InRange(times[times.Count / 2], 11, 1.5 * 11);
    }

    /// <returns>The milliseconds of the measured transactions, in ascending order.</returns>
    private static List<double> Run(
        ThreeRegionCluster cluster, int clients, TimeSpan pause, int seconds,
        Func<int, int, (Transact Command, bool IsMeasured)> next)
    {
        var world = cluster.Simulated.World;
        var end = world.Now + TimeSpan.FromSeconds(seconds);
        var times = new List<double>();
        var sendAt = Enumerable.Repeat<TimeSpan?>(world.Now, clients).ToArray();
        for (; world.Now < end; cluster.Advance(0.0002))
        {
            foreach (var client in Enumerable.Range(0, clients).Where(client => sendAt[client] <= world.Now))
            {
                var (zone, began) = ((client % 3) + 1, world.Now);
                var (command, isMeasured) = next(zone, client);
                sendAt[client] = null;
                cluster.ClientIn(zone).Send(command, reply =>
                {
                    Assert.Equal(Outcome.Done, reply.Outcome);
                    sendAt[client] = world.Now + pause;
                    if (isMeasured)
                    {
                        times.Add((world.Now - began).TotalMilliseconds);
                    }
                });
            }
        }

        return [.. times.Order()];
    }
}
