using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Xunit;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>
/// A member of etcd or of Paxi. IDs and terms differ between the two, so this checks them by the same rules and then
/// replaces their values.
/// </summary>
internal sealed class ComparedMember(string url, CancellationToken timeout) : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private ulong _id;

    public GrpcChannel Channel { get; } = GrpcChannel.ForAddress(url, new GrpcChannelOptions
    {
        HttpHandler = new SocketsHttpHandler { UseProxy = false },
        InitialReconnectBackoff = RetryDelay,
        MaxReconnectBackoff = RetryDelay,
    });

    public ulong ClusterId { get; private set; }

    /// <summary>The lowest term that the next response may have.</summary>
    public ulong Term { get; private set; } = 1;

    /// <summary>Waits for the list of members, which is all that Patroni asks for after an outage.</summary>
    public Task ConnectAsync() => UntilConnectedAsync(async () =>
    {
        var list = await new Cluster.ClusterClient(Channel).MemberListAsync(new(), cancellationToken: timeout);
        _id = _id != 0 ? _id : list.Members.Single(member => member.ClientURLs.Contains(url)).ID;
        Comparable(list);
    });

    /// <summary>Also removes the headers of nested transactions, which etcd leaves empty.</summary>
    public string Comparable(IMessage response)
    {
        var header = HeaderOf(response);
        ClusterId = ClusterId != 0 ? ClusterId : header.ClusterId;
        Assert.True(header.ClusterId == ClusterId && header.MemberId == _id && header.RaftTerm >= Term,
            $"Expected cluster {ClusterId}, member {_id} and at least term {Term} from {url}: {response}");
        Term = header.RaftTerm;
        var text = Regex.Replace($"{response}", """(?<="(clusterId|memberId|raftTerm)": ")\d+""", "set");
        return Regex.Replace(text, """(?<="responseTxn": {) "header": {[^}]*},?""", "");
    }

    public static ResponseHeader HeaderOf(IMessage response) =>
        (ResponseHeader)response.Descriptor.FindFieldByName("header").Accessor.GetValue(response);

    /// <summary>Returns the events up to a put of that key. It resumes the watch if the member restarts.</summary>
    public async Task<List<string>> WatchAsync(WatchCreateRequest create, ByteString lastKey)
    {
        var (events, term, request) = (new List<string>(), Term, new WatchRequest { CreateRequest = create.Clone() });
        await UntilConnectedAsync(async () =>
        {
            using var call = new Watch.WatchClient(Channel).Watch(cancellationToken: timeout);
            await call.RequestStream.WriteAsync(request, timeout);
            await foreach (var response in call.ResponseStream.ReadAllAsync(timeout))
            {
                Assert.False(response.Canceled, $"{response}");
                foreach (var change in response.Events)
                {
                    var header = response.Header;
                    Assert.Equal((ClusterId, _id), (header.ClusterId, header.MemberId));
                    Assert.True(header.RaftTerm >= term && header.Revision >= change.Kv.ModRevision, $"{header}");
                    events.Add($"{change}");
                    request.CreateRequest.StartRevision = change.Kv.ModRevision + 1;
                    if (change.Kv.Key == lastKey && change.Kv.Version > 0)
                    {
                        return;
                    }
                }
            }
        });
        return events;
    }

    public void Dispose() => Channel.Dispose();

    private async Task UntilConnectedAsync(Func<Task> call)
    {
        while (true)
        {
            try
            {
                await call();
                return;
            }
            catch (Exception fault) when (fault is IOException or OperationCanceledException
                or RpcException { StatusCode: StatusCode.Unavailable or StatusCode.Cancelled }
                or RpcException { Status.DebugException: not null })
            {
                await Task.Delay(RetryDelay, timeout);
            }
        }
    }
}
