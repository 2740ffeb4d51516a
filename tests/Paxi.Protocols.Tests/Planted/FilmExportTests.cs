using System.IO.Compression;
using System.Text.Json.Nodes;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Film;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Films of runs. With <c>PAXI_FILMS=DIR</c> those of planted bugs are left there for <c>web/check</c>.</summary>
[Trait("Category", "medium")]
public sealed class FilmExportTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-films").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("nothing is durable", "agreement")]
    [InlineData("leader read without a lease", "linearizability")]
    public void A_run_that_fails_has_its_film(string name, string check)
    {
        var bug = PlantedBugs.Find(name) with { Checks = [check] };
        var report = bug.Run(PlantedSearch.Require(bug).Seed)!;
        var film = FilmPage.OfRun(new PlantedProtocol(bug), report.Options);
        Assert.Equal((check, report.Violation?.ToString()), (report.Violation?.Check, film.Failure));
        Assert.Equal(check == SimulationRun.Linearizable, (int)Read(film.Html)["culprit"]! >= 0);
        Assert.DoesNotContain(1, Read(film.Html)["periodic"]!.AsArray().GetValues<int>());
        if (Environment.GetEnvironmentVariable("PAXI_FILMS") is { } directory)
        {
            File.WriteAllText(Path.Combine(directory, $"{check}.html"), film.Html);
        }
    }

    [Fact]
    public void Of_several_seeds_the_first_that_fails_is_filmed_as_it_was_shortened()
    {
        var bug = PlantedBugs.Find("nothing is durable");
        var seed = PlantedSearch.Require(bug).Seed;
        var file = Path.Combine(_directory, "film.html");
        var options = new SimulateOptions
        {
            Algorithm = "paxos",
            Zones = 1,
            Operations = bug.Options.Operations,
            Clients = bug.Options.Clients,
            Seeds = (seed - 1, seed),
            ShrinkTime = TimeSpan.FromMilliseconds(300),
            FilmFile = file,
        };
        using var output = new StringWriter { NewLine = "\n" };
        Assert.Equal(SimulateCommand.Violation, SimulateCommand.Run(options, _ => new PlantedProtocol(bug), output, output));
        var (lines, film) = (output.ToString().Split('\n'), Read(File.ReadAllText(file)));
        var failed = lines.First(line => line.Contains(" FAILED: ", StringComparison.Ordinal)).Split(" FAILED")[0];
        Assert.Equal($"paxos, {failed}", (string?)film["title"]);
        var shortened = lines.First(line => line.StartsWith("shortened to", StringComparison.Ordinal));
        Assert.EndsWith($"faults: {film["verdict"]}", shortened, StringComparison.Ordinal);
    }

    private static JsonNode Read(string html)
    {
        var packed = Convert.FromBase64String(html.Split("type=\"text/plain\">")[1].Split('<')[0]);
        using var json = new GZipStream(new MemoryStream(packed), CompressionMode.Decompress);
        return JsonNode.Parse(json)!;
    }
}
