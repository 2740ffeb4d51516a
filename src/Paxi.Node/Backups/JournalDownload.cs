using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

/// <summary>Fetches a running replica's journal from its <see cref="JournalEndpoint"/>.</summary>
internal static class JournalDownload
{
    private const int CommitBytes = 4 << 20;

    /// <summary>The timeout for each record. Before the first one, the replica may write a checkpoint.</summary>
    private static readonly TimeSpan Timeout = 2 * KeysEndpoint.RequestTimeout;

    /// <exception cref="IOException">The replica did not send all of it, or there is no room for the copy.</exception>
    /// <exception cref="HttpRequestException">The replica cannot be reached.</exception>
    /// <exception cref="JournalException">The copy cannot be written.</exception>
    /// <exception cref="DeniedException">The caller lacks the permission.</exception>
    public static async Task<JournalCopy> FetchAsync(
        PaxiSettings settings, ReplicaAddress replica, CancellationToken cancellation)
    {
        var address = new Uri(
            replica.Rest ?? throw new IOException("it has no http-address; stop it and use --data"),
            JournalEndpoint.Target);
        using var http = RestClient.Create(
            new SocketsHttpHandler(), settings.Access, settings.Tls, connectTimeout: ReplicaApi.CallTimeout);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        JournalCopy? copy = null;
        try
        {
            using var response = await http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            await RequireSuccessAsync(response, timeout.Token);
            copy = JournalCopy.Create(IdentityOf(response, replica));
            using var body = new JournalStreamReader(await response.Content.ReadAsStreamAsync(timeout.Token));
            await FillAsync(copy.Store, body, timeout);
            (var complete, copy) = (copy, null);
            return complete;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("no answer in time");
        }
        finally
        {
            copy?.Dispose();
        }
    }

    public static async Task RequireSuccessAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        if (!response.IsSuccessStatusCode)
        {
            await response.Content.LoadIntoBufferAsync(64 << 10, cancellation);
            var text = await response.Content.ReadAsStringAsync(cancellation);
            throw RestClient.Denial(response, text) is { } denial
                ? new DeniedException(denial)
                : new IOException(ValueText.Show(Encoding.UTF8.GetBytes(text.Trim()), 200));
        }
    }

    private static JournalIdentity IdentityOf(HttpResponseMessage response, ReplicaAddress replica)
    {
        if (Header(JournalEndpoint.IdentityHeader)?.Split(' ', 3) is not [var format, var algorithm, var settings])
        {
            throw new IOException(ReplicaApi.NotAReplica);
        }

        if (Header(KeysEndpoint.ReplicaHeader) is var named && named != replica.Id.ToString())
        {
            throw new IOException($"replica {named} answers at its address");
        }

        return format == $"{JournalIdentity.Format}"
            ? new JournalIdentity(replica.Id, algorithm, settings)
            : throw new IOException($"its journal has format {format}; use the paxi program of its release");

        string? Header(string name) => response.Headers.TryGetValues(name, out var values) ? values.First() : null;
    }

    private static async Task FillAsync(IJournalStore copy, JournalStreamReader body, CancellationTokenSource timeout)
    {
        for (var hasMore = true; hasMore;)
        {
            var records = new List<JournalWrite>();
            var before = body.RecordBytes;

            // The constant stands for the memory of the record itself, so that tiny records also fill a batch.
            while (hasMore && body.RecordBytes - before + (64L * records.Count) < CommitBytes)
            {
                timeout.CancelAfter(Timeout);
                hasMore = await body.ReadAsync(records, timeout.Token);
            }

            var written =
                new TaskCompletionSource<JournalException?>(TaskCreationOptions.RunContinuationsAsynchronously);
            copy.Commit(records, written.SetResult);
            if (await written.Task is { } fault)
            {
                throw fault;
            }
        }
    }
}
