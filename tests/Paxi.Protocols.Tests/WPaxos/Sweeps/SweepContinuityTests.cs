using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The epoch of a sweep changes no quorum, so it must not disturb what depends only on the quorums.</summary>
public sealed class SweepContinuityTests : SweepScenario
{
    [Fact]
    public void A_request_for_the_keys_is_answered_or_must_be_repeated_but_is_never_refused()
    {
        Start();
        Bury("gone");
        var (before, requests) = (Cluster.Epochs.Newest, new List<List<object>>());
        var senders = new List<object>();
        var hasBegun = false;
        IsLost = (_, _, message) => (hasBegun |= message is SweepAnswer) && false;
        Cluster.World.Run(() => hasBegun, TimeSpan.FromSeconds(30));
        for (var step = 0; step < 1000 && !requests.Exists(static answers => answers is [RolesRestarted]); step++)
        {
            requests.Add([]);
            var request = new RolesRequest(new KeysQuery(wantsKeys: true));
            senders.Add(Cluster.Tell(Cluster.Replicas[1], request, requests[^1].Add));
            Pass(0.0002);
        }

        Pass(1);
        GC.KeepAlive(senders);
        Assert.Equal((1, before.QuorumsNumber), (Sweeps, Cluster.Epochs.Newest.QuorumsNumber));
        Assert.All(
            requests, static answers => Assert.True(answers[0] is RolesRestarted or KeysQuery { Refusal: null }));
        Assert.Contains(requests, static answers => answers[0] is RolesRestarted);
    }

    [Fact]
    public void Sweeps_under_load_compare_no_tables_and_lose_no_decision()
    {
        Start();
        var (client, names, requests) = (Cluster.ClientAt("2.1"), 0, 0);
        Until(() => Write() > 40);

        // 3.1 misses the last writes before each sweep.
        var isEnding = false;
        IsLost = (_, to, message) =>
        {
            requests += message is TableRequest ? 1 : 0;
            isEnding = message is SweepAnswer || (isEnding && !IsOfNewEpoch(message));
            return isEnding && to == "3.1" && message is Accepts or Decided or DecidedUpTo;
        };
        for (var sweep = 1; sweep <= 3; sweep++)
        {
            Cluster.ClientAt("1.1").Send(new Delete($"gone/{sweep}"), static _ => { });
            for (var steps = 0; Sweeps < sweep; steps++)
            {
                Assert.InRange(steps, 0, 2000);
                Write();
                Pass(isEnding ? 0.002 : 0.05);
            }
        }

        var written = names;
        Until(() => Write() > written + 40);
        Assert.Equal(0, requests);
        Assert.All(Enumerable.Range(0, written), name => Assert.NotNull(
            Do("3.1", new Get($"k{name}") { Mode = ReadMode.Any }).Value));

        int Write()
        {
            client.Send(new Set($"k{names}", Value()), static _ => { });
            return ++names;
        }

        static bool IsOfNewEpoch(IWireMessage message) => message is RecentRequest;
    }
}
