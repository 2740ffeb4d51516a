using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Node.Etcd.Messages;
using Member = Paxi.Node.Etcd.Messages.Member;

namespace Paxi.Node.Etcd;

// Members are named by their replica IDs. The member ID of replica 2.3 is 20003 in hexadecimal. The term in a response
// is the ballot number in the Paxos protocols.

/// <summary>etcd's Cluster service. It lists the known replicas, and reports non-voting ones as learners.</summary>
internal sealed class ClusterService(Backend backend) : Cluster.ClusterBase
{
    public override async Task<MemberListResponse> MemberList(MemberListRequest request, ServerCallContext context)
    {
        if (request.Linearizable && backend.HasTotalOrder)
        {
            // A replica that is cut off from the quorum may have missed a change of the members.
            var read = new Get("health") { Mode = backend.Linearizable };
            backend.Done(await backend.Local.SendAsync(read, context.CancellationToken), isRepeatable: true);
        }

        var roster = backend.Roster;
        var response = new MemberListResponse { Header = await backend.CurrentHeaderAsync(context) };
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

        return response;
    }
}
