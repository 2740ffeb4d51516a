using System.Globalization;
using System.Text;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;

namespace Paxi.Bench.Papers;

/// <summary>A section that was run.</summary>
/// <param name="Seconds">Wall time.</param>
internal sealed record PaperResult(PaperSection Section, PaperFindings Findings, double Seconds)
{
    public IReadOnlyList<PaperRow> Rows => Findings.Rows;
}

/// <summary>Writes the report of measured and expected values, with charts and a table for each section.</summary>
internal static class PaperPage
{
    /// <summary>Writes the page and the images in <c>charts/</c>.</summary>
    /// <param name="arguments">The command line.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public static void Write(string folder, IReadOnlyList<PaperResult> results, PaperScale scale, IReadOnlyList<string> arguments)
    {
        var title = $"Comparison with papers and models{(scale.IsQuick ? ", at reduced length" : "")}, seed {scale.Seed}";
        var page = new Page(folder, title);
        page.Element("h1", title);
        var all = results.SelectMany(static result => result.Rows).ToArray();
        foreach (var line in PaperSummary.Counts(all))
        {
            page.Element("p", line, "lead");
        }

        foreach (var result in results)
        {
            page.Element("h2", result.Section.Title);
            foreach (var chart in PaperCharts.Of(result.Section.Name, result.Findings))
            {
                page.Add(chart, "h3");
            }

            page.Table(
                [
                    "kind", "source", "what", Cell.Number("expected"), Cell.Number("measured"),
                    Cell.Number("difference"), Cell.Number("tolerance"), "verdict",
                ],
                result.Rows.Select(static row => (IReadOnlyList<Cell>)
                [
                    PaperSummary.Name(row.Kind), row.Source, row.What,
                    Cell.Number($"{Sign(row.Relation)}{Number(row.Expected)} {row.Unit}"),
                    Cell.Number(Number(row.Measured)),
                    Cell.Number(Difference(row)), Cell.Number(Number(row.Tolerance)), PaperSummary.Verdict(row),
                ]),
                row => result.Rows[row].Verdict == PaperVerdict.Unexpected);
            foreach (var note in PaperSummary.Notes(result.Rows))
            {
                page.Element("p", note);
            }
        }

        ReportPage.Host(page, HostInfo.Gather(), arguments);
        page.Write(ReportPage.FileName);
    }

    /// <summary>Formats one CSV row for each measurement.</summary>
    public static string Csv(IReadOnlyList<PaperResult> results)
    {
        var text = new StringBuilder(
            "section,source,what,unit,relation,expected,measured,difference,tolerance,within,kind,verdict,reason\n");
        foreach (var result in results)
        {
            foreach (var row in result.Rows)
            {
                text.AppendJoin(',', result.Section.Name, CsvText.Cell(row.Source), CsvText.Cell(row.What));
                text.Append(CultureInfo.InvariantCulture, $",{row.Unit},{row.Relation},");
                text.Append(CultureInfo.InvariantCulture, $"{row.Expected:0.####},{row.Measured:0.####},");
                text.Append(CultureInfo.InvariantCulture, $"{row.Difference:0.####},{row.Tolerance:0.####},");
                text.Append(row.IsWithin ? "true," : "false,");
                text.AppendJoin(',', PaperSummary.Name(row.Kind), PaperSummary.Name(row.Verdict));
                text.Append(',').Append(row.KnownDifference is { } known ? CsvText.Cell(known.Reason) : "");
                text.Append('\n');
            }
        }

        return text.ToString();
    }

    /// <summary>Formats one CSV row for each point of the curves. Non-finite values are left empty.</summary>
    public static string CurvesCsv(IReadOnlyList<PaperResult> results)
    {
        var text = new StringBuilder("section,chart,series,expected,x,y\n");
        foreach (var result in results)
        {
            foreach (var curve in result.Findings.Curves)
            {
                foreach (var (x, y) in curve.Points)
                {
                    text.AppendJoin(
                        ',', result.Section.Name, CsvText.Cell(curve.Chart.Title), CsvText.Cell(curve.Series));
                    text.Append(CultureInfo.InvariantCulture, $",{(curve.IsExpected ? "true" : "false")},{x:0.####},");
                    text.Append(CultureInfo.InvariantCulture, $"{(double.IsFinite(y) ? y.ToString("0.####", CultureInfo.InvariantCulture) : "")}\n");
                }
            }
        }

        return text.ToString();
    }

    public static string Sign(PaperRelation relation) => relation switch
    {
        PaperRelation.AtMost => "<= ",
        PaperRelation.AtLeast => ">= ",
        _ => "",
    };

    /// <summary>Formats the difference with its sign, unless it rounds to 0.</summary>
    public static string Difference(PaperRow row)
    {
        var digits = Format(row.Difference);
        return row.Difference.ToString($"+{digits};-{digits};{digits}", CultureInfo.InvariantCulture);
    }

    public static string Number(double value) => value.ToString(Format(value), CultureInfo.InvariantCulture);

    private static string Format(double value) => Math.Abs(value) >= 1000 ? "#,0" : Math.Abs(value) >= 100 ? "0.0" : "0.00";
}
