using Grpc.Core;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>The service Cluster: the replicas as this node knows them. One that runs without a vote is a learner.</summary>
internal sealed class ClusterService(Backend backend) : Cluster.ClusterBase
{
    public override Task<MemberListResponse> MemberList(Nothing request, ServerCallContext context)
    {
        var roster = backend.Roster;
        var response = new MemberListResponse { Header = backend.Header(0) };
        foreach (var id in roster.Replicas.Select(static replica => replica.Id).Union(roster.Epoch?.Members ?? []).Order())
        {
            var member = new Member { Id = id.Packed, Name = id.ToString(), IsLearner = !roster.HasVote(id) };
            if (roster.Find(id) is { } replica)
            {
                member.PeerUrls.Add(replica.Remote.ToString());
                member.ClientUrls.Add(replica.Etcd is { } etcd ? [etcd.GetLeftPart(UriPartial.Authority)] : []);
            }

            response.Members.Add(member);
        }

        return Task.FromResult(response);
    }
}
