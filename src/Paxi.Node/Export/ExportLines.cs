using System.Security.Cryptography;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.Node.Export;

/// <summary>Splits an export into lines in one pass, and verifies the checksum that may follow them.</summary>
internal sealed class ExportLines(Stream source) : IDisposable
{
    private const int Block = ExportFile.BlockBytes;

    /// <summary>JSON escaping expands a byte to at most six bytes.</summary>
    private const int MaxLineBytes = (6 * (KeyValueStore.MaxLargeValueBytes + KeyValueStore.MaxLargeKeyBytes)) + 1024;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private byte[] _buffer = new byte[64 << 10];
    private Memory<byte> _unread;
    private long _hashedBytes;
    private byte _lineEnd = (byte)'\n';

    /// <summary>The number of the last line that was read, from 1.</summary>
    public long Number { get; private set; }

    /// <summary>Whether the file ends within that line.</summary>
    public bool IsUnterminated { get; private set; }

    private static ReadOnlySpan<byte> Blanks => " \t\r\n"u8;

    /// <returns>The next line that is not blank, valid until the next call; empty at the end of the file.</returns>
    public ReadOnlyMemory<byte> Next()
    {
        if (Number == 0)
        {
            InspectStart();
        }

        while (true)
        {
            int end;
            while ((end = _unread.Span.IndexOf(_lineEnd)) < 0 && ReadMore())
            {
                // Reads until the line is complete or the file ends.
            }

            if (_unread.IsEmpty)
            {
                return default;
            }

            var line = Consume(end < 0 ? _unread.Length : end + 1);
            (Number, IsUnterminated) = (Number + 1, end < 0);
            if (line.Span.ContainsAnyExcept(Blanks))
            {
                return line;
            }
        }
    }

    /// <summary>Reads what follows the last line: blank lines, or padding and a checksum.</summary>
    /// <returns>Whether there is a checksum.</returns>
    public bool CheckRest(bool isSealed)
    {
        const int maxTrailerBytes = Block + SHA256.HashSizeInBytes;
        while (_unread.Length <= maxTrailerBytes && ReadMore())
        {
            // Reads until the file ends, or the rest is too long to be padding and a checksum.
        }

        var padding = _unread.Length - SHA256.HashSizeInBytes;
        if (padding is >= 0 and <= Block && (_hashedBytes + padding) % Block == 0
            && (isSealed || _unread.Span.ContainsAnyExcept(Blanks)))
        {
            Consume(padding);
            return _unread.Span.SequenceEqual(_hash.GetHashAndReset())
                ? true
                : throw new InvalidDataException("it is damaged: its SHA-256 checksum does not match");
        }

        if (isSealed)
        {
            throw new InvalidDataException(
                _unread.Length < ExportFile.Padding(_hashedBytes).Length + SHA256.HashSizeInBytes
                    ? "it is truncated: the checksum is missing after its last line"
                    : $"its checksum is not where it belongs after line {Number}; the file was edited, or something "
                        + "was appended to it");
        }

        var last = Number;
        return Next().IsEmpty
            ? false
            : throw new InvalidDataException($"line {Number} follows the line with \"end\", which is line {last}");
    }

    public void Dispose() => _hash.Dispose();

    /// <summary>Skips a byte-order mark, and finds out whether lines end with a carriage return alone.</summary>
    private void InspectStart()
    {
        while (_unread.Length < Block && ReadMore())
        {
            // Reads until the buffer holds more than a header.
        }

        _unread = _unread[(_unread.Span.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0)..];
        var head = _unread.Span[..Math.Min(_unread.Length, Block)];
        _lineEnd = head.Contains((byte)'\r') && !head.Contains((byte)'\n') ? (byte)'\r' : (byte)'\n';
    }

    private Memory<byte> Consume(int length)
    {
        var taken = _unread[..length];
        _unread = _unread[length..];
        _hash.AppendData(taken.Span);
        _hashedBytes += length;
        return taken;
    }

    private bool ReadMore()
    {
        var kept = _unread.Length;
        if (kept > MaxLineBytes)
        {
            throw new InvalidDataException($"line {Number + 1} is longer than the limit of {MaxLineBytes} bytes");
        }

        _buffer = kept == _buffer.Length ? new byte[2 * kept] : _buffer;
        _unread.CopyTo(_buffer);
        try
        {
            _unread = _buffer.AsMemory(0, kept + source.Read(_buffer, kept, _buffer.Length - kept));
        }
        catch (Exception fault) when (fault is InvalidDataException or DecoderFallbackException)
        {
            var layer = fault is InvalidDataException ? "gzip data" : "UTF-16 text";
            throw new InvalidDataException($"its {layer} is damaged or truncated after line {Number}", fault);
        }

        return _unread.Length > kept;
    }
}
