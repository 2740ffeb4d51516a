using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using dotnet_etcd;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.TestKit.Ports;
using Xunit;
using static Paxi.Processes.Tests.Etcd.DotnetEtcdTests;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>What the shared cluster is not: a replica with TLS and access control, of a protocol without one log.</summary>
public sealed class GuardedEtcdTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-etcd-").FullName;
    private readonly int[] _ports = FreePorts.Take(2);
    private PaxiProcess _replica = null!;

    private string Endpoint => $"https://127.0.0.1:{_ports[1]}";

    /// <summary>It is the authority, the replica's and the operator's at once.</summary>
    private string Certificate => Path.Combine(_directory, "all.pem");

    private string Key => Path.Combine(_directory, "all.key");

    public async Task InitializeAsync()
    {
        await LoopbackCertificate.WriteAsync(Certificate, Key);
        var file = Path.Combine(_directory, "cluster.hocon");
        await File.WriteAllTextAsync(file, $$"""
            paxi {
              algorithm = wpaxos, journal = memory
              address."1.1" = "akka.ssl.tcp://paxi@127.0.0.1:{{_ports[0]}}"
              tls { certificate = "{{Certificate}}", key = "{{Key}}", authority = "{{Certificate}}" }
              access.users {
                operator { certificate = operator, may = [replicate] }
                app { token = both, may = [read, write] }
                reader { token = reads, may = [read] }
                writer { token = writes, may = [write] }
              }
            }
            """);
        _replica = PaxiProcess.Start("up", "--config", file, "--etcd-port", $"{_ports[1]}");
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (!_replica.Output.Contains($"clients of etcd are served at {Endpoint}"))
        {
            Assert.False(_replica.HasExited, string.Join('\n', _replica.Errors));
            await Task.Delay(25, timeout.Token);
        }
    }

    public async Task DisposeAsync()
    {
        await _replica.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>One test, since the start of the replica takes longer than all of it.</summary>
    [Fact]
    public async Task Users_do_what_their_rights_and_the_protocol_allow_until_it_stops()
    {
        using var channel = GrpcChannel.ForAddress(Endpoint, new GrpcChannelOptions { HttpHandler = Trusting() });
        await NoMethodIsOpenAsync(channel);
        await PermissionsHoldAsync(new KV.KVClient(channel));
        using var http = new HttpClient(Trusting());
        Assert.Contains("etcdserver", await http.GetStringAsync(new Uri($"{Endpoint}/version")));
        await SingleKeysWorkAsync();
        await LocksAndElectionsAreRefusedAsync(channel);
        var login = await Assert.ThrowsAsync<RpcException>(() =>
            new Auth.AuthClient(channel).AuthenticateAsync(new AuthenticateRequest { Password = new string('x', 5000) })
                .ResponseAsync);
        Assert.DoesNotContain("authentication failed", login.Status.Detail);

        using var stream = new Lease.LeaseClient(channel).LeaseKeepAlive(As("both"));
        await new Cluster.ClusterClient(channel).MemberListAsync(new MemberListRequest(), As("both"));
        _replica.SendInterrupt();
        await FailsAsync(() => stream.ResponseStream.MoveNext(), StatusCode.Unavailable, "etcdserver: server stopped");
        Assert.Equal(0, await _replica.ExitStatusAsync(WaitTimeout));
        Assert.All(_replica.Errors, static line => Assert.Contains("warning: refused 127.0.0.1 (etcd): ", line));
    }

    [EtcdctlFact]
    public async Task Etcdctl_authenticates_with_a_password_or_a_certificate()
    {
        using var channel = GrpcChannel.ForAddress(Endpoint, new GrpcChannelOptions { HttpHandler = Trusting() });
        await new KV.KVClient(channel).PutAsync(new PutRequest { Key = Bytes("k"), Value = Bytes("2") }, As("writes"));

        Assert.Equal((0, "k 2"), await EtcdctlAsync("--user", "reader:reads"));
        Assert.Equal((0, "k 2"), await EtcdctlAsync("--cert", Certificate, "--key", Key));
        Assert.Contains("Error: etcdserver: authentication failed", (await EtcdctlAsync("--user", "app:reads")).Output);
    }

    private static Metadata As(string token) => new() { { "token", token } };

    /// <summary>All that the client's own definitions have, served or not.</summary>
    private static async Task NoMethodIsOpenAsync(GrpcChannel channel)
    {
        var bytes = Marshallers.Create<byte[]>(static body => body, static body => body);
        var methods = RpcReflection.Descriptor.Services.Append(V3Lockpb.Lock.Descriptor).Append(V3Electionpb.Election.Descriptor)
            .SelectMany(static service => service.Methods).Where(static method => method.Name != "Authenticate").ToList();
        Assert.InRange(methods.Count, 40, 100);
        foreach (var method in methods)
        {
            var call = new Method<byte[], byte[]>(MethodType.Unary, method.Service.FullName, method.Name, bytes, bytes);
            // A user without the right keeps its connection, which saves a handshake for each.
            var isRead = method.Name is "Range" or "Watch" or "LeaseTimeToLive" or "LeaseLeases" or "Leader"
                or "Observe" or "Hash" or "HashKV" or "Snapshot" or "RangeStream";
            var fault = await Record.ExceptionAsync(() => Call(call, As(isRead ? "writes" : "reads")));
            Assert.True(
                method.Name is "MemberList" or "AuthStatus" or "Status" or "Alarm" or "Txn"
                || fault is RpcException { StatusCode: StatusCode.PermissionDenied or StatusCode.Unimplemented },
                method.Name);
            if (method.Name is "MemberList" or "AuthStatus" or "UserList" or "Snapshot" or "Status" or "Txn")
            {
                await FailsAsync(() => Call(call, []), StatusCode.InvalidArgument, "etcdserver: user name is empty");
            }
        }

        Task Call(Method<byte[], byte[]> method, Metadata headers) =>
            channel.CreateCallInvoker().AsyncUnaryCall(method, null, new CallOptions(headers), []).ResponseAsync;
    }

    private static async Task PermissionsHoldAsync(KV.KVClient store)
    {
        var put = new PutRequest { Key = Bytes("k"), Value = Bytes("1") };
        await FailsAsync(
            () => store.PutAsync(put, As("wrong")).ResponseAsync, StatusCode.Unauthenticated, "etcdserver: invalid auth token");
        await store.PutAsync(put, As("writes"));
        await DeniedAsync(store.PutAsync(new PutRequest(put) { PrevKv = true }, As("writes")).ResponseAsync);
        await DeniedAsync(
            store.DeleteRangeAsync(new DeleteRangeRequest { Key = put.Key, PrevKv = true }, As("writes")).ResponseAsync);
        var nested = new TxnRequest { Failure = { new RequestOp { RequestPut = put } } };
        await DeniedAsync(
            store.TxnAsync(new TxnRequest { Failure = { new RequestOp { RequestTxn = nested } } }, As("reads")).ResponseAsync);

        static Task DeniedAsync(Task call) => FailsAsync(() => call, StatusCode.PermissionDenied, "etcdserver: permission denied");
    }

    private async Task SingleKeysWorkAsync()
    {
        using var client = new EtcdClient(Endpoint, configureChannelOptions: options =>
            (options.Credentials, options.HttpHandler) = (ChannelCredentials.SecureSsl, Trusting()));
        client.SetCredentials("app", "both");
        Assert.Equal("1", await client.GetValAsync("k"));
        Assert.Equal((1, 0), ((await client.DeleteAsync("k")).Deleted, (await client.DeleteAsync("k")).Deleted));
        var create = new TxnRequest
        {
            Compare = { new Compare { Key = Bytes("k"), Target = Compare.Types.CompareTarget.Version, Version = 0 } },
            Success = { new RequestOp { RequestPut = new PutRequest { Key = Bytes("k"), Value = Bytes("2") } } },
        };
        Assert.Equal(
            (true, false), ((await client.TransactionAsync(create)).Succeeded, (await client.TransactionAsync(create)).Succeeded));
        foreach (var call in (Task[])[client.GetRangeAsync("k"), client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 9 })])
        {
            var fault = await Assert.ThrowsAsync<RpcException>(() => call);
            Assert.Equal(StatusCode.Unimplemented, fault.StatusCode);
            Assert.Contains("wpaxos", fault.Status.Detail);
        }
    }

    private static async Task LocksAndElectionsAreRefusedAsync(GrpcChannel channel)
    {
        var locks = new V3Lockpb.Lock.LockClient(channel);
        var election = new V3Electionpb.Election.ElectionClient(channel);
        var (key, user) = (Bytes("k"), As("both"));
        var leader = new V3Electionpb.LeaderKey { Name = key, Key = key, Rev = 1 };
        using var observed = election.Observe(new() { Name = key }, user);
        Task[] calls =
        [
            locks.LockAsync(new() { Name = key }, user).ResponseAsync,
            locks.LockAsync(new() { Name = key, Lease = 7 }, user).ResponseAsync,
            locks.UnlockAsync(new() { Key = key }, user).ResponseAsync,
            election.CampaignAsync(new() { Name = key, Lease = 7 }, user).ResponseAsync,
            election.ProclaimAsync(new() { Leader = leader, Value = key }, user).ResponseAsync,
            election.ResignAsync(new() { Leader = leader }, user).ResponseAsync,
            election.LeaderAsync(new() { Name = key }, user).ResponseAsync,
            observed.ResponseStream.MoveNext(),
        ];
        foreach (var call in calls)
        {
            var fault = await Assert.ThrowsAsync<RpcException>(() => call);
            Assert.Equal(StatusCode.Unimplemented, fault.StatusCode);
            Assert.Contains("wpaxos", fault.Status.Detail);
        }

        var found = await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = key }, user);
        Assert.Equal(Bytes("2"), Assert.Single(found.Kvs).Value);
    }

    private async Task<(int Status, string Output)> EtcdctlAsync(params string[] credentials)
    {
        using var etcdctl = new Etcdctl(Endpoint, ["--cacert", Certificate, .. credentials, "get", "k"]);
        var (status, output, errors) = await etcdctl.EndAsync();
        return (status, status == 0 ? output : errors);
    }

    private SocketsHttpHandler Trusting()
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(Certificate);
        return new SocketsHttpHandler { SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = policy } };
    }
}
