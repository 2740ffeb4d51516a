using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;

namespace Paxi.TestKit.Histories;

/// <summary>
/// Reads and writes histories as JSON Lines with one operation per line, or reads Jepsen's register histories in EDN.
/// The first text that is not a comment decides the format. Only <c>paxi check</c> reads CSV.
/// </summary>
public static partial class HistoryFile
{
    private const int InitialBuffer = 1 << 18;

    /// <summary>How much of a file decides its encoding and its format.</summary>
    private const int HeadBytes = 1 << 16;

    /// <summary>The longest line that is read, in bytes; a transaction of many large values still fits.</summary>
    public const int LongestLine = 64 << 20;

    /// <summary>Reads a file.</summary>
    /// <exception cref="HistoryException">
    /// A line is malformed, the operations cannot be a history, or none of them succeeded.
    /// </exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static History Read(string path)
    {
        using FileStream file = Open(path);
        return Read(file);
    }

    /// <summary>Reads text to its end, in UTF-8 or in UTF-16 with a byte-order mark.</summary>
    /// <exception cref="HistoryException">
    /// A line is malformed, the operations cannot be a history, or none of them succeeded.
    /// </exception>
    public static History Read(Stream stream) => RequireSuccess(Parse(stream, RefuseCsv).History);

    /// <summary>
    /// Reads a file, and leaves it to <paramref name="readCsv"/> if it is neither JSON Lines nor EDN. The caller has
    /// the CSV parser, because this package would force the parser's version on the applications that use it.
    /// </summary>
    internal static (History History, bool HasKeys) ReadAny(string path, Func<Stream, (History, bool)> readCsv)
    {
        using FileStream file = Open(path);
        var (history, hasKeys) = Parse(file, readCsv);
        return (RequireSuccess(history), hasKeys);
    }

    /// <summary>Writes a history to a file as JSON Lines, in its order.</summary>
    public static void Write(string path, History history) =>
        ReplacedFile.Write(path, file => Write(file, history));

    /// <summary>Writes a history as JSON Lines, in its order.</summary>
    public static void Write(Stream stream, History history)
    {
        var buffer = new ArrayBufferWriter<byte>(InitialBuffer);
        using var json = new Utf8JsonWriter(buffer, HistoryJson.WriterOptions);
        foreach (Operation operation in history.Operations)
        {
            HistoryJson.Write(json, operation);
            json.Flush();
            json.Reset();
            buffer.Write("\n"u8);
            if (buffer.WrittenCount > InitialBuffer / 2)
            {
                stream.Write(buffer.WrittenSpan);
                buffer.ResetWrittenCount();
            }
        }

        stream.Write(buffer.WrittenSpan);
        stream.Flush();
    }

    internal static HistoryException TooLong(int line, int limit = LongestLine) =>
        new(line, $"a record has more than {limit} bytes; check its quotes and line breaks");

    /// <summary>Tells a comment from a CSV row whose key begins like a comment.</summary>
    internal static bool EndsLikeCsvRow(ReadOnlySpan<byte> line) =>
        EndsWithTimes().IsMatch(Encoding.UTF8.GetString(line));

    private static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);

    /// <summary>A history without a success is linearizable, but says nothing about the system under test.</summary>
    private static History RequireSuccess(History history)
    {
        if (history.Operations.Any(static operation => operation.Ok == true))
        {
            return history;
        }

        var problem = history.Operations.Count == 0 ? "the file has no operations" : "no operation succeeded";
        throw new HistoryException(0, $"{problem}, so there is nothing to check; did the recording fail?");
    }

    private static (History History, bool HasKeys) Parse(Stream stream, Func<Stream, (History, bool)> readCsv)
    {
        try
        {
            var (mark, stored) = StreamHead.Peek(stream, HeadBytes, leaveOpen: true);
            var (head, utf8) = StreamHead.Peek(TextFile.AsUtf8(mark, stored), HeadBytes, leaveOpen: false);
            using (utf8)
            {
                // EDN is tested first, because its maps also begin with a brace.
                if (HistoryEdn.Begins(head))
                {
                    return (HistoryEdn.Parse(utf8), true);
                }

                return HistoryJsonLines.Begins(head) ? (HistoryJsonLines.Read(utf8), true) : readCsv(utf8);
            }
        }
        catch (TextException fault)
        {
            throw new HistoryException(fault.Line, fault.Problem);
        }
        catch (DecoderFallbackException)
        {
            throw new HistoryException(0, TextFile.NotText);
        }
    }

    /// <summary>Accepts only blank lines and comments, which are an empty history.</summary>
    private static (History History, bool HasKeys) RefuseCsv(Stream utf8)
    {
        HistoryLines.Read(utf8, static (line, number) =>
        {
            if (!HistoryJsonLines.IsComment(line) || EndsLikeCsvRow(line))
            {
                throw new HistoryException(number, "expected JSON Lines or EDN; to check a CSV file, use paxi check");
            }
        });
        return (new History([]), true);
    }

    [GeneratedRegex(
        """[,;\t|][ \t]*"?[-+]?\d[\d.]*"? *[,;\t|][ \t]*"?[-+]?\d[\d.]*"?[ ,;\t|]*$""",
        RegexOptions.RightToLeft)]
    private static partial Regex EndsWithTimes();
}
