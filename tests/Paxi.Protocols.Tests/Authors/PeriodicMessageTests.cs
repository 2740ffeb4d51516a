using Paxi.TestKit.Film;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Authors;

public sealed class PeriodicMessageTests
{
    [Theory]
    [InlineData("paxos", "Heartbeat", "Prepare")]
    [InlineData("wpaxos", "PeerHeartbeat", "Prepare")]
    [InlineData("wpaxos", "PartialHeartbeat", "Prepare")]
    public void The_periodic_types_are_those_of_an_idle_cluster(string algorithm, string periodic, string other)
    {
        var (protocol, reel) = (ProtocolList.Find(algorithm), new FilmReel());
        var options = new RunOptions { Nodes = 1, Operations = 5, Clients = 1, Faults = FaultChoice.Parse("none") };

        var types = PeriodicMessages.FindTypes(protocol, SimulationRun.Film(protocol, options, reel));

        Assert.Contains(periodic, types);
        Assert.Contains(reel.Steps, step => step.Name == other);
        Assert.DoesNotContain(other, types);
    }

    [Fact]
    public void A_message_of_a_periodic_type_stays_visible_if_it_does_other_work()
    {
        var reel = new FilmReel();
        var heartbeat = Send("Append", from: 0, ticks: 10);
        Send("Append", from: 0, ticks: 20).Subject!.Carried.Add(new Subject());
        reel.Add(new FilmStep(StepKind.Vote, 1), 30);
        Send("Appended", from: 1, ticks: 30);
        Send("Append", from: 0, ticks: 40);
        reel.Add(new FilmStep(StepKind.Decide, 1), 41);
        Send("RequestVote", from: 1, ticks: 50);

        PeriodicMessages.Mark(reel, new HashSet<string> { "Append", "Appended" });

        Assert.Same(heartbeat, Assert.Single(reel.Steps, static step => step.IsPeriodic));

        FilmStep Send(string type, int from, long ticks)
        {
            var step = new FilmStep(StepKind.Send, from) { Name = type, To = 1 - from, Subject = new Subject() };
            reel.Add(step, ticks);
            reel.Add(new FilmStep(StepKind.Arrive, step.To) { Sent = step.Number }, ticks + 1);
            return step;
        }
    }
}
