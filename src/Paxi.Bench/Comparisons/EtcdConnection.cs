using System.Reflection;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.Node.Etcd.Messages;
using LockClient = Paxi.Node.Etcd.Messages.Locks.Lock.LockClient;
using UInt64Value = Google.Protobuf.WellKnownTypes.UInt64Value;

namespace Paxi.Bench.Comparisons;

/// <summary>
/// A Grpc.Net.Client channel to one server of etcd's v3 API, with the generated clients of its services. The channel
/// connects on the first call and does not retry calls.
/// </summary>
internal sealed class EtcdConnection : IDisposable
{
    /// <summary>A watch response that reports many expired leases can exceed the default of 4 MiB.</summary>
    private const int MaxResponseBytes = 64 << 20;

    /// <summary>Paxi's .proto files lack this method. Field 1 of the request is a member ID.</summary>
    private static readonly Method<byte[], byte[]> s_moveLeader = new(
        MethodType.Unary, "etcdserverpb.Maintenance", "MoveLeader",
        Marshallers.Create<byte[]>(static bytes => bytes, static bytes => bytes),
        Marshallers.Create<byte[]>(static bytes => bytes, static bytes => bytes));

    private readonly GrpcChannel _channel;

    public EtcdConnection(Uri server)
    {
        _channel = GrpcChannel.ForAddress(server, new GrpcChannelOptions
        {
            HttpHandler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true },
            DisposeHttpClient = true,
            MaxReceiveMessageSize = MaxResponseBytes,
        });
        Keys = new KV.KVClient(_channel);
        Watches = new Watch.WatchClient(_channel);
        Leases = new Lease.LeaseClient(_channel);
        Locks = new LockClient(_channel);
    }

    /// <summary>The name and version of the client library, such as "Grpc.Net.Client 2.85.0".</summary>
    public static string Library
    {
        get
        {
            var assembly = typeof(GrpcChannel).Assembly;
            var version = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
            return $"{assembly.GetName().Name} {version.Split('+')[0]}";
        }
    }

    public KV.KVClient Keys { get; }

    public Watch.WatchClient Watches { get; }

    public Lease.LeaseClient Leases { get; }

    public LockClient Locks { get; }

    public static EtcdConnection[] Many(Uri server, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new EtcdConnection(server))];

    /// <summary>Options for a call that fails with <c>DeadlineExceeded</c> after the timeout.</summary>
    public static CallOptions Within(TimeSpan timeout) => new(deadline: DateTime.UtcNow + timeout);

    /// <exception cref="RpcException">The server did not report its status.</exception>
    public async Task<bool> IsLeaderAsync(CallOptions options)
    {
        var status = await new Maintenance.MaintenanceClient(_channel).StatusAsync(new Nothing(), options);
        return status.Leader != 0 && status.Leader == status.Header.MemberId;
    }

    /// <summary>Makes this server, which must be etcd's leader, hand over to another member.</summary>
    /// <exception cref="RpcException">The transfer failed or timed out.</exception>
    public async Task MoveLeaderAsync(EtcdConnection successor, CallOptions options)
    {
        var status = await new Maintenance.MaintenanceClient(successor._channel).StatusAsync(new Nothing(), options);
        var request = new UInt64Value { Value = status.Header.MemberId }.ToByteArray();
        await _channel.CreateCallInvoker().AsyncUnaryCall(s_moveLeader, host: null, options, request);
    }

    /// <summary>Closes the channel and cancels the calls that are still running.</summary>
    public void Dispose() => _channel.Dispose();
}
