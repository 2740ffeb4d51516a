using System.Text;
using System.Text.Unicode;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Decodes the text files of users, which are UTF-8 unless a byte-order mark says otherwise. Invalid bytes are an
/// error, because two different keys or paths would become equal if they were replaced.
/// </summary>
internal static class TextFile
{
    /// <summary>The maximum size of a file.</summary>
    public const int MaxBytes = 16 << 20;

    internal const string NotText =
        "it is neither UTF-8 nor UTF-16 with a byte-order mark; save the file as plain text in UTF-8";

    /// <summary>Reads a file or a pipe and decodes it like <see cref="Decode"/>.</summary>
    /// <exception cref="IOException">It cannot be read, or has more than <see cref="MaxBytes"/>.</exception>
    /// <exception cref="TextException">It is not valid text.</exception>
    public static string Read(string path)
    {
        using var file = File.OpenRead(path);
        using var bytes = new MemoryStream();
        var piece = new byte[1 << 14];
        while (file.Read(piece) is > 0 and var count)
        {
            if (bytes.Length + count > MaxBytes)
            {
                throw new IOException($"it has more than {MaxBytes} bytes");
            }

            bytes.Write(piece, 0, count);
        }

        return Decode(bytes.ToArray());
    }

    /// <summary>Opening a named pipe blocks. Until then, .NET cannot distinguish it from an empty file.</summary>
    public static bool IsEmptyOrPipe(string path) =>
        (File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: true) ?? new FileInfo(path))
            is FileInfo { Exists: true, Length: 0 };

    /// <summary>Decodes a whole file, and normalizes its line breaks to LF.</summary>
    /// <exception cref="TextException">It is not valid text.</exception>
    public static string Decode(byte[] bytes)
    {
        var encoding = EncodingOf(bytes);
        string text;
        try
        {
            text = encoding.GetString(bytes);
        }
        catch (DecoderFallbackException fault)
        {
            var before = Encoding.GetEncoding(encoding.CodePage).GetString(bytes, 0, fault.Index);
            throw new TextException(LineAfter(before), NotText);
        }

        // UTF-16 without a byte-order mark can be valid UTF-8, but then it has zero bytes.
        var zero = text.IndexOf('\0', StringComparison.Ordinal);
        if (zero >= 0)
        {
            throw new TextException(LineAfter(text[..zero]), NotText);
        }

        // Concatenated files have a byte-order mark at the start of each part.
        return WithLineFeeds(text).TrimStart('\uFEFF').Replace("\n\uFEFF", "\n", StringComparison.Ordinal);
    }

    /// <summary>
    /// Converts a large file to UTF-8 while it is read. A read throws a <see cref="DecoderFallbackException"/> for
    /// invalid UTF-16. UTF-8 passes unchanged, so check each line with <see cref="IsUtf8"/>.
    /// </summary>
    /// <param name="head">The first bytes of <paramref name="file"/>, which still begins with them.</param>
    internal static Stream AsUtf8(byte[] head, Stream file)
    {
        var encoding = EncodingOf(head);
        return encoding is UTF8Encoding ? file : Encoding.CreateTranscodingStream(file, encoding, Encoding.UTF8);
    }

    /// <summary>Whether a line is valid UTF-8 without zero bytes, which UTF-16 without a mark would have.</summary>
    internal static bool IsUtf8(ReadOnlySpan<byte> line) => Utf8.IsValid(line) && !line.Contains((byte)0);

    /// <exception cref="TextException">The line fails <see cref="IsUtf8"/>.</exception>
    internal static void RequireUtf8(ReadOnlySpan<byte> line, int number)
    {
        if (!IsUtf8(line))
        {
            throw new TextException(number, NotText);
        }
    }

    private static Encoding EncodingOf(byte[] head)
    {
        using var reader = new StreamReader(new MemoryStream(head), detectEncodingFromByteOrderMarks: true);
        reader.Peek();

        // The reader's own instance replaces invalid bytes.
        return Encoding.GetEncoding(
            reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
    }

    /// <summary><see cref="string.ReplaceLineEndings()"/> would also replace form feeds and U+2028 in values.</summary>
    private static string WithLineFeeds(string text) =>
        text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');

    private static int LineAfter(string text) => WithLineFeeds(text).AsSpan().Count('\n') + 1;
}
