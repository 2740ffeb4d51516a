using Grpc.Core;

namespace Paxi.Node.Etcd;

/// <summary>The methods of etcd that have no counterpart, each with what to do instead.</summary>
internal static class Unserved
{
    public static RpcException Error(string path) => Errors.Unimplemented(path switch
    {
        "/etcdserverpb.Cluster/MemberAdd" => "a replica adds itself: paxi server --id ID --join ADDRESS --address HOST:PORT",
        "/etcdserverpb.Cluster/MemberRemove" => "a replica is taken out by paxi leave or paxi remove",
        "/etcdserverpb.Cluster/MemberUpdate" => "a replica moves by a start with paxi server --join ADDRESS --address HOST:PORT",
        "/etcdserverpb.Cluster/MemberPromote" => "a replica that is started with paxi server --join gets its vote by itself",
        "/etcdserverpb.Maintenance/MoveLeader" => "the leader is not moved by hand; paxi status shows who it is",
        "/etcdserverpb.Maintenance/Hash" or "/etcdserverpb.Maintenance/HashKV" =>
            "there is no hash of the store; paxi consensus compares what the replicas hold",
        _ when path.StartsWith("/etcdserverpb.Auth/", StringComparison.Ordinal) =>
            "users and their rights stand in the configuration, under paxi.access (docs/security.md)",
        _ => "this method is not served; docs/etcd.md lists those that are",
    });
}
