using System.Buffers;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Simulation.Histories;

namespace Paxi.TestKit.Histories;

/// <summary>
/// Reads and writes histories as JSON Lines with one operation per line, or reads the CSV format
/// <c>key,input,output,start,end</c>. A file is JSON if its first line that is not a comment starts with a brace.
/// </summary>
public static class HistoryFile
{
    private const int InitialBuffer = 1 << 18;

    /// <summary>The longest line that is read, in bytes; a transaction of many large values still fits.</summary>
    public const int LongestLine = 64 << 20;

    /// <summary>Reads a file.</summary>
    /// <exception cref="HistoryException">A line is malformed, or the operations cannot be a history.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static History Read(string path)
    {
        using FileStream file = Open(path);
        return Read(file);
    }

    /// <summary>Reads text to its end, in the encodings of <see cref="TextLines"/>.</summary>
    /// <exception cref="HistoryException">A line is malformed, or the operations cannot be a history.</exception>
    public static History Read(Stream stream) => WithKeys(Parse(parser => AddLines(parser, stream)));

    /// <summary>Reads text to its end.</summary>
    /// <exception cref="HistoryException">A line is malformed, or the operations cannot be a history.</exception>
    public static History Read(TextReader reader) => WithKeys(Parse(parser =>
    {
        for (int number = 1; reader.ReadLine() is { } line; number++)
        {
            parser.Add(Encoding.UTF8.GetBytes(line), "\n", number, isGuess: false);
        }
    }));

    /// <summary>
    /// Reads a file that may lack keys, as that of Paxi's benchmark does. All operations then get the same key.
    /// </summary>
    /// <inheritdoc cref="Read(string)"/>
    internal static (History History, bool HasKeys) ReadAny(string path)
    {
        using FileStream file = Open(path);
        return Parse(parser => AddLines(parser, file));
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

    private static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);

    private static void AddLines(HistoryParser parser, Stream stream)
    {
        var lines = new TextLines(stream, LongestLine);
        while (lines.TryRead(out ReadOnlySpan<byte> line))
        {
            // Values are only compared, so the code page does not matter as long as there is one.
            lines.RequireOneEncoding();
            parser.Add(line, lines.End, lines.Number, lines.IsGuess);
        }
    }

    private static (History History, bool HasKeys) Parse(Action<HistoryParser> addLines)
    {
        try
        {
            var parser = new HistoryParser();
            addLines(parser);
            return (parser.Finish(), parser.HasKeys);
        }
        catch (TextException fault)
        {
            throw new HistoryException(fault.Line, fault.Problem);
        }
    }

    private static History WithKeys((History History, bool HasKeys) read) => read.HasKeys
        ? read.History
        : throw new HistoryException(
            0, "the file has no keys, like the history.csv of the original Paxi; use paxi check to check it");
}
