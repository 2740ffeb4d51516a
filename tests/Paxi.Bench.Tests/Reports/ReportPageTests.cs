using System.Xml.Linq;
using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;
using Paxi.Bench.Workloads;
using Xunit;

namespace Paxi.Bench.Tests.Reports;

/// <summary>Pages of runs of many kinds: each is well-formed, needs nothing else, and says what happened.</summary>
[Trait("Category", "medium")]
public sealed class ReportPageTests
{
    private static readonly string[] Regions = ["Tokyo", "California", "Ohio", "Virginia", "Ireland"];

    private static RunResult Of(string kind) => kind switch
    {
        "short" => Samples.Run(5.01, 48_000),
        "one-second" => Samples.Run(0.8, 900),
        "hour" => Samples.Run(3_600, 210_000, 4),
        "day" => Samples.Run(40_000, 1_000, 4),
        "regions" => Samples.Run(60, 900, 1.2, Regions).WithOwners(5, 1_000) with { Title = "wpaxos over five regions, locality 70 %" },
        "faults" => Samples.Run(30, 52_000, 1.3, "1", "2", "3").WithFaults(
            new FaultMark(6.2, 9, "SIGKILL 1.1, restarted", 2.4), new FaultMark(8, 10, "slow 1.2 by 20 ms"), new FaultMark(8.4, 8.9, "drop 1.2 to 1.3"),
            new FaultMark(20, null, "partition {1.1} | {1.2, 1.3}")),
        "names" => Samples.Run(12, 30, 140, "us-east-1 (a very long name of a region that nobody would fit)", "東京リージョン", Samples.Hostile) with
        {
            Title = $"A long title {Samples.Hostile} {new string('w', 200)}",
            Invalid = $"replica 1.2 ended by itself, its last lines: {Samples.Hostile}",
            Configuration = Samples.Hostile,
            Arguments = [Samples.Hostile, "--value-size", "16"],
            Host = [new(Samples.Hostile, Samples.Hostile)],
        },
        "nothing" => Samples.Run(3, 0) with { Latencies = Samples.Histogram(), Seconds = [], Invalid = "nothing was done" },
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };

    [Theory]
    [InlineData("short", 4)]
    [InlineData("one-second", 4)]
    [InlineData("hour", 4)]
    [InlineData("day", 4)]
    [InlineData("regions", 6)]
    [InlineData("faults", 6)]
    [InlineData("names", 5)]
    [InlineData("nothing", 0)]
    [Trait("Category", "swarm")]
    public void A_page_with_its_pictures(string kind, int charts)
    {
        using var folder = new PageFolder(kind);
        var path = ReportPage.Write(folder.Path, Of(kind));
        var text = File.ReadAllText(path);
        Assert.Equal(charts, text.Split("<svg ").Length - 1);
        Assert.Equal(charts, Directory.GetFiles(Path.Combine(folder.Path, "charts"), "*.png").Length);
        Assert.Equal(charts, Directory.GetFiles(Path.Combine(folder.Path, "charts"), "*.svg").Length);
        Assert.All(Directory.GetFiles(Path.Combine(folder.Path, "charts")), static file => Assert.True(new FileInfo(file).Length > 2_000));
        Assert.InRange(text.Length, 3_000, 250_000);
        Assert.DoesNotContain("<script", text, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("http://", text, StringComparison.Ordinal);
        Assert.DoesNotContain("https://", text, StringComparison.Ordinal);
        Assert.DoesNotContain("NaN", text, StringComparison.Ordinal);
        AssertNamesAreUnique(text);
    }

    [Fact]
    public void Untrusted_text_is_escaped()
    {
        using var folder = new PageFolder("names");
        var text = File.ReadAllText(ReportPage.Write(folder.Path, Of("names")));
        Assert.Contains("&lt;script&gt;alert(&quot;x&quot;)", text, StringComparison.Ordinal);
        Assert.DoesNotContain('\u0007', text);
        Assert.DoesNotContain('\u202e', text);
        Assert.Contains("<title>INVALID: ", text, StringComparison.Ordinal);
        Assert.Contains("This run is invalid:", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Labels_stay_text_in_an_svg_file()
    {
        const string Markup = "<b>R&D</b>";
        using var folder = new PageFolder("svg");
        ReportPage.Write(folder.Path, Samples.Run(5, 100, 1, Markup, "Ohio") with { Title = Samples.Hostile });

        var drawing = XDocument.Load(Path.Combine(folder.Path, "charts", "zones.svg"));

        var texts = drawing.Descendants().Where(static element => element.Name.LocalName == "text").ToList();
        Assert.Contains(texts, static text => text.Value.Contains(Markup, StringComparison.Ordinal));
        Assert.Contains(texts, static text => text.Value.Contains("<script>", StringComparison.Ordinal));
        Assert.DoesNotContain(drawing.Descendants(), static element => element.Name.LocalName is "b" or "script");
    }

    [Fact]
    public void The_workload_is_listed_and_shared_keys_count_once()
    {
        using var folder = new PageFolder("workload");
        var part = new WorkloadSettings { K = 1000, W = 0.05, ValueBytes = 16, MaxValueBytes = 2048 };
        WorkloadSettings[] parts = [part, part with { Min = 500 }, part with { Min = 5000, K = 1 }];
        var facts = WorkloadFacts.Of(parts, "uniform", "any");
        var run = Of("one-second");

        var path = ReportPage.Write(folder.Path, run with { Report = run.Report with { Workload = facts } });

        Assert.Equal(["5 %", "1,501", "uniform", "16 to 2,048 bytes", "any"], facts.Select(static fact => fact.Value));
        var text = File.ReadAllText(path).Replace("&#160;", " ", StringComparison.Ordinal);
        Assert.All(facts, fact => Assert.Contains($">{fact.Value}<", text, StringComparison.Ordinal));
    }

    [Fact]
    public void Faults_are_numbered_and_told()
    {
        using var folder = new PageFolder("faults");
        var text = File.ReadAllText(ReportPage.Write(folder.Path, Of("faults")));
        Assert.Contains(">1: SIGKILL 1.1, restarted<", text, StringComparison.Ordinal);
        Assert.Contains("recovery time (s)", text, StringComparison.Ordinal);
        Assert.Contains("<td class=\"number\">2.4</td>", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fault_near_the_end_is_told_in_full()
    {
        using var folder = new PageFolder("late-fault");
        var run = Samples.Run(20, 9_000).WithFaults(new FaultMark(3, 5, "kill leader 1.1", 0.6), new FaultMark(19, null, "partition 1.1,1.2 for 2s"));
        var text = File.ReadAllText(ReportPage.Write(folder.Path, run));
        Assert.Contains(">2: partition 1.1,1.2 for 2s<", text, StringComparison.Ordinal);
    }

    /// <summary>A run that is cut short has errors in a last part of a second.</summary>
    [Fact]
    public void Errors_in_the_last_partial_second_are_drawn()
    {
        SecondSample[] seconds = [new(0, 100, 0, 0, 1, 2), new(1, 100, 0, 0, 1, 2), new(2, 40, 7, 14, 1, 2)];
        var stretches = Downsampling.Join(seconds, 2.4);
        Assert.Equal(2, stretches.Count);
        Assert.Equal(5, stretches[^1].Errors, 9);
        Assert.Equal(10, stretches[^1].Unknown, 9);
        Assert.Equal(100, stretches[^1].Rate, 9);
        Assert.Equal(stretches[^1].Lowest, stretches[^1].Highest);
    }

    /// <summary>What is still under way when the window closes is unknown without being in a second of it.</summary>
    [Fact]
    public void A_chart_of_nothing_is_left_out()
    {
        var run = Samples.Run(5, 100);
        using var folder = new PageFolder("after-the-window");
        ReportPage.Write(folder.Path, run with { Report = run.Report with { Unknown = 28 } });
        Assert.False(File.Exists(Path.Combine(folder.Path, "charts", "not-done.png")));
    }

    [Fact]
    public void Links_that_carry_little_are_summed()
    {
        var run = Samples.Run(5, 100);
        LinkUse[] links = [new("1.1", "1.2", 1_000, 90_000), new("1.1", "1.3", 1_000, 90_000), new("1.2", "1.3", 10, 500), new("1.3", "1.2", 10, 400)];
        using var folder = new PageFolder("links");
        var text = File.ReadAllText(ReportPage.Write(folder.Path, run with { Report = run.Report with { Links = links } }));
        Assert.Contains("<td>1.1</td><td>1.3</td>", text, StringComparison.Ordinal);
        Assert.Contains("<td>the others</td><td>2 links</td>", text, StringComparison.Ordinal);
        Assert.DoesNotContain("<td>1.2</td>", text.Replace("<td>1.1</td><td>1.2</td>", "", StringComparison.Ordinal), StringComparison.Ordinal);
    }

    [Fact]
    public void A_contradiction_is_not_overlooked()
    {
        var run = Samples.Run(5, 100);
        using var folder = new PageFolder("contradiction");
        var text = File.ReadAllText(ReportPage.Write(folder.Path, run with { Report = run.Report with { Linearizable = false, Check = "NOT linearizable, key 7" } }));
        Assert.Contains("Not linearizable:", text, StringComparison.Ordinal);
    }

    /// <summary>As XML, which the page's body is written as, so that an element left open is found.</summary>
    private static void AssertNamesAreUnique(string page)
    {
        var start = page.IndexOf("<body>", StringComparison.Ordinal);
        var body = XDocument.Parse(page[start..(page.IndexOf("</body>", StringComparison.Ordinal) + "</body>".Length)]);
        var names = body.Descendants().Attributes("id").Select(static attribute => attribute.Value).ToArray();
        Assert.Equal(names.Length, names.Distinct().Count());
        Assert.All(body.Descendants().Attributes("clip-path"), attribute => Assert.Contains(attribute.Value[5..^1], names));
    }
}
