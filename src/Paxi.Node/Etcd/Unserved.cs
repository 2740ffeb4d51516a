using Grpc.Core;

namespace Paxi.Node.Etcd;

/// <summary>The methods of etcd that have no counterpart, each with what to do instead.</summary>
internal static class Unserved
{
    public static RpcException Error(string path) => Errors.Unimplemented(path switch
    {
        "/etcdserverpb.Cluster/MemberAdd" =>
            "to add a replica, start it with paxi server --id ID --join ADDRESS --address HOST:PORT",
        "/etcdserverpb.Cluster/MemberRemove" => "to remove a replica, use paxi leave or paxi remove",
        "/etcdserverpb.Cluster/MemberUpdate" =>
            "to move a replica, restart it with paxi server --join ADDRESS --address HOST:PORT",
        "/etcdserverpb.Cluster/MemberPromote" =>
            "a replica that is started with paxi server --join becomes a voter automatically",
        "/etcdserverpb.Maintenance/Downgrade" =>
            "Paxi is not downgraded through this API; see docs/operations/upgrading.md",
        _ when path.StartsWith("/etcdserverpb.Auth/", StringComparison.Ordinal) =>
            "users and their permissions are defined in the configuration, "
            + "under paxi.access (docs/operations/security.md)",
        _ => "this method is not supported; docs/guides/etcd.md lists the supported methods",
    });
}
