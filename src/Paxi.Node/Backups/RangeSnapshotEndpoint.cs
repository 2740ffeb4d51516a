using System.Buffers.Binary;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

// A large backup of one revision comes from one replica, and its keys may not be sorted. It fails if the target reads
// nothing for 30 s, or if the values that change before they are sent exceed an eighth of the replica's memory.

/// <summary>
/// <c>/_paxi/keys?from=state</c>: sends keys and values of one revision, which the header <c>Paxi-Revision</c> names.
/// The body is a <see cref="JournalStream"/> with one record for each key.
/// <code>
/// query := from=state, start=HEX, end=HEX (a KeyRange), revision=N (the lowest), cluster=ID (optional)
/// table := 0 for a key in order | 1 for one that is sent ahead of its order
/// key   := lease i64, key
/// </code>
/// </summary>
/// <param name="clusterId">Returns this node's cluster ID.</param>
internal sealed class RangeSnapshotEndpoint(RangeSnapshotSource source, Func<ulong> clusterId)
{
    public const string RevisionHeader = "Paxi-Revision";

    public static bool Serves(RestPath path) => path.Segment == KeysEndpoint.Path && path.Parameter("from") == "state";

    public static string Target(KeyRange range, long minRevision, string? cluster) =>
        $"/{KeysEndpoint.Path}?from=state&start={Convert.ToHexString(range.Start.Span)}"
        + $"&end={Convert.ToHexString(range.End.Span)}&revision={Answers.Number(minRevision)}"
        + (cluster is null ? "" : $"&cluster={cluster}");

    /// <exception cref="IOException">The record does not have this endpoint's format.</exception>
    public static RangeSnapshotEntry EntryOf(JournalWrite record) => record.Key.Length <= sizeof(long)
        ? throw new IOException("its answer has a record without a key")
        : new RangeSnapshotEntry(
            KeyEncoding.GetString(record.Key.Span[sizeof(long)..]), record.Value,
            BinaryPrimitives.ReadInt64LittleEndian(record.Key.Span));

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        var own = DeploymentIdentity.Show(clusterId());
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
        }
        else if (Query(path) is not var (range, revision))
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                $"use {Target(KeyRange.All, 1, null)}, with the range in hexadecimal and a revision of at least 1");
        }
        else if (path.Parameter("cluster") is { } wanted && wanted != own)
        {
            await Answers.TextAsync(context, StatusCodes.Status409Conflict, $"cluster ID mismatch: it has {own}");
        }
        else if (!HttpMethods.IsHead(context.Request.Method))
        {
            await SendAsync(context, range, revision);
        }
    }

    /// <summary>Null if the query is invalid.</summary>
    public static (KeyRange Range, long Revision)? Query(RestPath path)
    {
        try
        {
            return path.Parameter("start") is { } start && path.Parameter("end") is { } end
                && long.TryParse(path.Parameter("revision"), CultureInfo.InvariantCulture, out var revision)
                && revision > 0
                ? (new KeyRange(Convert.FromHexString(start), Convert.FromHexString(end)), revision)
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static JournalWrite RecordOf(RangeSnapshotEntry entry, bool isInOrder)
    {
        var key = new byte[sizeof(long) + KeyEncoding.GetByteCount(entry.Key)];
        BinaryPrimitives.WriteInt64LittleEndian(key, entry.Lease);
        KeyEncoding.GetBytes(entry.Key, key.AsSpan(sizeof(long)));
        return JournalWrite.Put(isInOrder ? (byte)0 : (byte)1, key, entry.Value);
    }

    private async Task SendAsync(HttpContext context, KeyRange range, long minRevision)
    {
        var response = context.Response;
        string? problem = null;
        try
        {
            await foreach (var page in source(range, minRevision, context.RequestAborted))
            {
                if (!response.HasStarted)
                {
                    response.ContentType = "application/octet-stream";
                    response.Headers[RevisionHeader] = Answers.Number(page.Revision);
                }

                foreach (var entry in page.Entries)
                {
                    JournalStream.Write(response.BodyWriter, RecordOf(entry, page.IsInOrder));
                }

                await JournalEndpoint.FlushAsync(context);
            }
        }
        catch (IOException failure) when (!context.RequestAborted.IsCancellationRequested)
        {
            if (!response.HasStarted)
            {
                await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, failure.Message);
                return;
            }

            problem = failure.Message;
        }

        JournalStream.WriteEnd(response.BodyWriter, problem);
        await JournalEndpoint.FlushAsync(context);
    }
}
