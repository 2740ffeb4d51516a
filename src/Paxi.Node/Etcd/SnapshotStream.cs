using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Export;

namespace Paxi.Node.Etcd;

/// <summary>Sends its bytes as Snapshot responses, with the checksum that <c>etcdctl snapshot save</c> needs.</summary>
internal sealed class SnapshotStream(IServerStreamWriter<SnapshotResponse> responses, LargeResponses.Reservation place) : Stream
{
    private const int MaxResponseBytes = 256 << 10;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _written;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _written;

    public override long Position { get => _written; set => throw new NotSupportedException(); }

    /// <summary>Pads with newlines to a whole block, and appends the SHA-256 of all preceding bytes.</summary>
    public async Task SealAsync(CancellationToken cancellation)
    {
        await WriteAsync(ExportFile.Padding(_written), cancellation);
        await WriteAsync(_hash.GetHashAndReset(), cancellation);
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hash.AppendData(buffer.Span);
        _written += buffer.Length;
        for (var at = 0; at < buffer.Length; at += MaxResponseBytes)
        {
            var blob = UnsafeByteOperations.UnsafeWrap(buffer.Slice(at, Math.Min(MaxResponseBytes, buffer.Length - at)));
            await responses.WriteAsync(new SnapshotResponse { Blob = blob }, cancellationToken);
            place.Renew();
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush()
    {
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _hash.Dispose();
        }

        base.Dispose(disposing);
    }
}
