using System.Text;
using System.Text.RegularExpressions;
using CsvHelper;
using Paxi.Actors.Configuration;

namespace Paxi.TestKit.Histories;

/// <summary>Reads a history with one JSON object per line. Blank lines and comment lines are skipped.</summary>
internal static partial class HistoryJsonLines
{
    /// <summary>Only splits lines. Unlike <see cref="StreamReader"/>, CsvHelper can limit their length.</summary>
    private static readonly CsvReaderOptions Lines = new()
    {
        Mode = CsvMode.NoEscape,
        Separator = '\t',
        HasHeader = false,
        TrackLineNumbers = true,
        MaxRecordSize = HistoryFile.LongestLine,
    };

    /// <summary>Whether the first line that is neither blank nor a comment begins like JSON.</summary>
    public static bool Begins(byte[] head) => JsonStart().IsMatch(Encoding.UTF8.GetString(head));

    public static History Read(Stream utf8)
    {
        var json = new HistoryJson();
        var operations = new List<Operation>();
        using var lines = CsvReader.Create(utf8, Lines, leaveOpen: true);
        while (lines.Read())
        {
            var number = (int)lines.LineNumber;
            TextFile.RequireUtf8(lines.RawRecord, number);

            // Concatenated files have a byte-order mark at the start of each part.
            var line = lines.RawRecord.StartsWith("\uFEFF"u8) ? lines.RawRecord[3..] : lines.RawRecord;
            line = line.Trim(" \t"u8);
            if (line.IsEmpty || line.StartsWith("#"u8) || line.StartsWith("//"u8))
            {
                continue;
            }

            if (operations.Count == 0 && line[0] == '[')
            {
                throw new HistoryException(
                    number, "a JSON array; expected one operation per line, as jq -c '.[]' writes them");
            }

            if (line.SequenceEqual("{"u8))
            {
                throw new HistoryException(
                    number, "an object over several lines; expected one operation per line, as jq -c writes them");
            }

            operations.Add(json.Read(line, number));
        }

        return History.FromValidated(operations, checkClients: true);
    }

    [GeneratedRegex(@"\A(?>[\s\uFEFF]+|(?:#|//)[^\r\n]*)*(?:\{|\[\s*[{\]])")]
    private static partial Regex JsonStart();
}
