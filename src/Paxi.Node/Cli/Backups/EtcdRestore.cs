using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Migration;

namespace Paxi.Node.Cli;

/// <summary>Writes the keys and leases of an etcd snapshot to the cluster, for <c>paxi restore</c>.</summary>
internal sealed class EtcdRestore(
    CliContext context, StoreCall call, EtcdSnapshot snapshot, CancellationToken cancellation)
{
    private const int LeasesAtOnce = 256;

    /// <summary>The size limit of the keys and values in one command, unless a single entry is larger.</summary>
    private const int BytesAtOnce = 1 << 20;

    private long _written;

    private string Content => $"{BackupFile.Keys(snapshot.Keys)} and {Counted(snapshot.Leases.Count, "lease")} "
        + $"of etcd at revision {snapshot.Revision}";

    public int Verify()
    {
        WarnOfOmissions();
        var checksum = snapshot.HasChecksum ? "the checksum is correct" : "the file is complete, but has no checksum";
        return call.Done($"{checksum}: {Content}; keys and values have {snapshot.Bytes} bytes", json =>
        {
            json.WriteNumber("keys", snapshot.Keys);
            json.WriteNumber("leases", snapshot.Leases.Count);
            json.WriteNumber("revision", snapshot.Revision);
            json.WriteNumber("bytes", snapshot.Bytes);
            json.WriteBoolean("checksum", snapshot.HasChecksum);
        });
    }

    public async Task<int> RunAsync(ClusterProtocol protocol)
    {
        WarnOfOmissions();
        StoreStatus status;
        try
        {
            if (protocol.HasTotalOrder && await FindOtherWriteAsync() is { } write)
            {
                return call.NotDone(Outcome.Failed, "not restored", $"the cluster has been used: {write}. The snapshot "
                    + "would set revisions back; restore it into a new cluster");
            }

            // The empty write is a probe: a cluster that cannot restore refuses it before anything has changed.
            await WriteAsync([]);
        }
        catch (PaxiException fault)
        {
            var hasNoOrder = fault.Reply.Store is StoreRefusal { Fault: StoreFault.NoOrder };
            return call.NotDone(fault.Reply.Outcome, "not restored", hasNoOrder
                ? "the revisions of etcd need a protocol with a total order; restore into a cluster of paxos"
                : fault.Reply.Error);
        }

        try
        {
            await WriteAllAsync(snapshot.EntriesOf(0));

            // A lease starts to expire when it is granted, so leases and their keys come last.
            foreach (var leases in snapshot.Leases.Chunk(LeasesAtOnce))
            {
                await Task.WhenAll(leases.Select(lease => StartLeaseAsync(lease.Key, lease.Value)));
                await WriteAllAsync(leases.SelectMany(lease => snapshot.EntriesOf(lease.Key)));
            }

            status = (StoreStatus)await SendAsync(new GetStoreStatus { Mode = ReadMode.Log });
        }
        catch (PaxiFailedException fault) when (fault.FailureKind == FailureKind.PermissionDenied && _written == 0)
        {
            return call.Stopped(Outcome.Failed, 0, BackupFile.Keys(snapshot.Keys), fault.Reply.Error, WriteCount);
        }
        catch (PaxiException fault)
        {
            return Stopped(fault.Reply);
        }
        catch (Exception problem) when (problem is InvalidDataException or IOException)
        {
            return Stopped(Replies.Failed($"the file was verified, but cannot be read again: {problem.Message}"));
        }

        if (status.Keys != snapshot.Keys)
        {
            var cause = status.Keys < snapshot.Keys
                ? "Keys are missing because their leases have expired during the restore."
                : "A client has written during the restore; stop the clients, and restore into a new cluster.";
            context.Error.WriteLine(
                $"warning: The store has {BackupFile.Keys(status.Keys)}, and the file {snapshot.Keys}. {cause}");
        }

        var revision = status.Revision;
        var later = revision == snapshot.Revision ? "" : $"; the store continues at revision {revision}";
        return call.Done($"restored {Content}{later}", json =>
        {
            WriteCount(json);
            json.WriteNumber("leases", snapshot.Leases.Count);
            json.WriteNumber("revision", revision);
        });
    }

    private static string Counted(int count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private int Stopped(Reply reply) =>
        call.Stopped(reply.Outcome, _written, BackupFile.Keys(snapshot.Keys), RestoreAdvice.After(reply), WriteCount);

    private void WriteCount(Utf8JsonWriter json) => json.WriteNumber("restored", _written);

    private void WarnOfOmissions()
    {
        if (snapshot.Access.Users + snapshot.Access.Roles > 0)
        {
            context.Error.WriteLine($"warning: The file has {Counted(snapshot.Access.Users, "user")} and "
                + $"{Counted(snapshot.Access.Roles, "role")}, which are not restored. Without paxi.access, every "
                + "client can read and write all keys. This configuration gives the users the same keys:");
            foreach (var line in snapshot.Access.Configuration())
            {
                context.Error.WriteLine(line);
            }
        }

        if (snapshot.Orphans > 0)
        {
            context.Error.WriteLine($"warning: The lease of {BackupFile.Keys(snapshot.Orphans)} is not in the file. "
                + "Such keys are restored without a lease, and do not expire.");
        }
    }

    /// <summary>Looks for a sign that a client has written to the cluster, and describes it.</summary>
    /// <returns>Null if the store holds only what an earlier attempt with this file can have left.</returns>
    private async Task<string?> FindOtherWriteAsync()
    {
        var (scan, withoutLease) = (new Scan(KeyRange.All) { KeysOnly = true, Mode = ReadMode.Log }, 0);
        ScanResult page;
        do
        {
            page = (ScanResult)await SendAsync(scan);
            if (page.Entries.FirstOrDefault(entry => !snapshot.Contains(entry)) is { } other)
            {
                return $"the key {Inputs.Quote(other.Key)} was not written from this file";
            }

            withoutLease += page.Entries.Count(static entry => entry.Lease == 0);
            scan = page.HasMore ? scan with { Range = scan.Range.After(page.Entries[^1].Key) } : scan;
        }
        while (page.HasMore);

        // An earlier attempt can pass the file's revision only when a lease expires, and by then it has written all
        // keys without a lease.
        return page.Revision > snapshot.Revision && withoutLease < snapshot.KeysWithoutLease
            ? $"it is at revision {page.Revision}, after the file's {snapshot.Revision}, and lacks keys of the file"
            : null;
    }

    private async Task WriteAllAsync(IEnumerable<StoreEntry> entries)
    {
        var (batch, bytes) = (new List<StoreEntry>(), 0);
        foreach (var entry in entries)
        {
            // A character of a key takes up to three bytes.
            var size = (3 * entry.Key.Length) + entry.Value.Length;
            if (batch.Count == RestoreEntries.MaxEntries || (batch.Count > 0 && bytes + size > BytesAtOnce))
            {
                await WriteAsync(batch);
                (batch, bytes) = ([], 0);
            }

            batch.Add(entry);
            bytes += size;
        }

        if (batch.Count > 0)
        {
            await WriteAsync(batch);
        }
    }

    private async Task WriteAsync(List<StoreEntry> entries)
    {
        await SendAsync(new RestoreEntries(snapshot.Revision, entries));
        _written += entries.Count;
    }

    /// <summary>A lease that an earlier attempt has granted gets its full time again.</summary>
    private async Task StartLeaseAsync(long id, TimeSpan timeToLive)
    {
        var grant = new GrantLease(timeToLive) { Id = id };
        if (await SendAsync(grant, StoreFault.LeaseExists) is StoreRefusal
            && ((RenewResult)await SendAsync(new RenewLeases([id]))).TimesToLive[0] == TimeSpan.Zero)
        {
            await SendAsync(new RevokeLease(id), StoreFault.NoSuchLease);
            await SendAsync(grant, StoreFault.LeaseExists);
        }
    }

    /// <param name="expected">A refusal that is returned instead of thrown.</param>
    /// <exception cref="PaxiException">The command did not succeed.</exception>
    private async Task<StoreResult> SendAsync(StoreCommand command, StoreFault? expected = null)
    {
        var reply = await RepeatedWrite.SendAsync(async () =>
        {
            var attempt = await call.Client.SendAsync(command with { Timeout = call.Timeout }, cancellation);
            return attempt.Store is StoreRefusal refusal && refusal.Fault == expected
                ? attempt with { Outcome = Outcome.Done }
                : attempt;
        }, cancellation);
        return reply.Outcome switch
        {
            Outcome.Done => reply.Store!,
            Outcome.Failed => throw new PaxiFailedException(reply),
            _ => throw new PaxiUnknownOutcomeException(reply),
        };
    }
}
