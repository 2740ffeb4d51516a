using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Embedded;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

/// <summary>
/// Backs up a store without scans: a quorum of replicas list their keys, and a client reads each. The lists are stored
/// in temporary files. For about every million keys that it lists, a replica pauses to go through all its keys.
/// </summary>
internal sealed class ListedKeys : IDisposable
{
    private const int Attempts = 3;

    /// <summary>The limit of concurrent reads. Each may return a value of 1 MiB.</summary>
    private const int ReadsAtOnce = 128;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly KeyList[] _lists;
    private readonly AdminChannel? _admin;
    private KeyList[] _quorumLists = [];
    private volatile bool _mayHaveLeases = true;

    private ListedKeys(PaxiSettings settings, AdminChannel? admin)
    {
        _admin = admin;
        _lists = [.. settings.Replicas.Select(replica => new KeyList(replica, admin))];
    }

    public static ExportedKey ToExported(StoreEntry entry) =>
        new(entry.Key, entry.Value.ToArray(), SavedLease.OfSingleKey(entry.Lease))
        {
            Revision = Math.Max(entry.ModRevision, 0),
        };

    /// <exception cref="PaxiFailedException">Too few replicas have listed their keys.</exception>
    /// <exception cref="DeniedException">The caller may not read.</exception>
    public static async Task<ListedKeys> FetchAsync(
        PaxiSettings settings, AdminChannel? admin, CancellationToken cancellation)
    {
        using var http = RestClient.Create(
            new SocketsHttpHandler(), settings.Access, settings.Tls, connectTimeout: ReplicaApi.CallTimeout);
        for (var attempt = 1; ; attempt++)
        {
            var keys = new ListedKeys(settings, admin);
            if (await keys.FetchAsync(http, cancellation) is not { } problem)
            {
                return keys;
            }

            keys.Dispose();
            cancellation.ThrowIfCancellationRequested();
            if (keys._lists.FirstOrDefault(static list => list.IsDenied) is { } denied)
            {
                throw new DeniedException(denied.Problem);
            }

            if (attempt == Attempts)
            {
                throw new PaxiFailedException(Replies.Failed(problem));
            }

            await Task.Delay(RetryDelay, cancellation);
        }
    }

    /// <summary>Reads the listed keys of a range in byte order, and skips those that have no value.</summary>
    /// <exception cref="PaxiException">A key could not be read.</exception>
    public async IAsyncEnumerable<ExportedKey> ReadAsync(
        IPaxiClient client, KeyRange range, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var reads = new Queue<Task<ExportedKey?>>();
        using var names = KeyList.Merge(_quorumLists).Where(key => range.Contains(KeyEncoding.GetBytes(key)))
            .GetEnumerator();
        while (true)
        {
            while (reads.Count < ReadsAtOnce && names.MoveNext())
            {
                reads.Enqueue(ReadAsync(client, new Get(names.Current) { Mode = ReadMode.Log, Timeout = timeout }, cancellation));
            }

            if (!reads.TryDequeue(out var read))
            {
                yield break;
            }

            if (await read is { } entry)
            {
                yield return entry;
            }
        }
    }

    public void Dispose() => Array.ForEach(_lists, static list => list.Dispose());

    private async Task<ExportedKey?> ReadAsync(IPaxiClient client, Get get, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var reply = await SendAsync(client, get, cancellation);
            if (reply.Store is ConditionalResult { Results: [ScanResult scan] })
            {
                return scan.Entries is [var entry] ? ToExported(entry) : null;
            }

            if (reply.Outcome == Outcome.Done)
            {
                return reply.Value is { } value ? new ExportedKey(get.Key, value.ToArray()) : null;
            }

            cancellation.ThrowIfCancellationRequested();
            if (attempt == Attempts)
            {
                throw new PaxiFailedException(Replies.Failed($"key '{get.Key}' was not read: {reply.Error}"));
            }
        }
    }

    /// <summary>Reads in a transaction, to get the key's lease. A store that refuses that has no leases.</summary>
    private async Task<Reply> SendAsync(IPaxiClient client, Get get, CancellationToken cancellation)
    {
        if (_mayHaveLeases)
        {
            var read = new Conditional([], [new Scan(KeyRange.Of(get.Key))], []);
            var reply = await client.SendAsync(read with { Mode = get.Mode, Timeout = get.Timeout }, cancellation);
            if (reply.Store is not StoreRefusal)
            {
                return reply;
            }

            _mayHaveLeases = false;
        }

        return await client.SendAsync(get, cancellation);
    }

    /// <summary>Waits only until enough replicas have answered, so that a stalled one causes no delay.</summary>
    /// <returns>Null on success, or else the reason for the failure.</returns>
    private async Task<string?> FetchAsync(HttpClient http, CancellationToken cancellation)
    {
        using var pendingFetches = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task[] fetches = [.. _lists.Select(list => list.FetchAsync(http, answered: null, pendingFetches.Token))];
        var reason = "none has answered";
        await foreach (var fetch in Task.WhenEach(fetches))
        {
            if (_lists[Array.IndexOf(fetches, fetch)] is not { Quorums: { } quorums } last)
            {
                continue;
            }

            // Only the replicas know the quorums. So a second request, which fetches no keys, asks this replica whether
            // the lists with its quorums cover all keys. The answer has Quorums only if they do.
            KeyList[] sameQuorums = [.. _lists.Where(list => list.Quorums == quorums)];
            using var quorumCheck = new KeyList(last.Replica, _admin);
            await quorumCheck.FetchAsync(http, [.. sameQuorums.Select(static list => list.Replica.Id)], cancellation);
            if (quorumCheck.Quorums == quorums)
            {
                _quorumLists = sameQuorums;
                break;
            }

            reason = quorumCheck.Quorums is null ? quorumCheck.Problem : "the membership is changing";
        }

        await pendingFetches.CancelAsync();
        await Task.WhenAll(fetches);
        var silent = _lists.Where(static list => list.Quorums is null).GroupBy(static list => list.Problem)
            .Select(static same => $"; {string.Join(", ", same.Select(static list => list.Replica.Id))}: {same.Key}");
        return _quorumLists.Length > 0 ? null : $"too few replicas listed their keys: {reason}{string.Concat(silent)}";
    }
}
