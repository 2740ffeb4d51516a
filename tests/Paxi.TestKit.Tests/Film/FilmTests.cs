using System.IO.Compression;
using System.Text.Json.Nodes;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Film;

public sealed class FilmTests
{
    private static readonly RunOptions s_small = new() { Seed = 3, Nodes = 1, Operations = 30, Clients = 3 };

    public static TheoryData<string> Algorithms => [.. ProtocolList.All.Select(protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Algorithms))]
    [Trait("Category", "swarm")]
    public void A_filmed_run_is_the_same_run_and_has_every_message(string algorithm)
    {
        var (protocol, reel) = (ProtocolList.Find(algorithm), new FilmReel());
        var report = SimulationRun.Film(protocol, s_small, reel);
        Assert.Equal(SimulationRun.Run(protocol, s_small).TraceHash, report.TraceHash);
        Assert.Equal(report.Messages, reel.Steps.Count(step => step.Kind == StepKind.Send));
        Assert.Contains(reel.Steps, step => step is { Kind: StepKind.Execute, Subject.Keys.Count: > 0 });
        Assert.Contains(reel.Steps, step => step is { Name: "ClientReplies", Subject.Keys.Count: > 0 });
    }

    [Fact]
    public void The_film_records_faults_and_lost_messages()
    {
        var reel = new FilmReel();
        SimulationRun.Film(ProtocolList.Find("paxos"), s_small with { Operations = 200, Faults = FaultChoice.Parse("crash,partition") }, reel);
        Assert.Contains(reel.Steps, step => step is { Kind: StepKind.Fault, Name: "partition" });
        Assert.Contains(reel.Steps, step => step.Kind == StepKind.Down);
        Assert.Contains(reel.Steps, step => step is { Kind: StepKind.Lose, Text: "the link is cut" });
        Assert.Contains(reel.Steps, step => step is { Kind: StepKind.Lose, Text: "the receiver is down" });
        var cuts = reel.Steps.Where(step => step.Kind == StepKind.Cut).ToList();
        Assert.Contains(" -/-> ", cuts[0].Text, StringComparison.Ordinal);
        Assert.Equal("", cuts[^1].Text);
    }

    [Theory]
    [InlineData(3, 1_000)]
    [InlineData(1_000, 10)]
    public void A_full_reel_keeps_the_end_and_who_is_down(int steps, int characters)
    {
        var reel = new FilmReel(steps, characters);
        reel.Add(new FilmStep(StepKind.Down, 2), 0);
        reel.Add(new FilmStep(StepKind.Send) { Text = "the first" }, 1);
        reel.Add(new FilmStep(StepKind.Send) { Text = "half \ud83d" }, 2);
        reel.Add(new FilmStep(StepKind.Arrive) { Sent = 1 }, 3);
        reel.Add(new FilmStep(StepKind.Lose) { Sent = 2 }, 4);
        var film = Read(reel);
        Assert.Equal([StepKind.Down, StepKind.Send, StepKind.Lose], film["kind"]!.AsArray().Select(kind => (StepKind)(int)kind!));
        Assert.Equal((2, "[0,0,1]"), ((int)film["dropped"]!, film["sent"]!.ToJsonString()));
    }

    [Fact]
    public void A_full_reel_keeps_who_still_leads()
    {
        var reel = new FilmReel(maxSteps: 1);
        for (var lane = 0; lane < 4; lane++)
        {
            reel.Add(new FilmStep(StepKind.Lead, lane) { Log = $"log {lane}", Ballot = "1.1.1" }, 0);
        }

        reel.Add(new FilmStep(StepKind.Promise, 0) { Log = "log 0", Ballot = "2.1.2" }, 1);
        reel.Add(new FilmStep(StepKind.Epoch, 1), 1);
        reel.Add(new FilmStep(StepKind.Down, 2), 1);
        reel.Add(new FilmStep(StepKind.Up, 2), 1);
        reel.Add(new FilmStep(StepKind.Vote, 3) { Log = "log 3", Ballot = "1.1.1" }, 1);
        reel.Add(new FilmStep(StepKind.Send, 0), 2);
        var film = Read(reel);
        Assert.Equal([StepKind.Lead, StepKind.Up, StepKind.Send], film["kind"]!.AsArray().Select(kind => (StepKind)(int)kind!));
        Assert.Equal("[3,2,0]", film["lane"]!.ToJsonString());
    }

    private static JsonNode Read(FilmReel reel)
    {
        var packed = Convert.FromBase64String(reel.Encode(new FilmHeading("", "", "", [])));
        using var json = new GZipStream(new MemoryStream(packed), CompressionMode.Decompress);
        return JsonNode.Parse(json)!;
    }
}
