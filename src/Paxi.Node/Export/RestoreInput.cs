using System.IO.Compression;
using Paxi.Actors.Configuration;
using Paxi.Node.Migration;

namespace Paxi.Node.Export;

/// <summary>The file or pipe that <c>restore</c> reads: an export or a database of etcd, also gzipped.</summary>
internal sealed class RestoreInput : IDisposable
{
    /// <summary>Enough for a gzip header and the first bytes behind it.</summary>
    private const int HeadBytes = 4096;

    private readonly FileStream? _file;
    private readonly Stream _bytes;
    private readonly bool _isGzip;
    private FileStream? _copy;

    /// <param name="path"><c>-</c> for <paramref name="input"/>.</param>
    public RestoreInput(string path, Stream input)
    {
        _file = path == "-" ? null : File.OpenRead(path);
        try
        {
            (var head, _bytes) = StreamHead.Peek(_file ?? input, HeadBytes, leaveOpen: true);
            _isGzip = ExportText.IsGzip(head);
            IsOfEtcd = BoltFile.Begins(_isGzip ? Unzipped(head) : head);
        }
        catch
        {
            _file?.Dispose();
            throw;
        }
    }

    public bool IsOfEtcd { get; }

    /// <summary>The snapshot can be used until this object is disposed of.</summary>
    /// <inheritdoc cref="EtcdSnapshot(Stream)"/>
    public EtcdSnapshot ReadSnapshot()
    {
        if (!_isGzip)
        {
            return new EtcdSnapshot(Seekable());
        }

        try
        {
            using var unzipped = new GZipStream(_bytes, CompressionMode.Decompress, leaveOpen: true);
            _copy = TemporaryFile.CopyOf(unzipped);
        }
        catch (InvalidDataException fault)
        {
            throw new InvalidDataException(ExportText.DamagedGzip, fault);
        }

        return new EtcdSnapshot(_copy);
    }

    public ExportSource OpenExport() => new(Seekable());

    /// <summary>Checks an export in one pass, so that a pipe needs no temporary file.</summary>
    /// <exception cref="InvalidDataException">The file is not a complete export.</exception>
    public ExportSummary VerifyExport() => ExportSource.Check(_bytes);

    public void Dispose()
    {
        _bytes.Dispose();
        _copy?.Dispose();
        _file?.Dispose();
    }

    /// <returns>The first bytes; none if they are damaged, which the reader of exports then reports.</returns>
    private static byte[] Unzipped(byte[] head)
    {
        try
        {
            using var unzipped = new GZipStream(new MemoryStream(head), CompressionMode.Decompress);
            var bytes = new byte[32];
            return bytes[..unzipped.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)];
        }
        catch (InvalidDataException)
        {
            return [];
        }
    }

    private FileStream Seekable() => _file is { CanSeek: true } ? _file : _copy = TemporaryFile.CopyOf(_bytes);
}
