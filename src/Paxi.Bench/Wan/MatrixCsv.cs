using System.Globalization;
using System.Text.RegularExpressions;
using Paxi.Actors.Configuration;

namespace Paxi.Bench.Wan;

/// <summary>Reads round-trip times from CSV: a header of region names, then a row per region in any order.</summary>
internal static partial class MatrixCsv
{
    /// <param name="name">The file's name, for error messages.</param>
    /// <exception cref="ArgumentException">The text is not such a table. The message is one line.</exception>
    public static (string[] Regions, double[,] Milliseconds) Read(string name, string text)
    {
        var (rows, separator) = Rows(name, text);
        var headings =
            rows.Count > 0 ? rows[0].Fields
                : throw Wrong(name, "the file is empty; its first line must name the regions");
        var body = rows[1..];
        var nameColumn = NameColumn(name, headings, body);

        // A first line without a cell for the corner is one column short.
        var corner = headings.ElementAtOrDefault(nameColumn);
        if (body.Exists(row => row.Name(nameColumn) == corner) && headings.Count(heading => heading == corner) == 1)
        {
            headings = [.. headings[..nameColumn], "", .. headings[nameColumn..]];
        }

        var lines = LinesByColumn(name, headings, body, nameColumn);
        string[] regions = [.. lines.Values.Select(row => row.Name(nameColumn))];
        var matrix = new double[regions.Length, regions.Length];
        for (var from = 0; from < regions.Length; from++)
        {
            var row = lines.Values[from];

            // A line with a number for each region may have empty fields anywhere.
            var cells = row.Filled is [var first, .. var rest] && first == regions[from]
                && rest.Length == regions.Length && rest.All(IsNumber)
                ? rest
                : Cells(name, row, lines.Keys, nameColumn);
            for (var to = 0; to < regions.Length; to++)
            {
                var where = $"{name}: line {row.Line}";
                matrix[from, to] = from == to && cells[to] is "" or "-" ? 0
                    : cells[to] == ""
                        ? throw Wrong(where, $"the round trip from {regions[from]} to {regions[to]} is empty")
                    : Number(where, cells[to], separator);
            }
        }

        return (regions, matrix);
    }

    /// <summary>Finds the column of row names: the one that contains the most names from the header.</summary>
    private static int NameColumn(string name, string[] headings, List<Row> body)
    {
        if (body.Count > RegionMatrix.MaxRegions)
        {
            throw Wrong(name, $"{body.Count} lines follow the first; the limit is {RegionMatrix.MaxRegions} regions");
        }

        var known = headings.Where(static heading => heading != "").ToHashSet(StringComparer.OrdinalIgnoreCase);
        var columns = body.SelectMany(static row => row.Fields.Index()).Where(cell => known.Contains(cell.Item))
            .CountBy(static cell => cell.Index)
                .OrderByDescending(static pair => pair.Value).ThenBy(static pair => pair.Key);
        return columns.Select(static pair => (int?)pair.Key).FirstOrDefault() ?? throw Wrong(name,
            "the first line must name the regions, and each region needs a line with its name; no line matches a "
            + $"name in the first line (it begins with '{Array.Find(headings, static heading => heading != "")}')");
    }

    /// <summary>Maps each region's column to the row with the same name.</summary>
    private static SortedList<int, Row> LinesByColumn(string name, string[] headings, List<Row> body, int nameColumn)
    {
        var unmatched =
            Enumerable.Range(0, headings.Length).Where(at => at != nameColumn && headings[at] != "").ToList();
        var lines = new SortedList<int, Row>();
        foreach (var row in body)
        {
            var region = row.Name(nameColumn);
            var at = unmatched.FindIndex(column => headings[column] == region);
            at = at >= 0 ? at : unmatched.FindIndex(column => AreAlike(headings[column], region));
            if (at < 0)
            {
                throw Wrong(name, lines.Values.Any(earlier => earlier.Name(nameColumn) == region)
                    ? $"line {row.Line} is a second line for '{region}'"
                    : $"line {row.Line} is for '{region}', which the first line does not name"
                        + AccentHint([region, .. headings]));
            }

            lines.Add(unmatched[at], row);
            unmatched.RemoveAt(at);
        }

        return unmatched.FindIndex(column => body.Exists(row => IsNumber(row[column]))) is >= 0 and var lone
            ? throw Wrong(name, $"the column '{headings[unmatched[lone]]}' has numbers, but no line has that name")
            : lines;
    }

    /// <summary>The fields of the regions' columns. Other columns may have remarks, but no numbers.</summary>
    private static string[] Cells(string name, Row row, IList<int> columns, int nameColumn) =>
        row.Fields.Where((field, at) => at != nameColumn && !columns.Contains(at)).FirstOrDefault(IsNumber) is { } stray
            ? throw Wrong(name, $"line {row.Line} has '{stray}' in a column without a region")
            : [.. columns.Select(column => row[column])];

    private static bool AreAlike(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    private static bool IsNumber(string field) =>
        double.TryParse(field.Replace(',', '.'), NumberStyles.Float, CultureInfo.InvariantCulture, out _);

    private static ArgumentException Wrong(string where, string what) =>
        new($"{where}: {what}".ReplaceLineEndings(" "));

    private static string AccentHint(string[] names) =>
        string.Concat(names).Any(IsAccent)
            ? "; one of the names has a combining accent, so names that look equal may differ" : "";

    private static bool IsAccent(char letter) => char.GetUnicodeCategory(letter) == UnicodeCategory.NonSpacingMark;

    private static (List<Row> Rows, char? Separator) Rows(string name, string text)
    {
        var (values, rows, number) = (new SeparatedValues(TextFile.MaxBytes), new List<Row>(), 0);
        try
        {
            foreach (var line in text.AsSpan().EnumerateLines())
            {
                number++;
                if ((values.IsOpen || line.TrimStart() is not ['#', ..]) && values.Add(line, "\n", number) is { } fields)
                {
                    rows.Add(new Row(values.Line, fields));
                }
            }

            values.Finish();
            return (rows, values.Separator);
        }
        catch (TextException fault)
        {
            throw new ArgumentException($"{name}: {fault.Message}", fault);
        }
    }

    /// <summary>Parses a number. Spreadsheets use semicolons as separators where decimals have a comma.</summary>
    private static double Number(string where, string text, char? separator) =>
        Thousands().IsMatch(text) && text.Contains(separator == ';' ? '.' : ',', StringComparison.Ordinal)
            ? throw new ArgumentException($"{where}: '{text}' is ambiguous: it may have a decimal or a thousands "
                + "separator; write it with fewer decimals, or without the separator")
            : RegionMatrix.Number(where, text.Replace(',', '.').ReplaceLineEndings(" "));

    [GeneratedRegex(@"^[1-9][.,]\d{3}$")]
    private static partial Regex Thousands();

    private sealed record Row(int Line, string[] Fields)
    {
        public string[] Filled => Array.FindAll(Fields, static text => text.Length > 0);

        public string this[int column] => column < Fields.Length ? Fields[column] : "";

        public string Name(int column) => this[column] is { Length: > 0 } own ? own : Filled[0];
    }
}
