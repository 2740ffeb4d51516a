using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>Writes the keys of a file, for an import or a restore, to a cluster or to its initial state.</summary>
/// <param name="send">Sends a command once.</param>
/// <param name="protocol">The protocol of the cluster.</param>
internal sealed class KeyImport(
    CliContext context, Func<Command, Task<Reply>> send, ClusterProtocol protocol, ExportSource source,
    ExportSummary summary, HolderImport holders, CancellationToken cancellation)
{
    private readonly JournalMarkers _markers = new(context, send, cancellation);

    /// <summary>
    /// Whether a transaction may write many keys. That needs revisions and a total order. Without the order, it would
    /// move its keys to one owner, and could not span placement rules.
    /// </summary>
    public required bool WritesBatches { get; init; }

    public ImportCounts Counts { get; private set; } = ImportCounts.None;

    public bool HasWritten => Counts.Written > 0 || _markers.HasWritten;

    /// <returns>The reply that has stopped the writes; null if all keys are written or skipped.</returns>
    public async Task<Reply?> RunAsync()
    {
        if (protocol.HasTotalOrder && await _markers.SetAsync(source.Needs) is { } markerFailure)
        {
            return markerFailure;
        }

        var window = new WriteWindow(summary.Keys, Start);
        var stop = await window.WriteAsync(source);
        Counts = new(window.Done - holders.Skipped, holders.Skipped, holders.SkippedOfLocks, holders.Summary);
        return stop ?? await _markers.RemoveAsync();
    }

    private IEnumerable<StartedWrite> Start(ExportedKey[] batch)
    {
        var puts = new List<Put>();
        foreach (var entry in batch)
        {
            if (HolderImport.Takes(entry))
            {
                yield return new(holders.WriteAsync(entry));
            }
            else if (!WritesBatches)
            {
                yield return new(RepeatAsync(new Set(entry.Key, entry.Value)));
            }
            else if (OffsetImport.Takes(entry))
            {
                yield return new(RepeatAsync(OffsetImport.CommandFor(entry, DateTimeOffset.UtcNow)));
            }
            else
            {
                puts.Add(new Put(entry.Key, entry.Value));
            }
        }

        if (puts.Count > 0)
        {
            yield return new(RepeatAsync(new Conditional([], [.. puts], [])), puts.Count);
        }
    }

    private Task<Reply> RepeatAsync(Command command) => RepeatedWrite.SendAsync(() => send(command), cancellation);
}

/// <param name="Written">How many keys of the file are known to be written.</param>
/// <param name="Skipped">How many keys were left as they are.</param>
/// <param name="Summary">Follows the count of written keys in a summary.</param>
internal sealed record ImportCounts(long Written, long Skipped, long SkippedOfLocks, string Summary)
{
    public static ImportCounts None { get; } = new(0, 0, 0, "");

    /// <param name="name">The name for <see cref="Written"/>.</param>
    public void Write(Utf8JsonWriter json, string name, ExportSummary file)
    {
        json.WriteNumber(name, Written);
        json.WriteNumber("leased", file.Leased);
        json.WriteNumber("locks", SkippedOfLocks);
        json.WriteNumber("skipped", Skipped);
    }
}
