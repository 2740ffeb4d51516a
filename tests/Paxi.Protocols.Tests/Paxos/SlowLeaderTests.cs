using Paxi.Actors.Clients;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>The disk that falls behind is the leader's own.</summary>
public sealed class SlowLeaderTests : PaxosClusterSpec
{
    private const int ValueBytes = 1 << 20;
    private const int Values = (int)(LogKeeper.MostUnwrittenBytes / ValueBytes) + 8;

    [Fact]
    [Trait("Category", "swarm")]
    public void A_leader_whose_disk_has_recovered_commits_with_one_follower()
    {
        Start("snapshot.every-bytes = 1g, store.max-versions = 1");
        var (slow, other) = (Leader, Followers[0]);
        Cluster.Node(slow).Disk.Stall(TimeSpan.FromSeconds(10));
        for (var written = 0; written < Values; written++)
        {
            Put("k", new string('v', ValueBytes));
        }

        Assert.InRange(
            Number(slow, PaxosRoles.Acceptor, "unwritten_bytes"), 0, LogKeeper.MostUnwrittenBytes + (2 * ValueBytes));
        Cluster.Node(other).Crash();
        SendOnce(Client, "under way");
        Advance(15_000);
        Put("after", "1");
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_pipeline_with_more_bytes_than_a_follower_would_take_is_decided()
    {
        Start("snapshot.every-bytes = 1g, store.max-versions = 1, batch.pipeline = 128", nodes: 1);
        var clients = Enumerable.Range(0, 8).Select(_ => Cluster.AddClient()).ToArray();
        Assert.All(clients, static client => client.Execute(new Set("session", "open"u8.ToArray())));
        Cluster.Node(Leader).Disk.Stall(TimeSpan.FromMilliseconds(300));
        for (var written = 0; written < Values; written++)
        {
            clients[written % clients.Length].Send(new Set("k", new byte[ValueBytes]), static _ => { });
            Advance(3);
        }

        Advance(1_000);
        Put("after", "1");
    }
}
