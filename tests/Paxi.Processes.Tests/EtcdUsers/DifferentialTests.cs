using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;
using static Paxi.Processes.Tests.EtcdUsers.RandomRequests;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>Compares the answers of the installed etcd and of three replicas to the same seeded requests.</summary>
public sealed class DifferentialTests : IDisposable
{
    private const int StepsInRound = 200;

    private static readonly ByteString LastKey = Text("b/end of round");

    private readonly RandomRequests _requests = new(seed: 1);
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(8));
    private readonly HashSet<string> _errors = [];

    private ComparedMember _etcd = null!;
    private ComparedMember[] _replicas = [];

    /// <summary>The replica that is down, if any.</summary>
    private ComparedMember? _killed;

    private IEnumerable<ComparedMember> Members => _replicas.Append(_etcd);

    private CallOptions Options => new(cancellationToken: _timeout.Token);

    [ProgramFact("etcd")]
    public async Task Answers_errors_and_events_equal_those_of_etcd_across_leader_changes_and_restarts()
    {
        await using var etcd = new RealEtcd(FreePorts.Take(2));
        await using var store = new EtcdReplicas();
        await Task.WhenAll(etcd.UntilReadyAsync(), store.StartAsync());
        _etcd = new ComparedMember(etcd.Url, _timeout.Token);
        _replicas = [.. store.Endpoints.Select(url => new ComparedMember(url, _timeout.Token))];
        await ConnectAsync();
        int[] rounds = ExtendedRun.IsOn ? [0, 1, 2, 3, 4, 5, 6, 7] : [0, 2, 4, 5];
        foreach (var round in rounds)
        {
            await RunRoundAsync(round, round switch
            {
                2 => () => KillLeaderAsync(etcd, store),
                5 => () => RestartAllAsync(etcd, store),
                _ => null,
            });
        }

        await CompareAuthQueriesAsync();
        Assert.Single(_replicas.DistinctBy(static replica => replica.ClusterId));

        // The requests have reached each error that they aim at.
        Assert.All(
            ["compacted", "future revision", "key not found", "lease not found", "lease already exists"],
            error => Assert.Contains(_errors, seen => seen.Contains(error, StringComparison.Ordinal)));
    }

    public void Dispose()
    {
        Array.ForEach(_replicas, static replica => replica.Dispose());
        _etcd?.Dispose();
        _timeout.Dispose();
    }

    private Task ConnectAsync() => Task.WhenAll(Members.Select(static member => member.ConnectAsync()));

    private async Task KillLeaderAsync(RealEtcd etcd, EtcdReplicas store)
    {
        await store.WithoutLeaderAsync(async leader =>
        {
            _killed = _replicas[leader];
            await etcd.RestartAsync();
            await _etcd.ConnectAsync();
            await StepsAsync();
        });
        await store.Processes.UntilLeaderAsync();
        await ConnectAsync();
        _killed = null;
    }

    private async Task RestartAllAsync(RealEtcd etcd, EtcdReplicas store)
    {
        await store.Processes.KillAllAsync();
        await Task.WhenAll(etcd.RestartAsync(), store.StartAsync());
        await ConnectAsync();
        await StepsAsync();
    }

    /// <summary>In odd rounds the watches are created last, so that they report past events.</summary>
    private async Task RunRoundAsync(int round, Func<Task>? withFault)
    {
        var create = new WatchCreateRequest
        {
            Key = Text(round % 3 == 0 ? "\0" : "a/2"),
            RangeEnd = Text(round % 3 == 1 ? "c" : "\0"),
            StartRevision = _requests.Revision + 1,
            PrevKv = round % 4 < 2,
        };
        if (round % 5 == 4)
        {
            create.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        }

        var live = round % 2 == 0 ? WatchBoth() : null;
        await StepsAsync();
        var terms = Members.Select(static member => member.Term).ToList();
        await (withFault ?? StepsAsync)();
        await CompareHeadersAsync();
        if (withFault is not null)
        {
            Assert.All(Members.Zip(terms), static pair => Assert.True(pair.First.Term > pair.Second));
        }

        await CompareAsync(new PutRequest { Key = LastKey }, (to, put) => new KV.KVClient(to).PutAsync(put, Options));
        var events = await (live ?? WatchBoth());
        Assert.InRange(events[0].Count, StepsInRound / 10, int.MaxValue);
        Assert.Equal(events[0], events[1]);

        _requests.Oldest = _requests.KeptRevision();
        await CompareAsync(new CompactionRequest { Revision = _requests.Oldest, Physical = true },
            (to, compact) => new KV.KVClient(to).CompactAsync(compact, Options));

        Task<List<string>[]> WatchBoth() =>
            Task.WhenAll(_etcd.WatchAsync(create, LastKey), _replicas[round % 3].WatchAsync(create, LastKey));
    }

    /// <summary>Covers the calls whose other fields describe the server.</summary>
    private async Task CompareHeadersAsync()
    {
        foreach (var member in Members)
        {
            IMessage[] responses =
            [
                await new KV.KVClient(member.Channel).RangeAsync(new() { Key = LastKey }, Options),
                await new Maintenance.MaintenanceClient(member.Channel).AlarmAsync(new(), Options),
                await new Maintenance.MaintenanceClient(member.Channel).HashAsync(new(), Options),
                await new Auth.AuthClient(member.Channel).AuthStatusAsync(new(), Options),
                await new Lease.LeaseClient(member.Channel).LeaseLeasesAsync(new(), Options),
            ];
            foreach (var response in responses)
            {
                var text = member.Comparable(response);
                Assert.True(ComparedMember.HeaderOf(response).Revision == _requests.Revision,
                    $"Expected revision {_requests.Revision} in {response.Descriptor.Name} {text}");
            }
        }
    }

    private async Task CompareAuthQueriesAsync()
    {
        await CompareAsync(
            new AuthUserListRequest(), (to, list) => new Auth.AuthClient(to).UserListAsync(list, Options));
        await CompareAsync(
            new AuthRoleListRequest(), (to, list) => new Auth.AuthClient(to).RoleListAsync(list, Options));
        await CompareAsync(
            new AuthUserGetRequest { Name = "root" }, (to, get) => new Auth.AuthClient(to).UserGetAsync(get, Options));
        await CompareAsync(
            new AuthRoleGetRequest { Role = "root" }, (to, get) => new Auth.AuthClient(to).RoleGetAsync(get, Options));
    }

    /// <summary>Runs half a round.</summary>
    private async Task StepsAsync()
    {
        for (var step = 0; step < StepsInRound / 2; step++)
        {
            await StepAsync();
        }
    }

    private Task StepAsync() => _requests.Below(100) switch
    {
        < 25 => CompareAsync(_requests.Range(mayFail: true), (to, get) => new KV.KVClient(to).RangeAsync(get, Options)),
        < 55 => CompareAsync(_requests.Put(), (to, put) => new KV.KVClient(to).PutAsync(put, Options)),
        < 60 => CompareAsync(_requests.Delete(), (to, delete) => new KV.KVClient(to).DeleteRangeAsync(delete, Options)),
        < 90 => CompareAsync(_requests.Txn(), (to, txn) => new KV.KVClient(to).TxnAsync(txn, Options)),
        < 95 => CompareAsync(new LeaseGrantRequest { ID = _requests.Lease(), TTL = 3600 },
            (to, grant) => new Lease.LeaseClient(to).LeaseGrantAsync(grant, Options)),
        < 97 => CompareAsync(new LeaseRevokeRequest { ID = _requests.Lease() },
            (to, revoke) => new Lease.LeaseClient(to).LeaseRevokeAsync(revoke, Options)),
        _ => CompareAsync(new LeaseTimeToLiveRequest { ID = _requests.Lease(), Keys = true },
            (to, ask) => new Lease.LeaseClient(to).LeaseTimeToLiveAsync(ask, Options)),
    };

    private async Task CompareAsync<TRequest, TResponse>(
        TRequest request, Func<GrpcChannel, TRequest, AsyncUnaryCall<TResponse>> send)
        where TResponse : IMessage
    {
        var running = Array.FindAll(_replicas, replica => replica != _killed);
        var answers = await Task.WhenAll(AskAsync(_etcd), AskAsync(running[_requests.Below(running.Length)]));
        Assert.True(answers[0] == answers[1],
            $"{typeof(TRequest).Name} {request}\netcd: {answers[0]}\nPaxi: {answers[1]}");
        if (!answers[0].StartsWith('{'))
        {
            _errors.Add(answers[0]);
        }

        async Task<string> AskAsync(ComparedMember member)
        {
            try
            {
                var response = await send(member.Channel, request);
                if (response is LeaseTimeToLiveResponse lease)
                {
                    // The remaining time depends on the clock, and etcd lists the keys in no particular order.
                    var keys = lease.Keys.OrderBy(static key => key.ToBase64(), StringComparer.Ordinal).ToList();
                    lease.Keys.Clear();
                    lease.Keys.AddRange(keys);
                    lease.TTL = Math.Sign(lease.TTL);
                }

                _requests.Revision = ComparedMember.HeaderOf(response).Revision;
                return member.Comparable(response);
            }
            catch (RpcException fault) when (fault.StatusCode is not (StatusCode.Cancelled or StatusCode.Unavailable))
            {
                return $"{fault.StatusCode}: {fault.Status.Detail}";
            }
        }
    }
}
