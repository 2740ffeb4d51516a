using System.Text;
using Paxi.TestKit.Histories;

namespace Paxi.Simulation.Histories;

/// <summary>Parses a history file line by line, and detects whether it is JSON Lines or CSV.</summary>
internal sealed class HistoryParser
{
    private readonly List<Operation> _operations = [];
    private readonly HistoryJson _json = new();
    private HistoryCsv? _csv;
    private bool _isJson;
    private bool _hasEscapes;
    private int _guessed;

    /// <summary>False for the CSV of the Go Paxi benchmark, which has no key column.</summary>
    public bool HasKeys => _csv?.HasKeys ?? true;

    /// <param name="line">The line in UTF-8, without its terminator.</param>
    /// <param name="end">The line terminator, as it was in the file.</param>
    /// <param name="number">The line number, counted from 1.</param>
    /// <param name="isGuess">Whether the line's encoding was guessed to be Windows-1252.</param>
    public void Add(ReadOnlySpan<byte> line, string end, int number, bool isGuess)
    {
        if (_csv is null)
        {
            var text = (line.StartsWith("\uFEFF"u8) ? line[3..] : line).Trim(" \t"u8);
            var isComment = text.StartsWith("#"u8) || text.StartsWith("//"u8);
            if (text.IsEmpty || (isComment && (_isJson || !HistoryCsv.EndsWithTimes(Encoding.UTF8.GetString(text)))))
            {
                return;
            }

            if (_isJson || text[0] == '{')
            {
                AddJson(text, number, isGuess);
                return;
            }

            if (text[0] == '[' && text[1..].TrimStart(" \t"u8) is [] or [(byte)'{', ..] or [(byte)']'])
            {
                throw new HistoryException(
                    number, "a JSON array; expected one operation per line, as jq -c '.[]' writes them");
            }

            _csv = new HistoryCsv();
        }

        if (_csv.Read(Encoding.UTF8.GetString(line), end, number) is { } operation)
        {
            _operations.Add(operation);
        }
    }

    /// <summary>The history, once all text was given.</summary>
    public History Finish() => _csv is null
        ? History.FromValidated(_operations, checkClients: true)
        : History.FromValidated(_csv.Finish(_operations), checkClients: false);

    private void AddJson(ReadOnlySpan<byte> text, int number, bool isGuess)
    {
        if (text.Length == 1 && text[0] == '{')
        {
            throw new HistoryException(
                number, "an object over several lines; expected one operation per line, as jq -c writes them");
        }

        // If the guessed code page is wrong, a byte and an escape for different characters could compare equal.
        _hasEscapes = _hasEscapes || text.IndexOf("\\u"u8) >= 0;
        _guessed = _guessed == 0 && isGuess ? number : _guessed;
        if (_hasEscapes && _guessed > 0)
        {
            throw new HistoryException(
                _guessed, "this line is not UTF-8, and the file also has \\u escapes; save the file as UTF-8");
        }

        _isJson = true;
        _operations.Add(_json.Read(text, number));
    }
}
