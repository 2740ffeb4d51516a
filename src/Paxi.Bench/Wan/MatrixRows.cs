using System.Text;
using CsvHelper;

namespace Paxi.Bench.Wan;

/// <summary>
/// The rows of a CSV matrix that a run needs. The others are only counted, so a large table takes little memory.
/// </summary>
internal sealed class MatrixRows
{
    public const int MaxRowBytes = 256 << 10;

    private static readonly CsvReaderOptions Options = new()
    {
        HasHeader = false,
        CommentPrefix = '#',
        TrimWhitespace = true,
        TrackLineNumbers = true,
        MaxRecordSize = MaxRowBytes,
        MalformedData = CsvMalformedDataHandling.Throw,
    };

    /// <summary>The first row that is not empty.</summary>
    public MatrixRow? Header { get; private set; }

    /// <summary>The rows of the selected regions, up to one more than a matrix may have.</summary>
    public List<MatrixRow> Body { get; } = [];

    /// <summary>The names of the first rows after the header, selected or not, for messages.</summary>
    public List<string> FirstNames { get; } = [];

    /// <summary>The number of rows after the header, selected or not.</summary>
    public int Count { get; private set; }

    public char Separator { get; private set; }

    /// <param name="name">The file's name, for error messages.</param>
    /// <exception cref="ArgumentException">A row is malformed or too long. The message is one line.</exception>
    public static MatrixRows Read(string name, string text, Func<string, bool> isSelected)
    {
        // The limit on a record applies only to a stream.
        using var utf8 = new MemoryStream(Encoding.UTF8.GetBytes(text));
        using var csv = CsvReader.Create(utf8, Options, leaveOpen: true);
        var rows = new MatrixRows();
        try
        {
            while (csv.Read())
            {
                rows.Add(csv, isSelected);
            }
        }
        catch (CsvFormatException fault)
        {
            throw new ArgumentException($"{name}: line {fault.LineNumber}: a \" is misplaced or never closed, or the "
                + $"row has more than {MaxRowBytes} bytes; quote the whole field, and write a \" within it as \"\"");
        }

        rows.Separator = csv.Separator;
        return rows;
    }

    private void Add(CsvReader csv, Func<string, bool> isSelected)
    {
        var fields = Enumerable.Range(0, csv.FieldCount).Select(csv.GetString);
        if (fields.FirstOrDefault(static field => field != "") is not { } region)
        {
            return;
        }

        if (Header is null)
        {
            Header = new MatrixRow(csv.LineNumber, [.. fields]);
            return;
        }

        Count++;
        if (FirstNames.Count <= RegionMatrix.MaxRegions)
        {
            FirstNames.Add(region);
        }

        if (Body.Count <= RegionMatrix.MaxRegions && isSelected(region))
        {
            Body.Add(new MatrixRow(csv.LineNumber, [.. fields]));
        }
    }
}

internal sealed record MatrixRow(long Line, string[] Fields)
{
    public IEnumerable<int> FilledColumns => Enumerable.Range(0, Fields.Length).Where(at => Fields[at] != "");

    public string this[int column] => column < Fields.Length ? Fields[column] : "";
}
