using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>The one JSON object that <c>--json</c> prints.</summary>
internal static class JsonLine
{
    public const string Option = "--json";

    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Whether the arguments contain <c>--json</c>, even if they are otherwise invalid.</summary>
    public static bool IsAskedFor(IEnumerable<string> arguments) => arguments.TakeWhile(static word => word != "--").Contains(Option);

    /// <summary>Prints the object for a subcommand that failed before it printed its own.</summary>
    /// <param name="name">The subcommand's name, as its error messages start with it.</param>
    /// <param name="status">Its exit status.</param>
    /// <param name="line">Its last line on standard error.</param>
    public static void PrintFailure(TextWriter output, string name, int status, string? line) => Print(output, json =>
    {
        json.WriteString("outcome", status == ExitStatus.Undecided ? "unknown" : "failed");
        json.WriteString("error", line?.StartsWith($"{name}: ", StringComparison.Ordinal) == true ? line[(name.Length + 2)..] : line);
    });

    /// <summary>Prints the object whose properties <paramref name="write"/> writes.</summary>
    public static void Print(TextWriter output, Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, Options);
        writer.WriteStartObject();
        write(writer);
        writer.WriteEndObject();
        writer.Flush();
        output.WriteLine(Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    /// <summary>
    /// Writes a stored value as the properties <paramref name="name"/> and <c>encoding</c>. The encoding is
    /// <c>utf-8</c>, or <c>base64</c> if the value is not valid UTF-8. Both are null if the key is absent.
    /// </summary>
    public static void WriteValue(Utf8JsonWriter writer, string name, ReadOnlyMemory<byte>? value)
    {
        if (value is not { } bytes)
        {
            writer.WriteNull(name);
            writer.WriteNull("encoding");
        }
        else if (ValueText.TryText(bytes.Span) is { } text)
        {
            writer.WriteString(name, text);
            writer.WriteString("encoding", "utf-8");
        }
        else
        {
            writer.WriteBase64String(name, bytes.Span);
            writer.WriteString("encoding", "base64");
        }
    }

    /// <summary>Splits a report into its text and the JSON object on its last line.</summary>
    public static (string Prose, string Json) Split(string report)
    {
        var last = report.TrimEnd().LastIndexOf('\n') + 1;
        return (report[..last], report[last..]);
    }

    public static void WriteNumber(Utf8JsonWriter writer, string name, long? number)
    {
        if (number is { } value)
        {
            writer.WriteNumber(name, value);
        }
        else
        {
            writer.WriteNull(name);
        }
    }
}
