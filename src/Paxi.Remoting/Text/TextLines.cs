using System.Text;
using System.Text.Unicode;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads lines in common encodings: UTF-8 or UTF-16 with or without a byte-order mark, and UTF-32 with one. Line breaks
/// may be LF, CR LF or CR. A line that is not valid UTF-8 is read as Windows-1252 and marked as a guess. No byte is
/// replaced or dropped, so different input gives different lines.
/// </summary>
/// <param name="stream">The input, which is read once and is not closed.</param>
/// <param name="longestLine">The maximum length of a line, in bytes of UTF-8.</param>
internal sealed class TextLines(Stream stream, int longestLine)
{
    private const int Piece = 1 << 14;
    private const int MaxMarkLength = 4;

    private byte[] _buffer = new byte[4 * Piece];
    private int _start;
    private int _end;
    private bool _hasStarted;
    private bool _isDrained;

    /// <summary>The decoder and its buffers for UTF-16 or UTF-32; null for other encodings.</summary>
    private (Decoder Decoder, byte[] Bytes, char[] Letters)? _wide;

    private int _firstUtf8;
    private int _firstGuess;

    /// <summary>The number of the last line that was read, starting at 1.</summary>
    public int Number { get; private set; }

    /// <summary>The line ending of that line. It is empty at the end of the text.</summary>
    public string End { get; private set; } = "";

    /// <summary>Whether the last line was not valid UTF-8, and was read as Windows-1252.</summary>
    public bool IsGuess { get; private set; }

    /// <summary>Reads the next line as UTF-8, without its line break. It is valid until the next call.</summary>
    /// <returns>False at the end of the text.</returns>
    /// <exception cref="TextException">The input is binary or damaged, or a line is too long.</exception>
    public bool TryRead(out ReadOnlySpan<byte> line)
    {
        if (!_hasStarted)
        {
            Begin();
        }

        var length = FindEnd();
        line = _buffer.AsSpan(_start, length);
        var rest = _buffer.AsSpan(_start + length, _end - _start - length);
        End = rest.IsEmpty ? "" : rest[0] == '\n' ? "\n" : rest.StartsWith("\r\n"u8) ? "\r\n" : "\r";
        if (length + End.Length == 0)
        {
            return false;
        }

        _start += length + End.Length;
        if (++Number == 1 && line.Contains((byte)0))
        {
            throw new TextException(1, "it contains zero bytes, so it is not text; save it as UTF-8");
        }

        line = AsUtf8(line);
        return true;
    }

    /// <summary>
    /// Checks that the text has one encoding. Call it before comparing text from different lines, because a letter in
    /// UTF-8 and different bytes in Windows-1252 would read the same.
    /// </summary>
    /// <exception cref="TextException">Some lines so far are UTF-8 and others are Windows-1252.</exception>
    public void RequireOneEncoding()
    {
        if (_firstGuess > 0 && _firstUtf8 > 0)
        {
            throw new TextException(
                _firstGuess, $"it is not UTF-8, but line {_firstUtf8} is; save the whole file as UTF-8");
        }
    }

    private ReadOnlySpan<byte> AsUtf8(ReadOnlySpan<byte> line)
    {
        IsGuess = false;
        if (Ascii.IsValid(line))
        {
            return line;
        }

        if (Utf8.IsValid(line))
        {
            _firstUtf8 = _firstUtf8 > 0 ? _firstUtf8 : Number;
            return line;
        }

        (IsGuess, _firstGuess) = (true, _firstGuess > 0 ? _firstGuess : Number);
        return Encoding.UTF8.GetBytes(CodePagesEncodingProvider.Instance.GetEncoding(1252)!.GetString(line));
    }

    /// <summary>Buffers the next line with its complete line break, and returns the line's length.</summary>
    private int FindEnd()
    {
        for (var length = 0; ; Fill())
        {
            var held = _end - _start;
            var found = _buffer.AsSpan(_start + length, held - length).IndexOfAny((byte)'\n', (byte)'\r');
            length = found < 0 ? held : length + found;
            if (length > longestLine)
            {
                throw new TextException(Number + 1, $"longer than {longestLine} bytes");
            }

            // A CR at the end of the buffer may still be followed by an LF.
            if (_isDrained || (found >= 0 && (length + 1 < held || _buffer[_start + length] == '\n')))
            {
                return length;
            }
        }
    }

    private void Begin()
    {
        _hasStarted = true;
        var head = new byte[MaxMarkLength];
        head = head[..stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)];
        (Encoding? Wide, int Mark) form = head switch
        {
            [0xEF, 0xBB, 0xBF, ..] => (null, 3),
            [0xFF, 0xFE, 0, 0] => (new UTF32Encoding(false, false, true), 4),
            [0, 0, 0xFE, 0xFF] => (new UTF32Encoding(true, false, true), 4),
            [0xFF, 0xFE, ..] => (new UnicodeEncoding(false, false, true), 2),
            [0xFE, 0xFF, ..] => (new UnicodeEncoding(true, false, true), 2),
            [not 0, 0, ..] => (new UnicodeEncoding(false, false, true), 0),
            [0, not 0, ..] => (new UnicodeEncoding(true, false, true), 0),
            [0x50, 0x4B, 3, 4] or [0xD0, 0xCF, 0x11, 0xE0] =>
                throw new TextException(1, "it is a workbook or an archive, not text; save it as CSV or text"),
            [0x1F, 0x8B, ..] => throw new TextException(1, "it is compressed with gzip; decompress it first"),
            _ => (null, 0),
        };
        if (form.Wide is null)
        {
            head.AsSpan(form.Mark).CopyTo(_buffer);
            _end = head.Length - form.Mark;
            return;
        }

        _wide = (form.Wide.GetDecoder(), new byte[Piece], new char[Piece]);
        Transcode(head.AsSpan(form.Mark));
    }

    private void Fill()
    {
        // UTF-16 text grows by at most 50% when it is converted to UTF-8.
        if (_buffer.Length - _end < 2 * Piece)
        {
            var held = _end - _start;
            var room = held > _buffer.Length / 2 ? new byte[2 * _buffer.Length] : _buffer;
            _buffer.AsSpan(_start, held).CopyTo(room);
            (_buffer, _start, _end) = (room, 0, held);
        }

        if (_wide is { Bytes: var bytes })
        {
            var count = stream.Read(bytes, 0, bytes.Length);
            _isDrained = count == 0;
            Transcode(bytes.AsSpan(0, count));
        }
        else
        {
            var count = stream.Read(_buffer, _end, _buffer.Length - _end);
            (_isDrained, _end) = (count == 0, _end + count);
        }
    }

    private void Transcode(ReadOnlySpan<byte> bytes)
    {
        var (decoder, _, letters) = _wide!.Value;
        try
        {
            _end += Encoding.UTF8.GetBytes(
                letters.AsSpan(0, decoder.GetChars(bytes, letters, _isDrained)), _buffer.AsSpan(_end));
        }
        catch (DecoderFallbackException)
        {
            throw new TextException(
                Number + 1, "the file begins as UTF-16 or UTF-32, and is damaged here or further on; save it as UTF-8");
        }
    }
}
