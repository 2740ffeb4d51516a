using System.Text.Json.Nodes;
using Paxi.Bench.Papers;
using Xunit;

namespace Paxi.Bench.Tests.Wan;

/// <summary>Which results fail <c>paxi-bench paper</c>, and how they are counted. Nothing is simulated here.</summary>
public class PaperVerdictTests
{
    private const string Reason = "The timeout is longer.";

    [Theory]
    [InlineData(105, PaperVerdict.Agrees)]
    [InlineData(111, PaperVerdict.Unexpected)]
    [InlineData(89, PaperVerdict.Unexpected)]
    [InlineData(double.NaN, PaperVerdict.Unexpected)]
    internal void WithoutARecordOnlyTheToleranceCounts(double measured, PaperVerdict verdict) =>
        Assert.Equal(verdict, Row(measured).Verdict);

    [Theory]
    [InlineData(200)]
    [InlineData(181)]
    [InlineData(219)]
    public void AKnownDifferenceDoesNotFailAndShowsItsReason(double measured)
    {
        var row = Marked(measured, full: 200);
        Assert.False(row.IsWithin);
        Assert.False(PaperSummary.HasFailed([row]));
        Assert.Equal("differs from the paper", PaperSummary.Verdict(row));
        Assert.EndsWith(Reason, Assert.Single(PaperSummary.Notes([row])), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200, 221, "has moved")]
    [InlineData(200, 179, "has moved")]
    [InlineData(200, 100, "has disappeared")]
    [InlineData(112, 109, "has disappeared")]
    [InlineData(200, double.NaN, "no measurement")]
    public void AKnownDifferenceThatChangesFails(double recorded, double measured, string note)
    {
        var row = Marked(measured, full: recorded);
        Assert.True(PaperSummary.HasFailed([Row(100), row]));
        Assert.Equal("CHANGED", PaperSummary.Verdict(row));
        Assert.Contains(note, Assert.Single(PaperSummary.Notes([row])), StringComparison.Ordinal);
    }

    [Fact]
    public void AKnownDifferenceThatChangesItsSignFails() =>
        Assert.Equal(PaperVerdict.Unexpected, (Marked(97, full: 103) with { Tolerance = 1 }).Verdict);

    [Fact]
    public void AnOrderingFailsWhenTheOtherMeasurementIsMissing() =>
        Assert.Equal(PaperVerdict.Unexpected, (Marked(200, full: 200, seed: 2) with { Expected = double.NaN }).Verdict);

    [Theory]
    [InlineData(300.0, 300, PaperVerdict.Differs)]
    [InlineData(300.0, 355, PaperVerdict.Differs)]
    [InlineData(300.0, 200, PaperVerdict.Unexpected)]
    [InlineData(null, 100, PaperVerdict.Agrees)]
    [InlineData(null, 200, PaperVerdict.Unexpected)]
    internal void AQuickRunHasItsOwnRecord(double? quick, double measured, PaperVerdict verdict) =>
        Assert.Equal(verdict, Marked(measured, full: 200, quick, isQuick: true).Verdict);

    [Theory]
    [InlineData(300, PaperVerdict.Differs)]
    [InlineData(100, PaperVerdict.Agrees)]
    [InlineData(double.NaN, PaperVerdict.Unexpected)]
    internal void AnotherSeedIsNotComparedWithTheRecordedValue(double measured, PaperVerdict verdict) =>
        Assert.Equal(verdict, Marked(measured, full: 200, seed: 2).Verdict);

    [Fact]
    public void ARecordExcusesOnlyItsOwnRow() =>
        Assert.Equal(PaperVerdict.Unexpected, Marked(200, full: 200, what: "another row").Verdict);

    [Fact]
    public void OurOwnFormulaIsNotCalledAPaper() => Assert.Equal(
        "differs from our model", PaperSummary.Verdict(Marked(200, full: 200) with { Source = PaperSources.Own }));

    [Fact]
    public void EachKindIsCountedSeparately()
    {
        PaperRow[] rows =
        [
            Marked(200, full: 200) with { Kind = PaperKind.Published }, Row(100) with { Kind = PaperKind.Published },
            Row(100), Row(100), Row(300) with { Kind = PaperKind.Ordering },
        ];
        Assert.Equal(
        [
            "published: 1 of 2 within tolerance, 1 known to differ, 0 unexpected",
            "model: 2 of 2 within tolerance, 0 known to differ, 0 unexpected",
            "ordering: 0 of 1 within tolerance, 0 known to differ, 1 unexpected",
        ], PaperSummary.Counts(rows));

        var json = PaperSummary.Json(rows);
        json.Remove("rows");
        AssertJson("""
            {
              "figures": 5, "outside": 2, "differs": 1, "unexpected": 1,
              "kinds": {
                "published": { "figures": 2, "agrees": 1, "differs": 1, "unexpected": 0 },
                "model": { "figures": 2, "agrees": 2, "differs": 0, "unexpected": 0 },
                "ordering": { "figures": 1, "agrees": 0, "differs": 0, "unexpected": 1 }
              }
            }
            """, json);
    }

    [Fact]
    public void AJsonRowKeepsTheReleasedFieldsBesideTheVerdict() => AssertJson("""
        {
          "source": "a paper", "what": "fail-over", "unit": "ms", "expected": 100, "measured": 205, "tolerance": 10,
          "relation": "Equal", "within": false,
          "kind": "model", "verdict": "differs", "reason": "The timeout is longer.", "recorded": 200
        }
        """, PaperSummary.Json([Marked(205, full: 200)])["rows"]![0]!);

    [Fact]
    public void EveryRecordNamesASectionAndHasAMeasurement()
    {
        Assert.Distinct(KnownDifferences.All.Select(static entry => (entry.Section, entry.What)));
        Assert.All(KnownDifferences.All, static entry =>
        {
            Assert.Contains(PaperSections.All, section => section.Name == entry.Section);
            Assert.NotNull(entry.Quick ?? entry.Full);
        });
    }

    private static void AssertJson(string expected, JsonNode actual) =>
        Assert.Equal(JsonNode.Parse(expected)!.ToJsonString(), actual.ToJsonString());

    private static PaperRow Row(double measured) => new("a paper", "fail-over", "ms", 100, measured, 10);

    private static PaperRow Marked(
        double measured, double full, double? quick = null, bool isQuick = false, ulong seed = 1,
        string what = "fail-over")
    {
        KnownDifference[] known = [new("part", what, quick, full, Reason)];
        return KnownDifferences.Mark(new PaperFindings([Row(measured)]), known, new PaperScale(isQuick, seed)).Rows[0];
    }
}
