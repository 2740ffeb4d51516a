using System.Collections.Immutable;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Discovery;
using Paxi.Node.Common;
using Paxi.Node.Live;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Node.Tests.Live;

public sealed class SurveyTests : SimulationSpec
{
    private static readonly ReplicaId s_id = new(1, 1);

    [Fact]
    public void A_replica_is_down_only_after_it_has_left_questions_unanswered()
    {
        var access = new ReplicaAccess(s_id, "paxos", false, [s_id], false, ActorRefs.Nobody, ActorRefs.Nobody);
        var cluster = new ClusterInfo(
            s_id, s_id, 0, null, [new(s_id, TestActor.Path.Address, null)],
            ImmutableSortedDictionary<string, string>.Empty);
        var survey = Sys.ActorOf(SurveyActor.Props(access, () => cluster, new(Sys), [], new(access, Config.Empty)));
        Assert.False(IsDownAfter(survey, seconds: 0));
        survey.Tell("1.1 {}");

        // The viewer pauses, and the next report is late.
        Assert.False(IsDownAfter(survey, seconds: 3));

        Assert.True(IsDownAfter(survey, seconds: 1));
    }

    private bool IsDownAfter(IActorRef survey, int seconds)
    {
        ExpectNothing(TimeSpan.FromSeconds(seconds));
        survey.Tell(SurveyActor.Look.Instance, TestActor);
        using var state = JsonDocument.Parse(Expect<SurveyActor.Seen>().Json);
        return state.RootElement.GetProperty("replicas")[0].GetProperty("silent_ms").GetInt64() > 2000;
    }
}
