using System.Globalization;
using System.Text.RegularExpressions;
using CsvHelper;

namespace Paxi.Bench.Wan;

/// <summary>
/// Reads round-trip times from CSV. The first row and the first column name the regions, each in any order, and the
/// cell that they share is ignored. So is a column of remarks, which has no numbers and no row with its name.
/// </summary>
internal static partial class MatrixCsv
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private static readonly CsvReaderOptions Options = new()
    {
        HasHeader = false,
        CommentPrefix = '#',
        TrimWhitespace = true,
        TrackLineNumbers = true,
        MalformedData = CsvMalformedDataHandling.Throw,
    };

    /// <param name="name">The file's name, for error messages.</param>
    /// <exception cref="ArgumentException">The text is not such a table. The message is one line.</exception>
    public static (string[] Regions, double[,] Milliseconds) Read(string name, string text)
    {
        var (rows, separator) = Rows(name, text);
        if (rows is not [var header, .. var body])
        {
            throw Wrong(name, "the file is empty; its first line must name the regions");
        }

        // A spreadsheet saves the empty columns around a table too.
        var columns = rows.SelectMany(static row => row.FilledColumns).Distinct().Order().ToArray();
        var nameColumn = columns[0];
        var regionColumns = Array.FindAll(columns[1..], column =>
            body.Exists(row => IsNumber(row[column]) || Names.Equals(row[nameColumn], header[column])));
        if (regionColumns.Length > RegionMatrix.MaxRegions)
        {
            throw Wrong(name, $"it has {regionColumns.Length} regions; the limit is {RegionMatrix.MaxRegions}");
        }

        if (body is [])
        {
            throw Wrong(name, "it has only one line; add a line with the round trips of each region");
        }

        var headings = Array.ConvertAll(regionColumns, column => header[column]);
        if (headings is [] || headings.Contains(""))
        {
            throw Wrong($"{name}: line {header.Line}", "it must name the region of each column after the first, as "
                + "in ,A,B; delete any title above it, and write decimals with a point");
        }

        var lines = LinesOf(name, headings, body, nameColumn);
        var regions = Array.ConvertAll(headings, heading => lines[heading][nameColumn]);
        var matrix = new double[regions.Length, regions.Length];
        for (var from = 0; from < regions.Length; from++)
        {
            var row = lines[regions[from]];
            var where = $"{name}: line {row.Line}";
            for (var to = 0; to < regions.Length; to++)
            {
                matrix[from, to] = row[regionColumns[to]] switch
                {
                    "" or "-" when from == to => 0,
                    "" => throw Wrong(where, $"the round trip from {regions[from]} to {regions[to]} is empty"),
                    var cell => Number(where, cell, separator),
                };
            }
        }

        return (regions, matrix);
    }

    /// <summary>Maps each region to the one row that has its name.</summary>
    private static Dictionary<string, Row> LinesOf(string name, string[] regions, List<Row> body, int nameColumn)
    {
        var lines = new Dictionary<string, Row>(Names);
        foreach (var row in body)
        {
            var region = row[nameColumn];
            if (!regions.Contains(region, Names))
            {
                throw Wrong(name, $"line {row.Line} is for '{region}', which the first line does not name; "
                    + $"its regions are {string.Join(", ", regions)}{AccentHint([region, .. regions])}");
            }

            if (!lines.TryAdd(region, row))
            {
                throw Wrong(name, $"line {row.Line} is a second line for '{region}'");
            }
        }

        return regions.Except(lines.Keys, Names).FirstOrDefault() is { } missing
            ? throw Wrong(name, $"no line is for the column '{missing}'; add that line, or delete the column")
            : lines;
    }

    private static bool IsNumber(string field) =>
        double.TryParse(field.Replace(',', '.'), NumberStyles.Float, CultureInfo.InvariantCulture, out _);

    private static ArgumentException Wrong(string where, string what) =>
        new($"{where}: {what}".ReplaceLineEndings(" "));

    private static string AccentHint(string[] names) =>
        string.Concat(names).Any(IsAccent)
            ? "; one of the names has a combining accent, so names that look equal may differ" : "";

    private static bool IsAccent(char letter) => char.GetUnicodeCategory(letter) == UnicodeCategory.NonSpacingMark;

    /// <returns>The rows that are not empty, and the separator that CsvHelper has detected.</returns>
    private static (List<Row> Rows, char Separator) Rows(string name, string text)
    {
        using var csv = CsvReader.FromText(text, Options);
        var rows = new List<Row>();
        try
        {
            while (csv.Read())
            {
                rows.Add(new Row(csv.LineNumber, [.. Enumerable.Range(0, csv.FieldCount).Select(csv.GetString)]));
            }
        }
        catch (CsvFormatException fault)
        {
            throw Wrong($"{name}: line {fault.LineNumber}",
                "a \" is misplaced or never closed; quote the whole field, and write a \" within it as \"\"");
        }

        return (rows.FindAll(static row => row.FilledColumns.Any()), csv.Separator);
    }

    /// <summary>Parses a number. Spreadsheets use semicolons as separators where decimals have a comma.</summary>
    private static double Number(string where, string text, char separator) =>
        Thousands().IsMatch(text) && text.Contains(separator == ';' ? '.' : ',', StringComparison.Ordinal)
            ? throw new ArgumentException($"{where}: '{text}' is ambiguous: it may have a decimal or a thousands "
                + "separator; write it with fewer decimals, or without the separator")
            : RegionMatrix.Number(where, text.Replace(',', '.').ReplaceLineEndings(" "));

    [GeneratedRegex(@"^[1-9][.,]\d{3}$")]
    private static partial Regex Thousands();

    private sealed record Row(long Line, string[] Fields)
    {
        public IEnumerable<int> FilledColumns => Enumerable.Range(0, Fields.Length).Where(at => Fields[at] != "");

        public string this[int column] => column < Fields.Length ? Fields[column] : "";
    }
}
