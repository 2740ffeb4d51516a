using System.Globalization;
using System.Text.RegularExpressions;
using CsvHelper;
using Paxi.Actors.Configuration;
using Paxi.TestKit.Histories;

namespace Paxi.Node.Cli;

/// <summary>
/// Reads the history format of the Go framework Paxi. A line with an input is a set, and any other is a get. An empty
/// field, <c>null</c> and <c>&lt;nil&gt;</c> mean no value, and the largest time means that the operation never ended.
/// That framework reads <c>key,input,output,start,end</c> in nanoseconds. Its benchmark writes
/// <c>input,output,start,end</c> in seconds, with lines <c>PerSecond …</c> in between.
/// </summary>
internal sealed partial class HistoryCsv
{
    /// <summary>The key given to all operations of a file without a key column.</summary>
    public const string NoKey = "*";

    /// <summary>The parser needs many bytes for each field, and a record may consist of separators alone.</summary>
    public const int LongestRecord = 4 << 20;

    /// <summary>A spreadsheet has no more columns.</summary>
    public const int MaxFields = 1 << 14;

    private const string Form = "key,input,output,start,end";
    private const string KeylessForm = "input,output,start,end";

    /// <summary>The value that Paxi's benchmark records for a read of an absent key.</summary>
    private const string Zero = "0";

    private static readonly string[] Names = Form.Split(',');

    /// <summary>The column index of each of <see cref="Names"/>.</summary>
    private int[] _columns = [0, 1, 2, 3, 4];
    private int _width = Names.Length;
    private bool _isFirst = true;

    /// <summary>Ends an error about the current row, if a wrongly detected separator may be its cause.</summary>
    private string _separatorHint = "";

    private bool HasKeys => _columns[0] >= 0;

    /// <returns>The history, and false if the file has no key column.</returns>
    public static (History History, bool HasKeys) Read(Stream utf8)
    {
        try
        {
            return ReadRows(utf8);
        }
        catch (CsvFormatException fault)
        {
            // The reader's options leave the size of a record as the only cause.
            throw HistoryFile.TooLong((int)fault.LineNumber, LongestRecord);
        }
    }

    private static (History History, bool HasKeys) ReadRows(Stream utf8)
    {
        // Comments may have any quotes, so the reader only reports wrong ones, and does not throw.
        var malformedLine = long.MaxValue;
        var options = new CsvReaderOptions
        {
            HasHeader = false,
            TrimWhitespace = true,
            TrackLineNumbers = true,
            MaxRecordSize = LongestRecord,
            OnMalformedRecord = record => malformedLine = record.LineNumber,
        };
        using var rows = CsvReader.Create(utf8, options, leaveOpen: true);
        var csv = new HistoryCsv();
        var operations = new List<Operation>();
        while (rows.Read())
        {
            var number = (int)rows.LineNumber;
            TextFile.RequireUtf8(rows.RawRecord, number);
            if (csv.IsComment(rows.RawRecord) && !csv.HasTimes(rows))
            {
                continue;
            }

            if (number == malformedLine)
            {
                throw new HistoryException(
                    number, "a \" is misplaced or never closed; quote the whole field, and write a \" in it as \"\"");
            }

            if (rows.FieldCount > MaxFields)
            {
                throw new HistoryException(number, $"{rows.FieldCount} fields; expected {Form}");
            }

            string[] fields = [.. Enumerable.Range(0, rows.FieldCount).Select(rows.GetString)];

            // Concatenated files have a byte-order mark at the start of each part.
            fields[0] = fields[0].TrimStart('\uFEFF');
            if (csv.ReadRow(fields, rows.Separator, number) is { } operation)
            {
                operations.Add(operation);
            }
        }

        return (History.FromValidated(csv.Finish(operations), checkClients: false), csv.HasKeys);
    }

    private bool IsComment(ReadOnlySpan<byte> row)
    {
        // An open quote has joined several lines, which must not be dropped silently.
        if (row.ContainsAny("\r\n"u8))
        {
            return false;
        }

        // Before the first row, the comments of a JSON history are allowed too. A key may start like a comment.
        var start = _isFirst ? row.TrimStart(" \t"u8) : row;
        return start.StartsWith("#"u8) || (_isFirst && start.StartsWith("//"u8))
            ? !HistoryFile.EndsLikeCsvRow(row)
            : !HasKeys && row.StartsWith("PerSecond "u8);
    }

    /// <summary>Recognizes a row that begins like a comment, if a header has put its times in other columns.</summary>
    private bool HasTimes(CsvReader row) => row.FieldCount >= _width && _columns[3..].All(
        column => long.TryParse(row.GetString(column), NumberStyles.Integer, CultureInfo.InvariantCulture, out _));

    /// <summary>The operation of a row, without its client; null for an empty row or a header.</summary>
    private Operation? ReadRow(string[] fields, char separator, int number)
    {
        if (fields.All(static field => field.Length == 0))
        {
            return null;
        }

        var mayHaveOther = separator != ',' || fields.Any(static field => field.ContainsAny(';', '\t', '|'));
        _separatorHint = mayHaveOther
            ? $". The detected separator is '{separator}'; if that is wrong, add a first line such as sep=, or sep=;"
            : "";
        var isFirst = _isFirst;
        _isFirst = false;
        if (TryHeading(fields, number))
        {
            return null;
        }

        if (isFirst && fields is [_, _, var start, var last]
            && start.ContainsAny('.', ',') && last.ContainsAny('.', ','))
        {
            (_columns, _width) = ([-1, 0, 1, 2, 3], 4);
        }

        // Spreadsheets fill rows up with empty cells.
        if (fields.Length < _width || Array.FindLastIndex(fields, static field => field.Length > 0) >= _width)
        {
            string expected = isFirst ? $"a JSON object or {Form}" : HasKeys ? Form : KeylessForm;
            throw new HistoryException(number, $"{fields.Length} fields; expected {expected}{_separatorHint}");
        }

        RefuseUnnamedFields(fields, number);
        return ToOperation(fields, number);
    }

    /// <summary>A column without a name may number the rows. Anything else in it may be an outcome or a key.</summary>
    private void RefuseUnnamedFields(string[] fields, int number)
    {
        for (var column = 0; column < _width; column++)
        {
            if (fields[column].Length == 0 || _columns.Contains(column))
            {
                continue;
            }

            if (column > _columns.Min() || !fields[column].All(char.IsAsciiDigit))
            {
                throw new HistoryException(number, $"column {column + 1} has no name, but holds "
                    + $"{Operation.Quote(fields[column])}; expected {Form} and no others");
            }
        }
    }

    /// <summary>All operations of the file, with clients.</summary>
    private List<Operation> Finish(List<Operation> operations)
    {
        if (EndsWithTotals(operations))
        {
            throw new HistoryException(
                operations[^1].Line,
                    "this looks like a row of totals, because its times are the sums of the rows above; delete it");
        }

        if (!HasKeys && !operations.Exists(static operation => operation.Value == Zero))
        {
            operations = operations.ConvertAll(
                static operation => operation.Result == Zero ? operation with { Result = null } : operation);
        }

        return WithClients(operations);
    }

    /// <summary>
    /// Whether the last row holds a spreadsheet's totals. A key may be named "total" too, so the sums must also match,
    /// to the 15 digits that a spreadsheet keeps.
    /// </summary>
    private static bool EndsWithTotals(List<Operation> operations)
    {
        if (operations is not [.., { Key: { } key } last] || !Totals().IsMatch(key))
        {
            return false;
        }

        var above = operations.SkipLast(1);
        bool IsSum(Func<Operation, double> time) =>
            Math.Abs(above.Sum(time) - time(last)) <= Math.Abs(time(last)) * 1e-13;
        return above.All(operation => operation.Key != key)
            && IsSum(static operation => operation.Start) && IsSum(static operation => operation.End ?? long.MaxValue);
    }

    /// <summary>
    /// Parses a header row. Columns may be in any order, or unnamed like the index that pandas and R write.
    /// </summary>
    private bool TryHeading(string[] fields, int number)
    {
        int Column(string name) =>
            Array.FindIndex(fields, field => field.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (Column("start") < 0 || Array.ConvertAll(Names, Column) is var columns && columns.Contains(-1))
        {
            return false;
        }

        if (fields.Where((field, index) => field.Length > 0 && !columns.Contains(index)).FirstOrDefault() is { } other)
        {
            throw new HistoryException(
                number, $"unexpected column {Operation.Quote(other)}; expected {Form} and no others");
        }

        (_columns, _width) = (columns, columns.Max() + 1);
        return true;
    }

    private Operation ToOperation(string[] fields, int number)
    {
        string? input = Value(fields[_columns[1]]);
        string? output = Value(fields[_columns[2]]);
        long start = Time(fields[_columns[3]], "start", number), end = Time(fields[_columns[4]], "end", number);

        // The output of a write may report a failure, for which this format has no place.
        if (input is not null && output is not null && output != input)
        {
            throw new HistoryException(number, $"a write has the output {Operation.Quote(output)}; expected none. "
                + "To record failures or previous values, use JSON Lines");
        }

        bool isKnown = end != long.MaxValue;
        var operation = new Operation
        {
            Kind = input is null ? OperationKind.Get : OperationKind.Set,
            Key = HasKeys ? fields[_columns[0]] : NoKey,
            Value = input,
            Result = input is null && isKnown ? output : null,
            Ok = isKnown ? true : null,
            Start = start,
            End = isKnown ? end : null,
            Line = number,
        };
        return HistoryValidation.Fault(operation) is { } fault ? throw new HistoryException(number, fault) : operation;
    }

    /// <summary>
    /// The lines name no clients. Each operation gets the lowest client that is free when it starts, which is what
    /// a picture needs and adds no order that the times do not have.
    /// </summary>
    private static List<Operation> WithClients(List<Operation> operations)
    {
        var order = Enumerable.Range(0, operations.Count).OrderBy(index => operations[index].Start).ToArray();
        var busy = new PriorityQueue<int, long>();
        var free = new PriorityQueue<int, int>();
        int clients = 0;
        foreach (int index in order)
        {
            // Only a client whose last operation ended strictly before: two operations that touch stay concurrent.
            while (busy.TryPeek(out int client, out long end) && end < operations[index].Start)
            {
                busy.Dequeue();
                free.Enqueue(client, client);
            }

            int chosen = free.Count > 0 ? free.Dequeue() : ++clients;
            operations[index] = operations[index] with { Client = chosen };
            busy.Enqueue(chosen, operations[index].End ?? long.MaxValue);
        }

        return operations;
    }

    private static string? Value(string field) => field is "" or "null" or "<nil>" ? null : field;

    private long Time(string field, string name, int number)
    {
        if (HasKeys && long.TryParse(field, NumberStyles.Integer, CultureInfo.InvariantCulture, out long time))
        {
            return time;
        }

        if (!HasKeys
            && decimal.TryParse(
                field, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal seconds))
        {
            return seconds >= long.MaxValue / 1_000_000_000 ? long.MaxValue : (long)(seconds * 1_000_000_000);
        }

        string shown = (field.Length > 60 ? field[..60] + "…" : field).ReplaceLineEndings(" ");
        throw new HistoryException(
            number, $"{name} is '{shown}'; "
                + $"expected {(HasKeys ? "an integer number of nanoseconds" : "seconds, such as 1.5")}"
                + _separatorHint);
    }

    [GeneratedRegex(
        "^(grand |sub)?(total|sum|gesamt|ergebnis|somm|totaal)",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Totals();
}
