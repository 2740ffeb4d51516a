using System.Net.Sockets;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

/// <summary>
/// One replica's key names, for a backup by <see cref="ListedKeys"/>. They are downloaded into a temporary file, in the
/// format of <see cref="KeysEndpoint"/>: each key follows its 16-bit length, and a length of 0 ends the list.
/// </summary>
/// <param name="admin">The channel to a replica without a REST port; null if there is none.</param>
internal sealed class KeyList(ReplicaAddress replica, AdminChannel? admin) : IDisposable
{
    /// <summary>The timeout for each read. The replica may wait for another listing, and then for its roles.</summary>
    private static readonly TimeSpan RequestTimeout = 2 * KeysEndpoint.RequestTimeout;

    private FileStream? _file;

    public ReplicaAddress Replica => replica;

    /// <summary>See <see cref="KeyListing.QuorumsOf"/>. Null until the complete list has arrived.</summary>
    public string? Quorums { get; private set; }

    /// <summary>Why the list is incomplete.</summary>
    public string Problem { get; private set; } = "no answer in time";

    public bool IsDenied { get; private set; }

    /// <summary>Merges the lists in byte order, without duplicates.</summary>
    public static IEnumerable<string> Merge(IEnumerable<KeyList> lists)
    {
        var readersByNextKey = new PriorityQueue<BinaryReader, ObjectKey>();
        foreach (var list in lists)
        {
            list._file!.Position = 0;
            Advance(new BinaryReader(list._file));
        }

        for (var last = default(ObjectKey); readersByNextKey.TryDequeue(out var reader, out var key); last = key)
        {
            Advance(reader);
            if (key != last)
            {
                yield return KeyEncoding.GetString(key.Span);
            }
        }

        void Advance(BinaryReader reader)
        {
            if (reader.ReadUInt16() is > 0 and var length)
            {
                readersByNextKey.Enqueue(reader, new ObjectKey(reader.ReadBytes(length)));
            }
        }
    }

    /// <summary>Downloads the list. It does not throw if the replica is down or the call is cancelled.</summary>
    /// <param name="answered">If set, the call only asks whether these replicas' lists cover all keys.</param>
    public async Task FetchAsync(HttpClient http, ReplicaId[]? answered, CancellationToken cancellation)
    {
        if (replica.Rest is null && admin is null)
        {
            Problem = ReplicaApi.NoHttpAddress;
            return;
        }

        using var idle = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        idle.CancelAfter(RequestTimeout);
        try
        {
            if (replica.Rest is null)
            {
                await SavePagesAsync(await admin!.ConnectAsync(replica, null, cancellation), answered, cancellation);
                return;
            }

            var query = answered is null ? "" : $"?of={string.Join(',', answered)}";
            var address = new Uri(replica.Rest, $"/{KeysEndpoint.Path}{query}");
            using var response = await http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, idle.Token);
            if (!response.IsSuccessStatusCode)
            {
                await response.Content.LoadIntoBufferAsync(64 << 10, idle.Token);
                var body = await response.Content.ReadAsStringAsync(idle.Token);
                var denial = RestClient.Denial(response, body);
                (Problem, IsDenied) = (denial ?? ValueText.Show(Encoding.UTF8.GetBytes(body.Trim()), 200), denial is not null);
            }
            else if (Header(response, KeysEndpoint.ReplicaHeader) is var named && named != replica.Id.ToString())
            {
                Problem = named is null ? ReplicaApi.NotAReplica : $"{ValueText.Escape(named)} answers at its address";
            }
            else
            {
                await SaveAsync(await response.Content.ReadAsStreamAsync(idle.Token), idle);
                Quorums = Header(response, KeysEndpoint.QuorumsHeader);
            }
        }
        catch (OperationCanceledException)
        {
            // The default value of Problem describes this case.
        }
        catch (Exception problem) when (problem is HttpRequestException or SocketException or IOException or UnauthorizedAccessException)
        {
            Problem = ReplicaApi.Reason(problem);
            IsDenied = problem is AdminException { Outcome: AdminOutcome.Denied };
        }
    }

    public void Dispose() => _file?.Dispose();

    private static string? Header(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out var values) ? values.First() : null;

    private async Task SavePagesAsync(AdminConnection connection, ReplicaId[]? answered, CancellationToken cancellation)
    {
        _file = TemporaryFile.Create(bufferSize: 64 << 10);
        using var writer = new BinaryWriter(_file, Encoding.UTF8, leaveOpen: true);
        string? quorums = null;
        for (byte[]? start = []; start is not null;)
        {
            var page = await connection.AskAsync<KeyNames>(
                AdminOperation.ListKeys, new KeyNamesRequest(start, answered), RequestTimeout, cancellation);
            quorums ??= page.Quorums;
            start = page.Quorums == quorums ? page.Next : throw new IOException("its epoch has changed");
            foreach (var key in page.Keys)
            {
                writer.Write((ushort)key.Length);
                writer.Write(key);
            }
        }

        writer.Write((ushort)0);
        writer.Flush();
        Quorums = quorums;
    }

    private async Task SaveAsync(Stream body, CancellationTokenSource idle)
    {
        _file = TemporaryFile.Create(bufferSize: 64 << 10);
        var buffer = new byte[64 << 10];
        for (int length; (length = await body.ReadAsync(buffer, idle.Token)) > 0; idle.CancelAfter(RequestTimeout))
        {
            await _file.WriteAsync(buffer.AsMemory(0, length), idle.Token);
        }

        await _file.FlushAsync(idle.Token);
    }
}
