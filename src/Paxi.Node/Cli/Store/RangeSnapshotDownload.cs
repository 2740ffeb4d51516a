using System.Globalization;
using System.Runtime.CompilerServices;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Embedded;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>Fetches keys from the <see cref="RangeSnapshotEndpoint"/> of the first replica that sends them.</summary>
/// <param name="client">Connected already. Only a replica of its cluster is accepted.</param>
/// <param name="first">The replica to ask first; null for the nearest.</param>
internal sealed class RangeSnapshotDownload(IClusterAccess cluster, IPaxiClient client, ReplicaId? first)
{
    private const int PageBytes = 256 << 10;

    private string? ClusterId => (client as PaxiClient)?.ClusterId;

    private ReplicaId First => first ?? cluster.Nearest ?? cluster.Settings.Ids[0];

    /// <inheritdoc cref="RangeSnapshotSource"/>
    public IAsyncEnumerable<RangeSnapshotPage> ReadAsync(
        KeyRange range, long minRevision, CancellationToken cancellation) =>
        cluster.Channel is { } admin && cluster.Settings.Replicas.All(static replica => replica.Rest is null)
            ? new EmbeddedRangeSnapshots(
                admin, cluster.Settings.IdsFrom(First).Select(cluster.Settings.Find), ClusterId)
                .ReadAsync(range, minRevision, cancellation)
            : ReadByRestAsync(range, minRevision, cancellation);

    private async IAsyncEnumerable<RangeSnapshotPage> ReadByRestAsync(
        KeyRange range, long minRevision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var http = cluster.CreateHttpClient();
        var target = RangeSnapshotEndpoint.Target(range, minRevision, ClusterId);
        var (id, response, revision) = await OpenAsync(http, target, cancellation);
        using (response)
        {
            using var body = new JournalStreamReader(await response.Content.ReadAsStreamAsync(cancellation));
            for (var hasMore = true; hasMore;)
            {
                (var page, hasMore) = await ReadPageAsync(id, body, revision, cancellation);
                yield return page;
            }
        }
    }

    private static string Reason(Exception problem) => problem switch
    {
        OperationCanceledException => "no answer in time",
        EndOfStreamException or HttpIOException => "connection closed",
        _ => ReplicaApi.Reason(problem),
    };

    private static bool IsOfTheReplica(Exception problem, CancellationToken cancellation) =>
        !cancellation.IsCancellationRequested
        && problem is IOException or HttpRequestException or DeniedException or OperationCanceledException;

    private static async Task<(RangeSnapshotPage Page, bool HasMore)> ReadPageAsync(
        ReplicaId id, JournalStreamReader body, long revision, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(RangeSnapshotReader.PageTimeout);
        try
        {
            var records = new List<JournalWrite>();
            var hasMore = true;
            for (var until = body.RecordBytes + PageBytes; hasMore && body.RecordBytes < until;)
            {
                hasMore = await body.ReadAsync(records, timeout.Token);
            }

            var isInOrder = records.TrueForAll(static record => record.Table == 0);
            var page = new RangeSnapshotPage(revision, records.ConvertAll(RangeSnapshotEndpoint.EntryOf), isInOrder);
            return (page, hasMore);
        }
        catch (Exception problem) when (IsOfTheReplica(problem, cancellation))
        {
            throw new IOException($"{id}: {Reason(problem)}");
        }
    }

    private async Task<(ReplicaId Id, HttpResponseMessage Response, long Revision)> OpenAsync(
        HttpClient http, string target, CancellationToken cancellation)
    {
        var (settings, problems) = (cluster.Settings, new List<string>());
        foreach (var id in settings.IdsFrom(First))
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(2 * RangeSnapshotReader.CatchUpTimeout);
            HttpResponseMessage? response = null;
            try
            {
                var address = new Uri(settings.Find(id).Rest ?? throw new IOException("no http-address"), target);
                response = await http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
                if (response.Headers.TryGetValues(RangeSnapshotEndpoint.RevisionHeader, out var values)
                    && long.TryParse(values.First(), CultureInfo.InvariantCulture, out var revision))
                {
                    (var open, response) = (response, null);
                    return (id, open, revision);
                }

                await JournalDownload.RequireSuccessAsync(response, timeout.Token);
                problems.Add($"{id}: {ReplicaApi.NotAReplica}");
            }
            catch (Exception problem) when (IsOfTheReplica(problem, cancellation))
            {
                problems.Add($"{id}: {Reason(problem)}");
            }
            finally
            {
                response?.Dispose();
            }
        }

        throw new IOException(string.Join("; ", problems));
    }
}
