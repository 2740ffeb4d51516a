using System.Runtime.CompilerServices;
using Akka.Persistence;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using static Paxi.Persistence.StoredFormat;

namespace Paxi.Persistence;

/// <summary>The snapshots of one persistence ID in the store.</summary>
/// <remarks>
/// <code>
/// snapshots/NAME       the format, the total length and the first chunk of a complete snapshot
/// chunks/NAME/OFFSET   each further chunk
/// uploads/NAME         present while the chunks are written
/// </code>
/// NAME is SEQUENCE-TICKS-RANDOM, which is new for each save. So no old versions use quota, and a delayed deletion
/// cannot remove a later snapshot. Writing a chunk, committing and aborting all require the upload key, and the last
/// two delete it. Every chunk therefore belongs to a snapshot or an upload, in whatever order commands arrive.
/// </remarks>
internal sealed class SnapshotSet(IPaxiClient client, string prefix, string persistenceId)
{
    /// <summary>A snapshot is deleted in one transaction, which may remove at most 128 MiB.</summary>
    public const int MaxBytes = 100 << 20;

    private const int ChunkBytes = 512 << 10;
    private const int NamesPerPage = 64;
    private const int LoadAttempts = 5;

    private readonly string _snapshots = $"{prefix}snapshots/";
    private readonly string _uploads = $"{prefix}uploads/";

    /// <summary>Replaces a snapshot with the same sequence number.</summary>
    public async Task SaveAsync(SnapshotMetadata metadata, Payload payload, CancellationToken cancellation)
    {
        var (first, bytes) = Encode(payload);
        var name = $"{Sortable(metadata.SequenceNr)}-{Sortable(metadata.Timestamp.Ticks)}-{Guid.NewGuid():N}";
        await AbortUploadsAsync(cancellation).ConfigureAwait(false);
        var same = new Scan(Snapshots(metadata.SequenceNr, metadata.SequenceNr)) { KeysOnly = true };
        var replaced = await client.ScanPageAsync(same, cancellation).ConfigureAwait(false);

        // A delayed commit must not replace a later one. The timestamps cannot decide that, because clocks differ.
        var isLatest =
            new Condition(same.Range, EntryField.ModRevision, Relation.Less) { Number = replaced.Revision + 1 };
        StoreOperation[] commit =
            [.. replaced.Entries.SelectMany(entry => Removal(entry.Key)), new Put(_snapshots + name, first)];
        if (bytes.Length <= ChunkBytes)
        {
            await WriteAsync([isLatest], commit, cancellation).ConfigureAwait(false);
            return;
        }

        var upload = _uploads + name;
        var isUploading = Condition.Present(upload);
        try
        {
            await client.PutAsync(new Put(upload, ReadOnlyMemory<byte>.Empty), cancellation).ConfigureAwait(false);
            for (var offset = ChunkBytes; offset < bytes.Length; offset += ChunkBytes)
            {
                var chunk = new Put(ChunksOf(upload) + Sortable(offset), ChunkAt(bytes, offset));
                await WriteAsync([isUploading], [chunk], cancellation).ConfigureAwait(false);
            }

            await WriteAsync([isUploading, isLatest], [.. commit, new DeleteRange(isUploading.Range)], cancellation)
                .ConfigureAwait(false);
        }
        catch
        {
            // If this fails too, the next save or deletion removes the chunks.
            await RemoveAsync(upload, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>A damaged snapshot is an error, because the events since an older one may be deleted.</summary>
    public async Task<(SnapshotMetadata Metadata, Payload Payload)?> LoadAsync(
        SnapshotSelectionCriteria criteria, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var key = await FindAsync(criteria, cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false);
            if (key is null)
            {
                return null;
            }

            try
            {
                if (await ReadAsync(key, cancellation).ConfigureAwait(false) is { } payload)
                {
                    return (MetadataOf(key), payload);
                }
            }
            catch (WireFormatException fault)
            {
                throw Unreadable(key, fault.Message);
            }

            if (attempt == LoadAttempts)
            {
                throw Unreadable(key, "a chunk is missing, or another writer keeps replacing the snapshot");
            }
        }
    }

    /// <returns>The sequence number of the snapshot that a load would return, or null.</returns>
    public async Task<long?> FindLatestAsync(SnapshotSelectionCriteria criteria, CancellationToken cancellation) =>
        await FindAsync(criteria, cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false) is { } key
            ? MetadataOf(key).SequenceNr
            : null;

    public async Task DeleteAsync(SnapshotSelectionCriteria criteria, CancellationToken cancellation)
    {
        await AbortUploadsAsync(cancellation).ConfigureAwait(false);
        await foreach (var key in FindAsync(criteria, cancellation).ConfigureAwait(false))
        {
            await RemoveAsync(key, cancellation).ConfigureAwait(false);
        }
    }

    private static ReadOnlyMemory<byte> ChunkAt(ReadOnlyMemory<byte> bytes, int offset) =>
        bytes.Slice(offset, Math.Min(ChunkBytes, bytes.Length - offset));

    private (ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> All) Encode(Payload payload)
    {
        var (first, all) = (new WireWriter(), new WireWriter());
        payload.Write(all);
        if (all.Length > MaxBytes)
        {
            throw new NotSupportedException($"The snapshot of '{persistenceId}' has {all.Length} bytes, "
                + $"but the limit is {MaxBytes}. Divide the state among several actors.");
        }

        first.Byte(Number);
        first.VarInt(all.Length);
        first.Raw(ChunkAt(all.WrittenMemory, 0).Span);
        return (first.WrittenMemory, all.WrittenMemory);
    }

    /// <returns>Null if a key is absent, as happens when the snapshot is deleted or replaced meanwhile.</returns>
    private async Task<Payload?> ReadAsync(string key, CancellationToken cancellation)
    {
        if (await client.GetEntryAsync(key, cancellation).ConfigureAwait(false) is not { } first)
        {
            return null;
        }

        var header = Open(first.Value);
        var length = header.VarInt();
        var bytes = new WireWriter((int)Math.Clamp(length, 1, MaxBytes));
        bytes.Raw(first.Value.Span[header.Position..]);
        while (bytes.Length < length)
        {
            var next = ChunksOf(key) + Sortable(bytes.Length);
            var chunk = await client.GetEntryAsync(next, cancellation).ConfigureAwait(false);
            if (chunk is not { Value.IsEmpty: false })
            {
                return null;
            }

            bytes.Raw(chunk.Value.Span);
        }

        var reader = new WireReader(bytes.WrittenMemory);
        var payload = Payload.Read(ref reader);
        return reader.End ? payload : throw new WireFormatException("bytes follow the snapshot");
    }

    /// <summary>The keys of the matching snapshots, from the highest sequence number down.</summary>
    private async IAsyncEnumerable<string> FindAsync(
        SnapshotSelectionCriteria criteria, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var range = Snapshots(criteria.MinSequenceNr, criteria.MaxSequenceNr);
        for (var hasMore = criteria.MaxSequenceNr >= Math.Max(criteria.MinSequenceNr, 0); hasMore;)
        {
            var scan = new Scan(range) { KeysOnly = true, Descending = true, Limit = NamesPerPage };
            var page = await client.ScanPageAsync(scan, cancellation).ConfigureAwait(false);
            hasMore = page.HasMore;
            foreach (var entry in page.Entries)
            {
                range = range with { End = KeyRange.Of(entry.Key).Start };
                var time = MetadataOf(entry.Key).Timestamp;
                if (time <= criteria.MaxTimeStamp && time >= criteria.MinTimestamp.GetValueOrDefault())
                {
                    yield return entry.Key;
                }
            }
        }
    }

    /// <summary>Removes unfinished uploads. If another node is still writing one, its save fails.</summary>
    private async Task AbortUploadsAsync(CancellationToken cancellation)
    {
        await foreach (var upload in client.ScanAsync(_uploads, cancellationToken: cancellation).ConfigureAwait(false))
        {
            await RemoveAsync(upload.Key, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Removes a snapshot, or an upload unless it was committed.</summary>
    private async Task RemoveAsync(string key, CancellationToken cancellation) =>
        await client.TransactIfAsync([Condition.Present(key)], Removal(key), [], cancellation).ConfigureAwait(false);

    private StoreOperation[] Removal(string key) =>
        [new DeleteRange(KeyRange.Of(key)), new DeleteRange(KeyRange.Prefix(ChunksOf(key)))];

    private async Task WriteAsync(Condition[] when, StoreOperation[] then, CancellationToken cancellation)
    {
        if (!(await client.TransactIfAsync(when, then, [], cancellation).ConfigureAwait(false)).Succeeded)
        {
            throw new InvalidOperationException($"The snapshot of '{persistenceId}' was not stored, because another "
                + "writer has changed its snapshots at the same time. Run one actor for each persistence ID.");
        }
    }

    private SnapshotMetadata MetadataOf(string key) =>
        key[_snapshots.Length..].Split('-') is [var sequence, var time, _]
        && ParseNumber(time, key) is var ticks && ticks <= DateTime.MaxValue.Ticks
            ? new SnapshotMetadata(persistenceId, ParseNumber(sequence, key), new DateTime(ticks, DateTimeKind.Utc))
            : throw Unreadable(key, "it is not the name of a snapshot");

    private string ChunksOf(string key) => $"{prefix}chunks{key[key.LastIndexOf('/')..]}/";

    private KeyRange Snapshots(long from, long to) =>
        KeyRange.Between(_snapshots + Sortable(from), _snapshots + After(to));
}
