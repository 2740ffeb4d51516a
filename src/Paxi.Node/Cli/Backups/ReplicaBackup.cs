using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;
using Paxi.Protocols;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>backup --read any</c> and <c>backup --data</c>. Both get a private copy of one replica's journal, replay it, and
/// save the resulting keys.
/// </summary>
internal sealed class ReplicaBackup(
    CliContext context, StoreCall call, BackupFile target, CancellationToken cancellation)
{
    /// <summary>Saves the given replica, or else the first that answers and has keys.</summary>
    public async Task<int> FromRunningAsync(IClusterAccess cluster, ReplicaId? only)
    {
        await cluster.FollowVotersAsync(cancellation);
        var (settings, problems) = (cluster.Settings, new List<string>());
        foreach (var id in only is { } one ? [one] : settings.IdsFrom(cluster.Nearest ?? settings.Ids[0]))
        {
            JournalReplay replay;
            try
            {
                replay = await ReplayAsync(await JournalDownload.FetchAsync(settings, settings.Find(id), cancellation));
            }
            catch (Exception problem) when (IsReadFailure(problem) || problem is HttpRequestException)
            {
                problems.Add($"{id}: {(problem is JournalException ? problem.Message : ReplicaApi.Reason(problem))}");
                continue;
            }

            // A lost replica's address may belong to another cluster by now.
            if (settings.Section.GetString("client.cluster-id") is var wanted and not ("first-seen" or "any")
                && !wanted.Equals(replay.ClusterId, StringComparison.OrdinalIgnoreCase))
            {
                problems.Add($"{id}: cluster ID mismatch: it has {replay.ClusterId ?? "none"}, not {wanted}");
                continue;
            }

            return await SaveAsync(replay, isStopped: false);
        }

        return call.NotDone(Outcome.Failed, "not written",
            $"{string.Join("; ", problems)}. For a stopped replica, use --data DIR");
    }

    /// <param name="data">A replica's directory, or the directory that was given to <c>paxi server --data</c>.</param>
    /// <exception cref="UsageException">It is neither, or the file is to be written inside it.</exception>
    public async Task<int> FromDirectoryAsync(string data, ReplicaId? id)
    {
        JournalReplay replay;
        var directory = data;
        try
        {
            directory = FindJournal(data, id);
            replay = await ReplayAsync(await Task.Run(() => JournalCopy.Of(directory, cancellation), cancellation));
        }
        catch (Exception problem) when (IsReadFailure(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{directory}: {problem.Message}");
        }

        return id is null || id == replay.Identity.Replica
            ? await SaveAsync(replay, isStopped: true)
            : throw new UsageException($"--id {id}: {directory} belongs to replica {replay.Identity.Replica}");
    }

    private static bool IsReadFailure(Exception problem) =>
        problem is IOException or UnauthorizedAccessException or JournalException;

    private string FindJournal(string data, ReplicaId? id)
    {
        string[] found = !Directory.Exists(data) ? []
            : JournalCopy.IsJournal(data) ? [data]
            : [.. Directory.GetDirectories(data, id?.ToString() ?? "*").Where(JournalCopy.IsJournal).Order()];
        if (found is not [var directory])
        {
            throw new UsageException(found.Length == 0
                ? $"--data must be a replica's directory; {data} has no journal{(id is null ? "" : $" of {id}")}"
                : $"--data {data} has the replicas {string.Join(", ", found.Select(Path.GetFileName))}; "
                    + "choose one with --id");
        }

        var targetPath = target.Path is { } path ? Path.GetFullPath(path) : null;
        for (var ancestor = targetPath; ancestor is not null; ancestor = Path.GetDirectoryName(ancestor))
        {
            if (Files.AreSame(ancestor, Path.TrimEndingDirectorySeparator(directory)))
            {
                throw new UsageException($"FILE must be outside of {directory}, which a backup never changes");
            }
        }

        return directory;
    }

    /// <summary>Deletes the copy afterwards. An empty replica fails, so it never replaces a useful backup.</summary>
    private async Task<JournalReplay> ReplayAsync(JournalCopy copy)
    {
        using (copy)
        {
            var protocol = ProtocolList.All.FirstOrDefault(known => known.Name == copy.Identity.Algorithm)
                ?? throw new JournalException($"this program has no protocol {copy.Identity.Algorithm}");
            using var journal = new CancellableJournal(copy.Store, cancellation);
            var replay = await Task.Run(() => JournalReplay.Run(protocol, journal, copy.Identity), cancellation);
            return replay.Count > 0 ? replay : throw new JournalException("it holds no keys");
        }
    }

    private async Task<int> SaveAsync(JournalReplay replay, bool isStopped)
    {
        var entries = replay.Entries().Select(entry =>
            new ExportedKey(entry.Key, entry.Value, new SavedLease(entry.Lease, replay.TimeToLiveOf(entry.Lease)))
            {
                CreateRevision = entry.Lease == 0 ? 0 : replay.CreateRevisionOf(entry.Key),
            });
        ExportSummary summary;
        try
        {
            summary = await target.WriteAsync(file => ExportFile.WriteAsync(
                entries.ToAsyncEnumerable(), replay.Revision, file, isSealed: true,
                () => Task.FromResult(ClusterFloors.OriginOf(replay)), limits: null, cancellation), cancellation);
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{target}: {Files.Reason(problem)}");
        }

        string[] warnings = [.. Warnings(replay, isStopped)];
        var source = $"replica {replay.Identity}{(replay.ClusterId is { } cluster ? $" of cluster {cluster}" : "")}";
        var line = $"saved {BackupFile.Keys(summary.Keys)} from {source}{BackupFile.Leased(summary)}";
        var status = call.Saved(line, isOutputTaken: target.Path is null, json =>
        {
            json.WriteNumber("keys", summary.Keys);
            json.WriteNumber("leased", summary.Leased);
            json.WriteBoolean("one_instant", false);
            json.WriteBoolean(ExportFile.WholeTransactions, summary.HasWholeTransactions);
            json.WriteNumber("revision", summary.Revision);
            json.WriteString("replica", replay.Identity.Replica.ToString());
            json.WriteString("cluster_id", replay.ClusterId);
            json.WriteNumber("undecided", replay.Undecided);
            json.WriteNumber("skipped", replay.Skipped);
            json.WriteStartArray("warnings");
            Array.ForEach(warnings, json.WriteStringValue);
            json.WriteEndArray();
        });
        Array.ForEach(warnings, warning => context.Error.WriteLine($"warning: {warning}"));
        return status;
    }

    private static IEnumerable<string> Warnings(JournalReplay replay, bool isStopped)
    {
        var id = replay.Identity.Replica;
        yield return $"No quorum confirmed this backup. Writes that {id} had not received are missing, "
            + "even if they were acknowledged.";
        if (replay.Undecided > 0)
        {
            yield return $"It includes {Entries(replay.Undecided)} that the journal does not mark as decided, "
                + "so it may have writes that were never acknowledged.";
        }

        if (replay.HasDamagedEntry)
        {
            yield return $"A log entry of {id} is damaged, so its writes and the later ones are missing.";
        }

        if (replay.Skipped > 0)
        {
            yield return $"It leaves out {Entries(replay.Skipped)}, because {id} lacks an earlier entry.";
        }

        if (isStopped && ProtocolList.Find(replay.Identity.Algorithm).CheckpointRole is not null)
        {
            yield return $"Writes that {id} did not vote on, such as those of other zones, are missing "
                + "if they came after its last checkpoint.";
        }

        if (replay.Limitation is { } limitation)
        {
            yield return limitation;
        }

        static string Entries(long count) => count == 1 ? "1 log entry" : $"{count} log entries";
    }

    /// <summary>Lets Ctrl-C end a long replay, so that the temporary copy is deleted.</summary>
    private sealed class CancellableJournal(IJournalStore journal, CancellationToken cancellation) : IJournalStore
    {
        public bool IsVolatile => journal.IsVolatile;

        public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default) =>
            journal.Read(table, from).Select(UnlessCancelled);

        public IEnumerable<KeyValuePair<byte[], byte[]>> ReadRange(
            byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, bool waits) =>
            journal.ReadRange(table, from, until, waits).Select(UnlessCancelled);

        public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done) =>
            throw new NotSupportedException("a replay does not write");

        public void Dispose()
        {
            // The journal belongs to its copy.
        }

        private KeyValuePair<byte[], byte[]> UnlessCancelled(KeyValuePair<byte[], byte[]> record)
        {
            cancellation.ThrowIfCancellationRequested();
            return record;
        }
    }
}
