using System.Globalization;
using System.Text.RegularExpressions;
using Paxi.Actors.Configuration;

namespace Paxi.Bench.Wan;

/// <summary>A matrix of round trips as a spreadsheet saves it: a row with the regions' names, then one for each region, in any order.</summary>
internal static partial class MatrixCsv
{
    /// <param name="name">Of the file, for messages.</param>
    /// <param name="text">What is in it.</param>
    /// <exception cref="ArgumentException">It is no such table; one line.</exception>
    public static (string[] Regions, double[,] Milliseconds) Read(string name, string text)
    {
        var (rows, separator) = Rows(name, text);
        var regions = rows.Count > 0 ? rows[0].Fields : throw new ArgumentException($"{name}: it has no lines; the first names the regions");
        if (rows.Count > 1 && regions.Length == rows.Count && rows[1].Fields.Length == regions.Length && !rows[0].BeginsEmpty)
        {
            // The corner has a label.
            regions = regions[1..];
        }

        if (rows.Count != regions.Length + 1 || regions.Length > RegionMatrix.MaxRegions)
        {
            throw new ArgumentException($"{name}: {regions.Length} regions in the first line and {rows.Count - 1} lines after it; the first "
                + $"names the regions, at most {RegionMatrix.MaxRegions}, and each has a line (it begins with '{regions[0].ReplaceLineEndings(" ")}')");
        }

        var matrix = new double[regions.Length, regions.Length];
        var open = new List<string?>(regions);
        foreach (var (line, fields, _) in rows.Skip(1))
        {
            var from = open.IndexOf(fields[0]);
            if (from < 0 || fields.Length != regions.Length + 1)
            {
                var hint = from < 0 && string.Concat(fields[0], string.Concat(regions)).Any(IsAccent) ? "; an accent is a letter of its own in one of them" : "";
                throw new ArgumentException(
                    $"{name}: line {line} must be {(from < 0 ? string.Join(" or ", open.OfType<string>()) : fields[0])} and {regions.Length} round trips in ms{hint}"
                        .ReplaceLineEndings(" "));
            }

            open[from] = null;
            for (var to = 0; to < regions.Length; to++)
            {
                matrix[from, to] = Number($"{name}: line {line}", fields[to + 1], separator);
            }
        }

        return (regions, matrix);
    }

    private static bool IsAccent(char letter) => char.GetUnicodeCategory(letter) == UnicodeCategory.NonSpacingMark;

    /// <summary>Without their empty fields.</summary>
    private static (List<(int Line, string[] Fields, bool BeginsEmpty)> Rows, char? Separator) Rows(string name, string text)
    {
        var (values, rows, number) = (new SeparatedValues(TextFile.MaxBytes), new List<(int, string[], bool)>(), 0);
        try
        {
            foreach (var line in text.AsSpan().EnumerateLines())
            {
                number++;
                if ((values.IsOpen || line.TrimStart() is not ['#', ..]) && values.Add(line, "\n", number) is { } fields)
                {
                    rows.Add((values.Line, Array.FindAll(fields, static field => field.Length > 0), fields[0].Length == 0));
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

    /// <summary>Semicolons are what a spreadsheet writes where the comma is the decimal mark.</summary>
    private static double Number(string where, string text, char? separator) =>
        Thousands().IsMatch(text) && text.Contains(separator == ';' ? '.' : ',', StringComparison.Ordinal)
            ? throw new ArgumentException($"{where}: '{text}' may have a decimal mark or one of thousands; write it with fewer decimals, or without the mark")
            : RegionMatrix.Number(where, text.Replace(',', '.').ReplaceLineEndings(" "));

    [GeneratedRegex(@"^[1-9][.,]\d{3}$")]
    private static partial Regex Thousands();
}
