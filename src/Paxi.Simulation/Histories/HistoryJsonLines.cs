using System.Text;
using System.Text.RegularExpressions;

namespace Paxi.TestKit.Histories;

/// <summary>Reads a history with one JSON object per line. Blank lines and comment lines are skipped.</summary>
internal static partial class HistoryJsonLines
{
    /// <summary>Whether the first line that is neither blank nor a comment begins like JSON.</summary>
    public static bool Begins(byte[] head) => JsonStart().IsMatch(Encoding.UTF8.GetString(head));

    public static bool IsComment(ReadOnlySpan<byte> line) => line.StartsWith("#"u8) || line.StartsWith("//"u8);

    public static History Read(Stream utf8)
    {
        var json = new HistoryJson();
        var operations = new List<Operation>();
        HistoryLines.Read(utf8, (line, number) =>
        {
            if (IsComment(line))
            {
                return;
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
        });

        return History.FromValidated(operations, checkClients: true);
    }

    [GeneratedRegex(@"\A(?>[\s\uFEFF]+|(?:#|//)[^\r\n]*)*(?:\{|\[\s*[{\]])")]
    private static partial Regex JsonStart();
}
