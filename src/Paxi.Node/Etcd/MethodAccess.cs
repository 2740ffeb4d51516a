using Google.Protobuf;
using Google.Protobuf.Reflection;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Etcd.Messages.Locks;

namespace Paxi.Node.Etcd;

/// <summary>What a method of etcd's API needs before its request is read.</summary>
/// <param name="AnyOf">The caller needs one of these permissions. Anybody may call a method that needs none.</param>
/// <param name="OnAnyKey">Whether a permission for only some keys counts.</param>
internal readonly record struct MethodAccess(Permissions AnyOf, bool OnAnyKey = false)
{
    public static MethodAccess AnyUser { get; } = new(Permissions.All | Permissions.Monitor, OnAnyKey: true);

    public static MethodAccess Open { get; } = new(Permissions.None);

    /// <summary>Whether a permission on any key suffices. The store then checks access to the lease itself.</summary>
    private bool IsForLease { get; init; }

    /// <summary>Returns the permissions for a method. One that is not listed may be called only by replicas.</summary>
    public static MethodAccess Of(MethodDescriptor method) => method.Name switch
    {
        _ when method.Service == Health.Descriptor => Open,
        "Authenticate" => Open,
        "MemberList" or "AuthStatus" => AnyUser,
        "MoveLeader" => new(Permissions.Members),
        "Hash" or "HashKV" or "Snapshot" => new(Permissions.Read),
        "Defragment" => new(Permissions.Write),
        "Compact" => new(Permissions.Write | Permissions.Compact),

        // With access control, every user gets the same refusal.
        "UserList" or "UserGet" or "RoleList" or "RoleGet" => AnyUser,

        // These reveal no key.
        "Status" or "Alarm" => AnyUser,

        // etcd's Go client holds a lease even to observe an election.
        "LeaseGrant" or "LeaseRevoke" or "LeaseKeepAlive" => new(Permissions.Write) { IsForLease = true },
        "LeaseTimeToLive" => new(Permissions.Read) { IsForLease = true },

        // The keys of these are checked by CommandOf, for each watcher, or by the store.
        "Txn" => new(Permissions.Read | Permissions.Write, OnAnyKey: true),
        "Range" or "RangeStream" or "Watch" or "LeaseLeases" or "Leader" or "Observe" =>
            new(Permissions.Read, OnAnyKey: true),
        "Put" or "DeleteRange" or "Lock" or "Unlock" or "Campaign" or "Proclaim" or "Resign" =>
            new(Permissions.Write, OnAnyKey: true),
        _ => new(Permissions.Replicate),
    };

    /// <summary>A command that reads and writes the same keys as the request; null if that names no key.</summary>
    /// <exception cref="Grpc.Core.RpcException">The request is invalid.</exception>
    public static StoreCommand? CommandOf(MethodDescriptor method, IMessage? request) => request switch
    {
        RangeRequest range => Requests.Of(range),
        PutRequest put => Requests.Of(put),
        DeleteRangeRequest delete => Requests.Of(delete),
        TxnRequest transaction => Requests.Of(transaction, int.MaxValue),
        LockRequest wait => ReadAndWrite(QueueOf(wait.Name)),
        UnlockRequest unlock => new DeleteRange(Requests.Range(unlock.Key, ByteString.Empty)),
        CampaignRequest campaign => ReadAndWrite(QueueOf(campaign.Name)),
        ProclaimRequest { Leader: { } leader } => ReadAndWrite(KeyRange.Of(Requests.Key(leader.Key))),
        ResignRequest { Leader: { } leader } => ReadAndWrite(KeyRange.Of(Requests.Key(leader.Key))),
        LeaderRequest leader => new Scan(QueueOf(leader.Name)),
        _ when method.Name == "LeaseLeases" => new ListLeases(),
        _ => null,
    };

    /// <summary>Whether the caller has one of the permissions, or any permission if none is needed.</summary>
    public bool IsHeldBy(Caller caller) => AnyOf == Permissions.None
        ? AnyUser.IsHeldBy(caller)
        : ((OnAnyKey ? caller.PermissionsOnAnyKey : caller.Permissions) & AnyOf) != Permissions.None
            || (IsForLease && caller.HasKeyGrants);

    private static KeyRange QueueOf(ByteString name) => KeyRange.Prefix(Requests.Key(name) + '/');

    private static DeleteRange ReadAndWrite(KeyRange range) => new(range) { WantsPrevious = true };
}
