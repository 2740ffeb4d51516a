using System.Text;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads a small text file completely with <see cref="TextLines"/>, and normalizes its line breaks to LF.
/// </summary>
internal static class TextFile
{
    /// <summary>The maximum size of a file.</summary>
    public const int MaxBytes = 16 << 20;

    /// <summary>Reads a file or a pipe and decodes it like <see cref="Decode(byte[])"/>.</summary>
    /// <exception cref="IOException">It cannot be read, or has more than <see cref="MaxBytes"/>.</exception>
    /// <exception cref="TextException">It is not text, or its encoding is ambiguous.</exception>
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

    /// <summary>
    /// Decodes a text. Windows-1252 is assumed only if it is plausible: Western letters, at most two in a row. Anything
    /// may follow a <c>#</c>.
    /// </summary>
    /// <exception cref="TextException">It is not text, or its encoding is ambiguous.</exception>
    public static string Decode(byte[] bytes) => Decode(bytes, static (lines, line) =>
    {
        var said = line.Split('#')[0];
        if (!Ascii.IsValid(said))
        {
            lines.RequireOneEncoding();
        }

        if (lines.IsGuess && !IsWestern(said))
        {
            throw new TextException(
                lines.Number, "it is not UTF-8, and its encoding cannot be detected; save the file as UTF-8");
        }
    });

    /// <param name="bytes">The contents of the file.</param>
    /// <param name="check">Checks each line, and throws if it does not accept a guessed encoding.</param>
    internal static string Decode(byte[] bytes, Action<TextLines, string> check)
    {
        using var stream = new MemoryStream(bytes);
        var (lines, text) = (new TextLines(stream, int.MaxValue), new StringBuilder(bytes.Length));
        while (lines.TryRead(out var read))
        {
            // Concatenated files have a byte-order mark at the start of each part.
            var line = Encoding.UTF8.GetString(read).TrimStart('\uFEFF');
            check(lines, line);
            text.Append(line).Append(lines.End.Length > 0 ? "\n" : "");
        }

        return text.ToString();
    }

    private static bool IsWestern(string line)
    {
        var inARow = 0;
        foreach (var letter in line)
        {
            inARow = char.IsAscii(letter) ? 0 : inARow + 1;
            if (inARow > 2 || (inARow > 0 && letter is not (>= 'À' and <= 'ÿ')))
            {
                return false;
            }
        }

        return true;
    }
}
