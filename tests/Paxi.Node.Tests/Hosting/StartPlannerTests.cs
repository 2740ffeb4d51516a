using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Node.Configuration;
using Paxi.Node.Tests.Configuration;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>The server 1.1 starts at a new address. A process listens at the old one, and does not answer.</summary>
public sealed class StartPlannerTests : ConfigurationFiles
{
    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_peer = new(2, 1);

    private static readonly ClusterInfo s_cluster = new(
        s_peer, s_peer, 7, new Epoch(3, [s_self, s_peer]), [new(s_self, At(3), null), new(s_peer, At(2), null)],
        ImmutableSortedDictionary<string, string>.Empty);

    [Fact]
    public async Task A_node_without_data_is_refused_because_that_process_may_be_the_voter()
    {
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(() => PlanAsync(ReplicaData.None));

        Assert.Contains($"{At(3)}, where a process listens", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_voter_with_data_restarts_because_that_process_may_be_a_restarting_peer()
    {
        var saved = s_cluster with { From = s_self, HasJoined = true };

        var plan = await PlanAsync(new ReplicaData(JournalState.Voter, saved.Epoch, saved));

        Assert.Equal((StartStep.RestartInheriting, s_cluster.Epoch), (plan.Decision.Step, plan.Reported));
    }

    private static Address At(int port) => new("akka.tcp", "paxi", "127.0.0.1", port);

    private Task<StartPlan> PlanAsync(ReplicaData data)
    {
        var settings = Load("paxi.id = 1.1\nakka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 1 }");
        var request = new StartRequest(settings, Deployment.ProtocolOf(settings), settings.Replicas[0], new())
        {
            Seeds = new SeedNodes([At(2)], Own: []),
            Data = data,
            Known = data.Saved,
            HasDirectory = false,
        };
        return new StartPlanner(request, new Network(), new StartLog(static _ => { }, Assert.Fail)).PlanAsync(default);
    }

    private sealed class Network : IStartNetwork
    {
        private static readonly Task<SearchResult> s_found = Task.FromResult(new SearchResult(s_cluster, "the peer"));

        public Task<SeedAnswer[]> AskAsync(CancellationToken cancellation) =>
            Task.FromResult<SeedAnswer[]>([SeedAnswer.Of(At(2), s_cluster)]);

        public Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation) =>
            s_found;

        public Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation) => s_found;

        public Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation) =>
            Task.FromResult(new SeedAnswer(node, SeedState.Listening));

        public Task PublishAsync(ClusterInfo own) => Task.CompletedTask;

        public Task EndSearchAsync() => Task.CompletedTask;
    }
}
