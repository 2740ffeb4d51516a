using System.Globalization;
using System.Text.RegularExpressions;

namespace Paxi.Bench.Wan;

/// <summary>
/// Reads round-trip times from CSV. The first row and the first column name the regions, each in any order, and the
/// cell that they share is ignored. So is a column of remarks, which has no numbers and no row with its name.
/// </summary>
internal sealed partial class MatrixCsv
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private readonly string _name;
    private readonly string _text;

    /// <summary>Null for all regions. The rows and columns of other regions are not checked.</summary>
    private readonly IReadOnlyList<string>? _selected;
    private readonly MatrixRows _rows;

    private MatrixCsv(string name, string text, IReadOnlyList<string>? selected)
    {
        (_name, _text, _selected) = (name, text, selected);
        _rows = MatrixRows.Read(name, text, IsSelected);
    }

    /// <param name="name">The file's name, for error messages.</param>
    /// <param name="selected">The regions to read, or null for all.</param>
    /// <exception cref="ArgumentException">The text is not such a table. The message is one line.</exception>
    public static (string[] Regions, double[,] Milliseconds) Read(
        string name, string text, IReadOnlyList<string>? selected) => new MatrixCsv(name, text, selected).Read();

    private bool IsSelected(string region) => _selected?.Contains(region, Names) ?? true;

    private (string[] Regions, double[,] Milliseconds) Read()
    {
        var header = _rows.Header ?? throw WrongLayout("the file is empty; its first line must name the regions");
        var body = _rows.Body;
        if (_rows.Count == 0)
        {
            throw WrongLayout("it has only one line; add a line with the round trips of each region");
        }

        // A spreadsheet saves the empty columns around a table too.
        var columns = body.Prepend(header).SelectMany(static row => row.FilledColumns).Distinct().Order().ToArray();
        var nameColumn = columns[0];
        if (_selected?.Except(body.Select(row => row[nameColumn]), Names).FirstOrDefault() is { } unknown)
        {
            throw WrongLayout($"no line is for the region {unknown}; the lines are for "
                + RegionMatrix.ListOf(_rows.FirstNames));
        }

        // Numbers in a column without a name may have been shifted there from the column of a selected region.
        var regionColumns = columns.Skip(1).Where(column => header[column] == "" || IsSelected(header[column]))
            .Where(column => body.Exists(row => IsNumber(row[column]) || Names.Equals(row[nameColumn], header[column])))
            .ToArray();
        var headings = Array.ConvertAll(regionColumns, column => header[column]);
        if (headings is [] || headings.Contains(""))
        {
            throw WrongLayout($"line {header.Line}: it must name the region of each column after the first, as in "
                + ",A,B; delete any title above it, and write decimals with a point");
        }

        RegionMatrix.RequireCount(_name, Math.Max(headings.Length, _selected is null ? _rows.Count : 0));
        var lines = LinesOf(headings, nameColumn);
        var regions = Array.ConvertAll(headings, heading => lines[heading][nameColumn]);
        var matrix = new double[regions.Length, regions.Length];
        for (var from = 0; from < regions.Length; from++)
        {
            var row = lines[regions[from]];
            var where = $"{_name}: line {row.Line}";
            for (var to = 0; to < regions.Length; to++)
            {
                matrix[from, to] = row[regionColumns[to]] switch
                {
                    "" or "-" when from == to => 0,
                    "" => throw Wrong(where, $"the round trip from {regions[from]} to {regions[to]} is empty"),
                    var cell => Number(where, cell, _rows.Separator),
                };
            }
        }

        return (regions, matrix);
    }

    /// <summary>Maps each region to the one row that has its name.</summary>
    private Dictionary<string, MatrixRow> LinesOf(string[] regions, int nameColumn)
    {
        var lines = new Dictionary<string, MatrixRow>(Names);
        foreach (var row in _rows.Body)
        {
            var region = row[nameColumn];
            if (!regions.Contains(region, Names))
            {
                throw WrongLayout($"line {row.Line} is for '{region}', which the first line does not name; "
                    + $"its regions are {string.Join(", ", regions)}{AccentHint([region, .. regions])}");
            }

            if (!lines.TryAdd(region, row))
            {
                throw Wrong(_name, $"line {row.Line} is a second line for '{region}'");
            }
        }

        return regions.Except(lines.Keys, Names).FirstOrDefault() is { } missing
            ? throw WrongLayout($"no line is for the column '{missing}'; add that line, or delete the column")
            : lines;
    }

    /// <summary>A line of the table may be missing because it begins with <c>#</c>.</summary>
    private ArgumentException WrongLayout(string what)
    {
        var number = 0;
        foreach (var line in _text.AsSpan().EnumerateLines())
        {
            number++;
            if (line.StartsWith('#') && line.Contains(_rows.Separator))
            {
                return Wrong(_name, $"{what}. Line {number} was skipped as a comment; "
                    + "if it belongs to the table, remove its #");
            }
        }

        return Wrong(_name, what);
    }

    private static bool IsNumber(string field) =>
        double.TryParse(field.Replace(',', '.'), NumberStyles.Float, CultureInfo.InvariantCulture, out _);

    private static ArgumentException Wrong(string where, string what) =>
        new($"{where}: {what}".ReplaceLineEndings(" "));

    private static string AccentHint(string[] names) =>
        string.Concat(names).Any(IsAccent)
            ? "; one of the names has a combining accent, so names that look equal may differ" : "";

    private static bool IsAccent(char letter) => char.GetUnicodeCategory(letter) == UnicodeCategory.NonSpacingMark;

    /// <summary>Parses a number. Spreadsheets use semicolons as separators where decimals have a comma.</summary>
    private static double Number(string where, string text, char separator) =>
        Thousands().IsMatch(text) && text.Contains(separator == ';' ? '.' : ',', StringComparison.Ordinal)
            ? throw new ArgumentException($"{where}: '{text}' is ambiguous: it may have a decimal or a thousands "
                + "separator; write it with fewer decimals, or without the separator")
            : RegionMatrix.Number(where, text.Replace(',', '.').ReplaceLineEndings(" "));

    [GeneratedRegex(@"^[1-9][.,]\d{3}$")]
    private static partial Regex Thousands();
}
