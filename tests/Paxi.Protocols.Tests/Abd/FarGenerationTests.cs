using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.Abd;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Abd;

/// <summary>A replica that has just got its vote does not know how far the others are, after a day of deletions as an example. What they have stored has not failed.</summary>
[Trait("Category", "medium")]
public sealed class FarGenerationTests
{
    [Fact]
    public void A_write_at_a_new_voter_does_not_fail()
    {
        using var cluster = new SimulatedCluster(new AbdProtocol(), new ClusterOptions { SpareZones = 1, Settings = "protocol.abd.forget-interval = 10ms" });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        var client = cluster.AddClient();
        for (var round = 0; Generation() <= 1_030 && round < 20_000; round++)
        {
            client.Execute(new Delete($"d{round % 7}"));
            cluster.World.Advance(TimeSpan.FromMilliseconds(20));
        }

        Assert.True(Generation() > 1_030);
        cluster.StartSpares();
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        var failed = new List<string>();
        var done = 0;
        var isOver = false;
        for (var number = 0; number < 40; number++)
        {
            Go(cluster.AddClient([cluster.Spares[0]]), number, 0);
        }

        var answers = cluster.ChangeMembers(new ReplicaId(1, 1), [cluster.Spares[0]], []);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        isOver = true;
        cluster.World.Advance(TimeSpan.FromSeconds(12));
        Assert.Null(Assert.Single(answers).Error);
        Assert.True(done > 0);
        Assert.Empty(failed);

        void Go(SimulatedClient writer, int number, int count)
        {
            var key = $"k{number}-{count}";
            writer.Send(new Set(key, "v"u8.ToArray()), reply =>
            {
                if (reply.Outcome == Outcome.Failed)
                {
                    failed.Add($"{key}: {reply.Error}");
                }

                done += reply.Outcome == Outcome.Done ? 1 : 0;
                if (!isOver)
                {
                    cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(1), () => Go(writer, number, count + 1));
                }
            });
        }

        long Generation() => long.Parse(cluster.StatusOf(new ReplicaId(1, 1))!.Find("registers", "generation")!, System.Globalization.CultureInfo.InvariantCulture);
    }
}
