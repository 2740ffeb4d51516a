using System.Text;

namespace Paxi.Actors.Configuration;

/// <summary>A small text as a whole, read by <see cref="TextLines"/>; its lines end with LF.</summary>
public static class TextFile
{
    /// <summary>The most that a file may have.</summary>
    public const int MaxBytes = 16 << 20;

    /// <summary>As <see cref="Decode(byte[])"/>, of a file or a pipe.</summary>
    /// <exception cref="IOException">It cannot be read, or has more than <see cref="MaxBytes"/>.</exception>
    /// <exception cref="TextException">It is no text, or its encoding is in doubt.</exception>
    public static string Read(string path)
    {
        using var file = File.OpenRead(path);
        using var bytes = new MemoryStream();
        var piece = new byte[1 << 14];
        while (file.Read(piece) is > 0 and var count)
        {
            bytes.Write(piece, 0, bytes.Length + count <= MaxBytes ? count : throw new IOException($"it has more than {MaxBytes} bytes"));
        }

        return Decode(bytes.ToArray());
    }

    /// <summary>
    /// Windows-1252 is taken where it looks like nothing else: Western letters, at most two in a row. Behind a <c>#</c> may
    /// stand anything.
    /// </summary>
    /// <exception cref="TextException">It is no text, or its encoding is in doubt.</exception>
    public static string Decode(byte[] bytes) => Decode(bytes, static (lines, line) =>
    {
        var said = line.Split('#')[0];
        if (!Ascii.IsValid(said))
        {
            lines.RequireOneEncoding();
        }

        if (lines.IsGuess && !IsWestern(said))
        {
            throw new TextException(lines.Number, "it is not UTF-8, and its code page cannot be told; save the file as UTF-8");
        }
    });

    /// <param name="bytes">Of the whole file.</param>
    /// <param name="judge">Sees each line, and decides about guesses.</param>
    internal static string Decode(byte[] bytes, Action<TextLines, string> judge)
    {
        using var stream = new MemoryStream(bytes);
        var (lines, text) = (new TextLines(stream, int.MaxValue), new StringBuilder(bytes.Length));
        while (lines.TryRead(out var read))
        {
            // Files that were joined have their marks within.
            var line = Encoding.UTF8.GetString(read).TrimStart('\uFEFF');
            judge(lines, line);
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
