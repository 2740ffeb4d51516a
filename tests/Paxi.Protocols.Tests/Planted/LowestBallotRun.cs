using System.Text.Json.Nodes;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// A directed run of <c>paxos</c>, in which the third leader finds two different votes for one slot. The earlier one
/// is that of the first leader alone. The second leader has decided the later one, and has told nobody.
/// </summary>
/// <param name="Steps">The text of a file of <c>paxi simulate --steps</c>.</param>
/// <param name="Batches">What each of the three leaders has proposed for that slot.</param>
internal sealed record LowestBallotRun(string Steps, string[] Batches)
{
    public static LowestBallotRun Of(PlantedBug bug, ulong seed)
    {
        using var text = new StringWriter { NewLine = "\n" };
        var steps = new StepWriter(text);
        using (var cluster = new SimulatedCluster(
            new PlantedProtocol(bug), new ClusterOptions { Seed = seed, MoreChecks = () => [steps] }))
        {
            cluster.Tolerates = Tolerated.Everything;
            var workload =
                Workload.Sample(new SeededRandom(seed), operations: 2, clients: 2, cluster.Protocol.Promises);
            steps.Describe(cluster, new RunOptions { Seed = seed }, workload with { Transactions = 0 });
            Run(cluster);
        }

        var votes = text.ToString().TrimEnd().Split('\n').Select(static line => JsonNode.Parse(line)!)
            .Where(static line => (string?)line["step"] == "vote")
            .Select(static line => (Slot: (long)line["slot"]!, Ballot: $"{line["ballot"]}", Batch: $"{line["batch"]}"))
            .Distinct().ToList();
        var slot = votes.FindLast(vote => vote.Ballot == votes[0].Ballot).Slot;
        return new(text.ToString(), [.. votes.Where(vote => vote.Slot == slot).Select(static vote => vote.Batch)]);
    }

    private static void Run(SimulatedCluster cluster)
    {
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        var first = cluster.Leader!.Value;

        cluster.Network.CutOneWay([$"{first}"], [.. cluster.Replicas.Remove(first).Select(static id => $"{id}")]);
        Write(first, "earlier");
        Await(Moment.Vote, first);
        cluster.Node(first).Crash();

        Until(() => cluster.Leader != first, "second leader");
        var second = cluster.Leader!.Value;
        var follower = cluster.Replicas.Single(id => id != first && id != second);
        Write(second, "later");
        Await(Moment.Vote, follower);
        cluster.Network.CutOneWay([$"{second}"], [$"{follower}"]);
        Await(Moment.Decide, second);
        cluster.Node(second).Crash();

        cluster.Network.Heal();
        cluster.Node(first).Start();
        cluster.World.Advance(TimeSpan.FromSeconds(5));

        void Write(ReplicaId at, string value) => cluster.AddClient([at]).Send(new Set("k", value), static _ => { });

        void Await(Moment moment, ReplicaId replica)
        {
            var hasHappened = false;
            cluster.Stepped += (step, at) => hasHappened |= (step, at) == (moment, replica);
            Until(() => hasHappened, $"{moment} at {replica}");
        }

        void Until(Func<bool> condition, string what)
        {
            cluster.World.Run(condition, TimeSpan.FromSeconds(10));
            Assert.True(condition(), $"there was no {what}");
        }
    }
}
