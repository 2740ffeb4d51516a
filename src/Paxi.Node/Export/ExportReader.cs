using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Paxi.Actors.StateMachines;

namespace Paxi.Node.Export;

/// <summary>
/// Reads an <see cref="ExportFile"/> once, from its beginning; also as <c>etcdctl snapshot save</c> gets it, filled up with newlines
/// to a multiple of 512 bytes and followed by the SHA-256 of all that. What is wrong is an <see cref="InvalidDataException"/>.
/// </summary>
/// <param name="source">It must be able to seek.</param>
internal sealed class ExportReader(Stream source)
{
    private const int Block = ExportFile.BlockBytes;

    /// <summary>A byte takes at most six in JSON.</summary>
    private const int MaxLineBytes = (6 * (KeyValueStore.MaxValueBytes + KeyValueStore.MaxKeyBytes)) + 1024;

    private byte[] _buffer = new byte[64 << 10];
    private Memory<byte> _unread;
    private long _line;
    private long _revision;
    private bool _isSealed;

    /// <summary>Reads all and keeps nothing.</summary>
    public ExportSummary Check()
    {
        var (keys, leased) = (0L, 0L);
        foreach (var entry in Entries())
        {
            (keys, leased) = (keys + 1, leased + (entry.IsLeased ? 1 : 0));
        }

        CheckRest();
        return new ExportSummary(_revision, keys, leased);
    }

    public IEnumerable<ExportedKey> Entries()
    {
        source.Position = 0;
        (_revision, _isSealed) = Parse(ReadHeader, "is no header of paxi export; a snapshot of etcd itself cannot be read");
        for (var count = 0L; Parse(line => ReadEntry(line, count), "is cut or damaged") is { } entry; count++)
        {
            yield return entry;
        }
    }

    private static (long Revision, bool IsSealed) ReadHeader(JsonElement line) =>
        line.GetProperty("paxi_export").GetInt64() is var format and not ExportFile.Format
        ? throw new InvalidDataException($"it has format {format}, and this version reads {ExportFile.Format}")
        : (line.GetProperty("revision").GetInt64(), line.TryGetProperty("checksum", out _));

    /// <returns>Null for the last line.</returns>
    private ExportedKey? ReadEntry(JsonElement line, long before)
    {
        if (line.TryGetProperty("end", out _))
        {
            var count = line.GetProperty("count").GetInt64();
            return count == before
                ? null
                : throw new InvalidDataException($"its last line counts {count} keys, and it has {before}");
        }

        var key = line.GetProperty("key").GetString() ?? "";
        var value = line.TryGetProperty("value_base64", out var bytes)
            ? bytes.GetBytesFromBase64()
            : Encoding.UTF8.GetBytes(line.GetProperty("value").GetString() ?? throw new FormatException());
        return Encoding.UTF8.GetByteCount(key) is 0 or > KeyValueStore.MaxKeyBytes || value.Length > KeyValueStore.MaxValueBytes
            ? throw new InvalidDataException(
                $"line {_line}: a key has 1 to {KeyValueStore.MaxKeyBytes} bytes, and a value at most {KeyValueStore.MaxValueBytes}")
            : new ExportedKey(key, value, line.TryGetProperty("lease", out _));
    }

    private T Parse<T>(Func<JsonElement, T> read, string otherwise)
    {
        try
        {
            using var line = JsonDocument.Parse(NextLine());
            return read(line.RootElement);
        }
        catch (Exception fault) when (fault is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException($"line {_line} {otherwise}", fault);
        }
    }

    private ReadOnlyMemory<byte> NextLine()
    {
        _line++;
        int end;
        while ((end = _unread.Span.IndexOf((byte)'\n')) < 0 && Fill())
        {
            // Until the line is whole, or the file at its end.
        }

        if (_unread.IsEmpty)
        {
            throw new InvalidDataException(
                _line == 1 ? "it is empty" : $"it is cut: the last line is missing behind line {_line - 1}");
        }

        var line = end < 0 ? _unread : _unread[..(end + 1)];
        _unread = _unread[line.Length..];
        return line;
    }

    private bool Fill()
    {
        var kept = _unread.Length;
        if (kept > MaxLineBytes)
        {
            throw new FormatException();
        }

        _buffer = kept == _buffer.Length ? new byte[2 * kept] : _buffer;
        _unread.CopyTo(_buffer);
        _unread = _buffer.AsMemory(0, kept + source.Read(_buffer, kept, _buffer.Length - kept));
        return _unread.Length > kept;
    }

    private void CheckRest()
    {
        var end = source.Position - _unread.Length;
        if (_isSealed && source.Length - end < SHA256.HashSizeInBytes)
        {
            throw new InvalidDataException("it is cut: the checksum is missing behind its last line");
        }

        if (end == source.Length)
        {
            return;
        }

        var hashed = source.Length - SHA256.HashSizeInBytes;
        if (hashed % Block != 0 || hashed - end is < 0 or > Block)
        {
            throw new InvalidDataException(
                $"{source.Length - end} bytes follow its last line, which are not a whole checksum");
        }

        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (source.Position = 0; source.Position < hashed;)
        {
            var part = _buffer.AsSpan(0, (int)Math.Min(_buffer.Length, hashed - source.Position));
            source.ReadExactly(part);
            hash.AppendData(part);
        }

        var stated = new byte[SHA256.HashSizeInBytes];
        source.ReadExactly(stated);
        if (!stated.AsSpan().SequenceEqual(hash.GetHashAndReset()))
        {
            throw new InvalidDataException("it is damaged: its SHA-256 is not the one at its end");
        }
    }
}

/// <param name="IsLeased">It was to end with a lease.</param>
internal sealed record ExportedKey(string Key, byte[] Value, bool IsLeased)
{
    /// <summary>The ID of the lease, for a writer; a reader leaves it 0.</summary>
    public long Lease { get; init; }
}
