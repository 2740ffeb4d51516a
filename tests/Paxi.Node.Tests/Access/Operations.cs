using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Node.UnversionedApi;
using static Paxi.Node.Tests.Access.SharedStore;

namespace Paxi.Node.Tests.Access;

/// <summary>
/// Every operation of every interface, with what it needs. <c>read</c> is the permission in <c>may</c>, and
/// <c>read:a</c>, <c>read:some</c> and <c>read:every</c> are for the prefix <c>a/</c>, any key and all keys.
/// </summary>
internal static class Operations
{
    private const string A = "read:a write:a", B = "read:b write:b", Some = "read:some write:some";

    private static readonly byte[] Value = [1];
    private static readonly KeyRange InA = KeyRange.Prefix("a/"), InB = KeyRange.Prefix("b/");
    private static readonly Put PutA = new("a/k", Value), PutB = new("b/k", Value);

    public static (Command Command, string Needs)[] Client { get; } =
    [
        (new Get("a/k"), "read:a"),
        (new Get("a/k") { Mode = ReadMode.Any }, "read:a"),
        (new Get("a"), "read:every"),
        (new Get("a0"), "read:every"),
        (new GetHistory("a/k"), "read:a"),
        (new Set("a/k", Value), A),
        (new Set("a/" + new string('k', 2000), Value), A),
        (new Set("a/\uDCFF", Value), A),
        (new Delete("a/k"), A),
        (new CompareAndSet("a/k", null, Value), A),
        (new Transact([new Set("a/k", Value), new Get("b/k")]), $"{A} read:b"),
        (new Transact([new Get("a/k"), new Delete("b/k")]), $"{B} read:a"),
        (new GetSiblings("a/k"), "read:a"),
        (new SetAfter("a/k", Value, ""), A),
        (new DeleteAfter("a/k", ""), A),
        (new Invoke(Bytes(new Set("a/k", Value)), IsReadOnly: true), A),
        (new Invoke(Continuation.Join([1], Bytes(new Set("a/k", Value))), IsReadOnly: false), A),
        (new Invoke(StoreBodies.Keyed(Bytes(new Set("a/k", Value))), IsReadOnly: false), "read write"),
        (new Invoke(Bytes(PutA), IsReadOnly: false), "read write"),
        (new Invoke(new byte[] { 99 }, IsReadOnly: true), "read write"),
        (new Scan(InA), "read:a"),
        (new Scan(KeyRange.Between("a/", "a0\0")) { CountOnly = true }, "read:every"),
        (new Scan(KeyRange.From("a/")), "read:every"),
        (new Scan(KeyRange.Between("b/k", "b/k")), "read:some"),
        (new Scan(KeyRange.Between("b/k", "a/")), "read:b"),
        (new ScanKeys(InA), "read:a"),
        (new EraseKeys(InA), A),
        (PutA, A),
        (PutA with { Lease = LeaseOfA }, A),
        (PutA with { Lease = LeaseOfB }, $"{A} write:b"),
        (PutA with { Lease = LeaseOfB, Key = "a/\uDCFF" }, $"{A} write:b"),
        (new Add("a/n", 1), A),
        (new Conditional([], [PutA], [new Add("b/n", 1)]), $"{A} {B}"),
        (new DeleteRange(InA), A),
        (new DeleteRange(InA) { IsBulk = true }, A),
        (new DeleteRange(KeyRange.All), "read:every write:every"),
        (new Conditional([Condition.Present("a/k")], [new Scan(InA)], []), "read:a"),
        (new Conditional([Condition.Present("b/k")], [PutA], []), $"{A} read:b"),
        (new Conditional([], [PutA], [new Conditional([], [], [PutB])]), $"{A} {B}"),
        (new Conditional([], [new Conditional([Condition.Absent("b/k")], [PutA], [])], []), $"{A} read:b"),
        (new Conditional([], [PutA, new Conditional([], [new Put("a/l", Value) { Lease = LeaseOfB }], [])], []),
            $"{A} write:b"),
        (new ReadChanges([InA], 0) { WantsPrevious = true }, "read:a"),
        (new ReadChanges([InB, InA], 0), "read:a read:b"),
        (WatchHold.Of(new ReadChanges([InA], 0), WatchHold.AtOnce), "read:a"),
        (new GrantLease(TimeSpan.FromHours(1)), Some),
        (new RenewLeases([LeaseOfA]), "read:some write:a"),
        (new RevokeLease(LeaseOfA), "read:some write:a"),
        (new RevokeLease(LeaseOfB) { LeaseScope = new([KeyRange.All]) }, "read write"),
        (new GetLease(LeaseOfA), "read:some"),
        (new GetLease(LeaseOfA) { WantsKeys = true }, "read:a"),
        (new ListLeases(), "read:every"),
        (new GetStoreStatus(), "read:some"),
        (new GetRetention(), "read:some"),
        (new BeginRevisions(), "read:some"),
        (new Compact(1), "read:some compact"),
        (new SetRetention { MaxVersions = 16 }, "read write members"),
        (new BumpRevision(0), "read write members"),
        (new RestoreEntries(1, []), "read write members"),
        (new RestoreEntries(1, [new("a/\uDCFF", Value, 1, 1, 1, 0)]), "read write members"),
        (ClientProbes.Health, "read:some"),
        (ClientProbes.Leases, "read:some"),
        (ClientProbes.Revisions, "read:some"),
        (ClientProbes.Revisions with { CountOnly = false }, "read:every"),

        // The gateway refuses these from every client.
        (new Tick(0, default), "read write"),
        (new TrimVersions(0), "read write"),
        (new TrimKey(new ObjectKey("a/k"), 1), "read write"),
        (new ExpireKey(new ObjectKey("a/k"), 1, 0), "read write"),
    ];

    /// <summary>A request is a method, a target and an optional body.</summary>
    public static (Route Route, string Request, string Needs)[] Rest { get; } =
    [
        (Route.Key, "GET /a/k", "read:a"),
        (Route.Key, "HEAD /a%2Fk?read=any", "read:a"),
        (Route.Key, "GET /a0", "read:every"),
        (Route.Key, "PUT /a/k v", "write:a"),
        (Route.Key, "PUT /a/k?ttl=3600 v", "write:a"),
        (Route.Key, "PUT /b/k if-absent", B),
        (Route.Key, "PUT /b/k?ttl=3600 if-absent", B),
        (Route.Key, "POST /b/k v", "write:b"),
        (Route.Key, "DELETE /a/k", "write:a"),
        (Route.Json, """POST / {"Key":"a/k"}""", "read:a"),
        (Route.Json, """POST / {"Key":"a/k","Value":"eA=="}""", "write:a"),
        (Route.Api, "GET /v1/kv/a/k", "read:a"),
        (Route.Api, "PUT /v1/kv/a/k?ttl=3600 v", "write:a"),
        (Route.Api, "PUT /v1/kv/b/k if-absent", B),
        (Route.Api, "PUT /v1/kv/a/k lock=1.2.3e8.Yi9l", "write:a read:b"),
        (Route.Api, "DELETE /v1/kv/a/k", "write:a"),
        (Route.Api, "POST /v1/add/b/n", B),
        (Route.Api, "POST /v1/renew/b/e/2", B),
        (Route.Api, "GET /v1/list/a/", "read:a"),
        (Route.Api, "HEAD /v1/watch/a/k", "read:a"),
        (Route.Api, "DELETE /v1/list/b/", B),
        (Route.Api, "GET /v1/list/a", "read:every"),
        (Route.Api, "GET /v1/watch/a/?prefix=true&state=true", "read:a"),
        (Route.Api, "GET /v1/watch/?prefix=true", "read:every"),
        (Route.Api, """POST /v1/txn {"then":[{"op":"get","key":"b/k"}],"else":[{"op":"delete","key":"a/k"}]}""",
            "read:b write:a"),
        (Route.Api, "GET /v1/lock/a/e", "read:a"),
        (Route.Api, "POST /v1/lock/b/l?ttl=3600", B),
        (Route.Api, "PUT /v1/lock/b/e lock=1.2.3e8.Yi9l", B),
        (Route.Api, "DELETE /v1/lock/b/e lock=1.2.3e8.Yi9l", B),
        (Route.History, "GET /history?key=a/k", "read:a"),
        (Route.Owner, "GET /owner?key=a/k", "read:a"),
        (Route.RangeSnapshot, "GET /_paxi/keys?from=state&start=612F&end=6130&revision=1", "read:a"),
        (Route.RangeSnapshot, "GET /_paxi/keys?from=state&start=612F&end=00&revision=1", "read:every"),
        (Route.Keys, "GET /_paxi/keys?key=a/k", "read"),
        (Route.Journal, "GET /_paxi/keys?from=journal", "replicate"),
        (Route.Health, "GET /health", ""),
        (Route.Status, "GET /status", "read|monitor"),
        (Route.Status, "GET /metrics", "read|monitor"),
        (Route.Members, "GET /members?with=configuration", "user"),
        (Route.ChangeMembers, "POST /members?remove=x", "members"),
        (Route.ChangeQuota, "POST /_paxi/quota?size=x", "members"),
        (Route.Fault, "POST /crash?t=1", "faults"),
        (Route.Page, "GET /_paxi/live.css", ""),
        (Route.PageState, "GET /_paxi/state", "read"),
        (Route.PageKeys, "GET /_paxi/browse?prefix=a/", "read:a"),
        (Route.PageKeys, "GET /_paxi/browse?prefix=b/&only=locks", "read:b"),
        (Route.PageKeys, "GET /_paxi/browse?prefix=&after=a/", "read:every"),
        (Route.PageFault, "POST /_paxi/fault?at=1.1&kind=crash&t=1", "faults"),
    ];

    /// <summary>A request is JSON without the quotes around names. Angle brackets enclose bytes.</summary>
    public static (string Method, string Path, string Request, string Needs)[] Etcd { get; } =
    [
        ("Range", "kv/range", "key:<a/k>", "read:a"),
        ("Range", "kv/range", "key:<a/>,range_end:<a0>,serializable:true", "read:a"),
        ("Range", "kv/range", "key:<a/>,range_end:<b0>,count_only:true", "read:every"),
        ("Range", "kv/range", "key:<revisions>,count_only:true", "read:every"),
        ("RangeStream", "kv/rangestream", "key:<a/>,range_end:<a0>", "read:a"),
        ("Put", "kv/put", "key:<a/k>", "write:a"),
        ("Put", "kv/put", "key:<a/k>,prev_kv:true", A),
        ("Put", "kv/put", "key:<a/k>,lease:1", "write:a"),
        ("Put", "kv/put", "key:<a/k>,lease:2", "write:a write:b"),
        ("DeleteRange", "kv/deleterange", "key:<a/>,range_end:<a0>", "write:a"),
        ("DeleteRange", "kv/deleterange", "key:<a/k>,prev_kv:true", A),
        ("DeleteRange", "kv/deleterange", "key:<a/>,range_end:<\0>", "write:every"),
        ("Txn", "kv/txn", "success:[{request_range:{key:<a/k>}}]", "read:a"),
        ("Txn", "kv/txn", "compare:[{key:<b/k>}],failure:[{request_put:{key:<a/k>}}]", "read:b write:a"),
        ("Txn", "kv/txn", "compare:[{key:<a/k>,range_end:<c>}]", "read:every"),
        ("Txn", "kv/txn", "success:[{request_put:{key:<b/k>,prev_kv:true}}]", B),
        ("Txn", "kv/txn", "failure:[{request_txn:{failure:[{request_range:{key:<a/k>}}]}}]", "read:a"),
        ("Txn", "kv/txn", "success:[{request_txn:{success:[{request_put:{key:<a/k>,lease:2}}]}}]",
            "write:a write:b"),
        ("Compact", "kv/compaction", "revision:-1", "compact"),
        ("Watch", "watch", "create_request:{key:<a/>,range_end:<a0>,prev_kv:true}", "read:a"),
        ("Watch", "watch", "create_request:{range_end:<\0>}", "read:every"),
        ("LeaseGrant", "lease/grant", "TTL:3600", "write|keys"),
        ("LeaseRevoke", "lease/revoke", "ID:1", "write:a"),
        ("LeaseKeepAlive", "lease/keepalive", "ID:1", "write:a"),
        ("LeaseTimeToLive", "lease/timetolive", "ID:1", "read|keys"),
        ("LeaseTimeToLive", "lease/timetolive", "ID:1,keys:true", "read:a"),
        ("LeaseLeases", "lease/leases", "", "read:every"),
        ("Lock", "lock/lock", "name:<a/l>", A),
        ("Lock", "lock/lock", "name:<a/l>,lease:2", $"{A} write:b"),
        ("Unlock", "lock/unlock", "key:<a/e/1>", "write:a"),
        ("Campaign", "election/campaign", "name:<a/l>,lease:1", A),
        ("Campaign", "election/campaign", "name:<a/l>,lease:2", $"{A} write:b"),
        ("Proclaim", "election/proclaim", "leader:{name:<b/e>,key:<a/e/1>,lease:1}", A),
        ("Resign", "election/resign", "leader:{name:<b/e>,key:<a/e/1>}", A),
        ("Leader", "election/leader", "name:<a/e>", "read:a"),
        ("Observe", "election/observe", "name:<a/e>", "read:a"),
        ("MemberList", "cluster/member/list", "", ""),
        ("Status", "maintenance/status", "", "user"),
        ("Alarm", "maintenance/alarm", "", "user"),
        ("Hash", "maintenance/hash", "", "read"),
        ("HashKV", "maintenance/hashkv", "", "read"),
        ("Snapshot", "maintenance/snapshot", "", "read"),
        ("Defragment", "maintenance/defragment", "", "write"),
        ("MoveLeader", "maintenance/transfer-leadership", "", "members"),
        ("Authenticate", "auth/authenticate", "name:\"tenant\",password:\"tenant\"", ""),
        ("AuthStatus", "auth/status", "", "user"),
        ("UserList", "auth/user/list", "", "user"),
        ("UserGet", "auth/user/get", "name:\"tenant\"", "user"),
        ("RoleList", "auth/role/list", "", "user"),
        ("RoleGet", "auth/role/get", "role:\"root\"", "user"),
    ];

    public static byte[] Bytes(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }
}
