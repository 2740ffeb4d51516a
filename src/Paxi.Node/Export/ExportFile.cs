using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// The keys of a range at one revision, as JSON Lines. Without its last line a file is known to be cut.
/// <code>
/// {"paxi_export":1,"revision":7}
/// {"key":"a","value":"text"}
/// {"key":"b","value_base64":"/w==","lease":"1f"}
/// {"end":true,"count":2}
/// </code>
/// A sealed one says <c>"checksum":"sha256"</c> in its first line; its writer appends <see cref="Padding"/> and the hash of all before.
/// </summary>
internal static class ExportFile
{
    public const int Format = 1;

    /// <summary>A file has a checksum for etcdctl when its length is that of one more than a multiple of this.</summary>
    public const int BlockBytes = 512;

    private static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes page by page, and only by the stream's asynchronous methods.</summary>
    /// <exception cref="PaxiException">A page was not read; what was written has no last line.</exception>
    public static async Task<ExportSummary> WriteAsync(
        IPaxiClient client, Scan scan, Stream to, bool isSealed, CancellationToken cancellation)
    {
        var page = await FirstPageAsync(client, scan, cancellation);
        var file = new Lines(to, page.Revision, isSealed);
        for (scan = scan with { Revision = page.Revision }; ; page = await client.ScanPageAsync(scan, cancellation))
        {
            foreach (var entry in page.Entries)
            {
                await file.AddAsync(entry.Key, entry.Value, entry.Lease, cancellation);
            }

            if (!page.HasMore)
            {
                return await file.EndAsync(cancellation);
            }

            scan = scan with { Range = scan.Range.After(page.Entries[^1].Key) };
        }
    }

    /// <summary>Keys that are of no one instant; the header has revision 0.</summary>
    public static Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, Stream to, bool isSealed, CancellationToken cancellation) =>
        WriteAsync(entries, 0, to, isSealed, cancellation);

    public static async Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, long revision, Stream to, bool isSealed, CancellationToken cancellation)
    {
        var file = new Lines(to, revision, isSealed);
        await foreach (var entry in entries.WithCancellation(cancellation))
        {
            await file.AddAsync(entry.Key, entry.Value, entry.Lease, cancellation);
        }

        return await file.EndAsync(cancellation);
    }

    /// <summary>What stands between so many bytes and their checksum.</summary>
    public static byte[] Padding(long written) => [.. Enumerable.Repeat((byte)'\n', (int)((BlockBytes - (written % BlockBytes)) % BlockBytes))];

    private static async Task<ScanResult> FirstPageAsync(IPaxiClient client, Scan scan, CancellationToken cancellation)
    {
        try
        {
            return await client.ScanPageAsync(scan, cancellation);
        }
        catch (PaxiFailedException refused) when (refused.Reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            throw new PaxiFailedException(refused.Reply with { Error = $"{refused.Reply.Error}; paxi backup saves the keys of any protocol" });
        }
    }

    private sealed class Lines
    {
        private const int FlushBytes = 256 << 10;

        private readonly ArrayBufferWriter<byte> _unwritten = new();
        private readonly Stream _to;
        private readonly long _revision;
        private long _count;
        private long _leased;
        private long _bytes;

        public Lines(Stream to, long revision, bool isSealed)
        {
            (_to, _revision) = (to, revision);
            Line(json =>
            {
                json.WriteNumber("paxi_export", Format);
                json.WriteNumber("revision", revision);
                if (isSealed)
                {
                    json.WriteString("checksum", "sha256");
                }
            });
        }

        public Task AddAsync(string key, ReadOnlyMemory<byte> value, long lease, CancellationToken cancellation)
        {
            Line(json =>
            {
                json.WriteString("key", key);
                if (Utf8.IsValid(value.Span))
                {
                    json.WriteString("value", value.Span);
                }
                else
                {
                    json.WriteBase64String("value_base64", value.Span);
                }

                if (lease != 0)
                {
                    json.WriteString("lease", $"{lease:x}");
                }
            });
            (_count, _leased) = (_count + 1, _leased + (lease == 0 ? 0 : 1));
            return _unwritten.WrittenCount < FlushBytes ? Task.CompletedTask : WriteAsync(cancellation);
        }

        public async Task<ExportSummary> EndAsync(CancellationToken cancellation)
        {
            Line(json =>
            {
                json.WriteBoolean("end", true);
                json.WriteNumber("count", _count);
            });
            await WriteAsync(cancellation);
            await _to.FlushAsync(cancellation);
            return new ExportSummary(_revision, _count, _leased) { Bytes = _bytes };
        }

        private async Task WriteAsync(CancellationToken cancellation)
        {
            await _to.WriteAsync(_unwritten.WrittenMemory, cancellation);
            _bytes += _unwritten.WrittenCount;
            _unwritten.ResetWrittenCount();
        }

        private void Line(Action<Utf8JsonWriter> members)
        {
            using (var json = new Utf8JsonWriter(_unwritten, Plain))
            {
                json.WriteStartObject();
                members(json);
                json.WriteEndObject();
            }

            _unwritten.Write("\n"u8);
        }
    }
}

/// <param name="Keys">All in the file.</param>
/// <param name="Leased">Those of them that had a lease.</param>
internal sealed record ExportSummary(long Revision, long Keys, long Leased)
{
    /// <summary>How many were written, up to and with the last line.</summary>
    public long Bytes { get; init; }
}
