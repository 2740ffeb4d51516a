using System.Text.Json.Nodes;

namespace Paxi.Bench.Papers;

/// <summary>The verdicts of rows in words and as JSON, counted separately for each kind.</summary>
internal static class PaperSummary
{
    private static readonly PaperKind[] s_kinds = [PaperKind.Published, PaperKind.Model, PaperKind.Ordering];

    /// <summary>A known difference does not fail a run.</summary>
    public static bool HasFailed(IReadOnlyList<PaperRow> rows) => Count(rows, PaperVerdict.Unexpected) > 0;

    public static string Name(PaperKind kind) => kind switch
    {
        PaperKind.Published => "published",
        PaperKind.Ordering => "ordering",
        _ => "model",
    };

    public static string Name(PaperVerdict verdict) => verdict switch
    {
        PaperVerdict.Agrees => "agrees",
        PaperVerdict.Differs => "differs",
        _ => "unexpected",
    };

    /// <summary>The last column of a table.</summary>
    public static string Verdict(PaperRow row) => row.Verdict switch
    {
        PaperVerdict.Agrees => "within",
        PaperVerdict.Differs when row.Source == PaperSources.Own => "differs from our model",
        PaperVerdict.Differs => "differs from the paper",
        _ => row.KnownDifference is null ? "OUTSIDE" : "CHANGED",
    };

    /// <summary>Counts the verdicts, in one line for each kind of row.</summary>
    public static IEnumerable<string> Counts(IReadOnlyList<PaperRow> rows) => ByKind(rows).Select(static kind =>
        $"{kind.Name}: {Count(kind.Rows, PaperVerdict.Agrees)} of {kind.Rows.Length} within tolerance, "
        + $"{Count(kind.Rows, PaperVerdict.Differs)} known to differ, "
        + $"{Count(kind.Rows, PaperVerdict.Unexpected)} unexpected");

    /// <summary>Each reason once, with the rows that it explains; then each unexpected row.</summary>
    public static IEnumerable<string> Notes(IReadOnlyList<PaperRow> rows) =>
    [
        .. rows.Where(static row => row.Verdict == PaperVerdict.Differs)
            .GroupBy(static row => row.KnownDifference!.Reason, static row => $"\"{row.What}\"")
            .Select(static reason => $"Known difference in {string.Join(", ", reason)}: {reason.Key}"),
        .. rows.Where(static row => row.Verdict == PaperVerdict.Unexpected).Select(Unexpected),
    ];

    public static JsonObject Json(IReadOnlyList<PaperRow> rows) => new()
    {
        ["figures"] = rows.Count,
        ["outside"] = rows.Count(static row => !row.IsWithin),
        ["differs"] = Count(rows, PaperVerdict.Differs),
        ["unexpected"] = Count(rows, PaperVerdict.Unexpected),
        ["kinds"] = new JsonObject(
            ByKind(rows).Select(static kind => KeyValuePair.Create<string, JsonNode?>(kind.Name, Of(kind.Rows)))),
        ["rows"] = new JsonArray([.. rows.Select(Of)]),
    };

    private static JsonObject Of(PaperRow[] rows) => new()
    {
        ["figures"] = rows.Length,
        ["agrees"] = Count(rows, PaperVerdict.Agrees),
        ["differs"] = Count(rows, PaperVerdict.Differs),
        ["unexpected"] = Count(rows, PaperVerdict.Unexpected),
    };

    private static JsonObject Of(PaperRow row) => new()
    {
        ["source"] = row.Source,
        ["what"] = row.What,
        ["unit"] = row.Unit,
        ["expected"] = Finite(row.Expected),
        ["measured"] = Finite(row.Measured),
        ["tolerance"] = Finite(row.Tolerance),
        ["relation"] = row.Relation.ToString(),
        ["within"] = row.IsWithin,
        ["kind"] = Name(row.Kind),
        ["verdict"] = Name(row.Verdict),
        ["reason"] = row.KnownDifference?.Reason,
        ["recorded"] = row.KnownDifference?.Recorded,
    };

    private static double? Finite(double value) => double.IsFinite(value) ? value : null;

    private static string Unexpected(PaperRow row)
    {
        var measured = $"{PaperPage.Number(row.Measured)} {row.Unit}".TrimEnd();
        var problem = row switch
        {
            _ when !double.IsFinite(row.Difference) => "the experiment produced no measurement",
            { KnownDifference.Recorded: { } recorded } => $"the known difference has "
                + $"{(row.IsWithin ? "disappeared" : "moved")}: {PaperPage.Number(recorded)} is on record, "
                + $"and {measured} was measured",
            _ => $"{measured} is outside the tolerance",
        };
        return $"Unexpected result in \"{row.What}\": {problem}. "
            + "Find the cause; if the change is intended, update KnownDifferences.cs and docs/protocols/papers.md.";
    }

    private static IEnumerable<(string Name, PaperRow[] Rows)> ByKind(IReadOnlyList<PaperRow> rows) =>
        s_kinds.Select(kind => (Name(kind), rows.Where(row => row.Kind == kind).ToArray()));

    private static int Count(IReadOnlyList<PaperRow> rows, PaperVerdict verdict) =>
        rows.Count(row => row.Verdict == verdict);
}
