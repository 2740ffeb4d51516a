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
/// </summary>
internal static class ExportFile
{
    public const int Format = 1;

    private static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes page by page, and only by the stream's asynchronous methods.</summary>
    /// <exception cref="PaxiException">A page was not read; what was written has no last line.</exception>
    public static Task<ExportSummary> WriteAsync(IPaxiClient client, KeyRange range, Stream to, CancellationToken cancellation) =>
        WriteAsync(client, new Scan(range), to, cancellation);

    /// <summary>The same, with the timeout of a scan for each page.</summary>
    public static async Task<ExportSummary> WriteAsync(IPaxiClient client, Scan scan, Stream to, CancellationToken cancellation)
    {
        var lines = new ArrayBufferWriter<byte>();
        var (count, leased) = (0L, 0L);
        while (true)
        {
            var page = await client.ScanPageAsync(scan, cancellation);
            if (scan.Revision == 0)
            {
                scan = scan with { Revision = page.Revision };
                Line(lines, json =>
                {
                    json.WriteNumber("paxi_export", Format);
                    json.WriteNumber("revision", page.Revision);
                });
            }

            foreach (var entry in page.Entries)
            {
                Line(lines, json => Write(json, entry));
                (count, leased) = (count + 1, leased + (entry.Lease == 0 ? 0 : 1));
            }

            if (!page.HasMore)
            {
                break;
            }

            await to.WriteAsync(lines.WrittenMemory, cancellation);
            lines.ResetWrittenCount();
            scan = scan with { Range = scan.Range.After(page.Entries[^1].Key) };
        }

        Line(lines, json =>
        {
            json.WriteBoolean("end", true);
            json.WriteNumber("count", count);
        });
        await to.WriteAsync(lines.WrittenMemory, cancellation);
        await to.FlushAsync(cancellation);
        return new ExportSummary(scan.Revision, count, leased);
    }

    private static void Write(Utf8JsonWriter json, StoreEntry entry)
    {
        json.WriteString("key", entry.Key);
        if (Utf8.IsValid(entry.Value.Span))
        {
            json.WriteString("value", entry.Value.Span);
        }
        else
        {
            json.WriteBase64String("value_base64", entry.Value.Span);
        }

        if (entry.Lease != 0)
        {
            json.WriteString("lease", $"{entry.Lease:x}");
        }
    }

    private static void Line(ArrayBufferWriter<byte> lines, Action<Utf8JsonWriter> members)
    {
        using (var json = new Utf8JsonWriter(lines, Plain))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }

        lines.Write("\n"u8);
    }
}

/// <param name="Keys">All in the file.</param>
/// <param name="Leased">Those of them that had a lease.</param>
internal sealed record ExportSummary(long Revision, long Keys, long Leased);
