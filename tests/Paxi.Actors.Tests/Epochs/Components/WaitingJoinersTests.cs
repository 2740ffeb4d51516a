using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class WaitingJoinersTests : EpochComponentSpec
{
    private const string OneZone = "1.1 1.2 1.3";
    private const string ThreeSingles = "1.1 2.1 3.1";
    private const string ThreeZones = "1.1 1.2 1.3 2.1 2.2 2.3 3.1 3.2 3.3";

    private readonly List<ChangeEnded> _outcomes = [];

    [Theory]
    [InlineData("majority", "1.1", "2.1")]
    [InlineData("majority", "1.1 2.1", "3.1")]
    [InlineData("majority", OneZone, "2.1")]
    [InlineData("majority", ThreeSingles, "4.1")]
    [InlineData("auto", "1.1", "1.2")]
    [InlineData("auto", "1.1", "2.1")]
    [InlineData("auto", OneZone, "1.4")]
    [InlineData("auto", OneZone, "2.1 2.2 2.3")]
    [InlineData("auto", ThreeSingles, "4.1")]
    [InlineData("auto", "1.1 1.2 1.3 2.1 2.2 2.3", "3.1")]
    [InlineData("0", ThreeSingles, "4.1")]
    public void A_join_that_keeps_the_fault_tolerance_begins_at_once(string quorums, string voters, string joiners)
    {
        StartWith(quorums, voters);

        Assert.True(Ask(joiners));
        Assert.Null(Parts.Joiners.Report);
    }

    [Theory]
    [InlineData("auto", OneZone, "2.1", "2.2 2.3", "voters that may fail from 1 to 0")]
    [InlineData("auto", OneZone, "2.1", "3.1", "for example 2 more in zone 2")]
    [InlineData("auto", ThreeZones, "4.1", "4.2 4.3", "voters that may fail from 3 to 2")]
    [InlineData("0", ThreeZones, "4.1", "4.2 4.3", "voters that may fail from 1 to 0")]
    [InlineData("fn", ThreeZones, "4.1", "4.2 4.3", "not fit the quorums (fn = 1 must be")]
    [InlineData("majority", ThreeSingles, "1.2", "2.2", "zones that may fail from 1 to 0")]
    [InlineData("rule", "1.1 1.2 1.3 2.1 3.1", "4.1", "4.2 4.3", "from 1 to 0 for the prefix \"k\"")]
    public void A_join_that_would_lower_it_waits_until_others_join(
        string quorums, string voters, string first, string others, string reason)
    {
        StartWith(quorums, voters);
        var later = others.Split(' ');

        Assert.False(Ask(first));
        Assert.True(Assert.Single(_outcomes).IsDeferred);
        Assert.Contains(reason, _outcomes[0].Error, StringComparison.Ordinal);
        Assert.Equal(_outcomes[0].Error, Parts.Joiners.Report);
        Assert.All(later[..^1], id => Assert.False(Ask(id)));
        Assert.True(Ask(later[^1]));

        Assert.Equal(Ids($"{voters} {first} {others}").Order(), Proposed());
    }

    [Fact]
    public void A_complete_zone_joins_without_a_single_replica_of_another_zone()
    {
        StartWith("auto", ThreeZones);

        Assert.All(["5.1", "4.1", "4.2"], id => Assert.False(Ask(id)));
        Assert.True(Ask("4.3"));

        Assert.Equal(Ids($"{ThreeZones} 4.1 4.2 4.3").Order(), Proposed());
    }

    [Fact]
    public void A_waiting_replica_that_has_stopped_is_neither_added_nor_reported()
    {
        StartWith("auto", OneZone);
        Ask("2.1");
        Host.Pass(5);

        Assert.Null(Parts.Joiners.Report);
        Assert.False(Ask("2.2"));
        Assert.False(Ask("2.3"));
    }

    [Fact]
    public void A_request_from_before_a_change_of_the_voters_adds_nobody()
    {
        StartWith("auto", OneZone);
        Ask("2.1");
        Ask("2.2");
        Enter(EpochOf(5, Ids(OneZone)) with { Placement = Current.Placement, Level = Current.Level });

        Assert.False(Ask("2.3"));
    }

    [Fact]
    public void Neither_a_replacement_nor_an_operator_waits()
    {
        StartWith("auto", ThreeZones);
        var single = new ReplicaId(4, 1);

        Assert.True(Parts.Replacement.OnRequest(new AdmitJournal(single, 99)));
        Parts.Changer.GiveUp("the test continues");
        Assert.True(Parts.Changer.TryBegin(new ChangeMembers([single], []), _outcomes.Add));
    }

    private static ImmutableArray<ReplicaId> Ids(string ids) =>
        [.. ids.Split(' ').Select(static id => ReplicaId.Parse(id))];

    private void StartWith(string quorums, string voters) => Start(epoch: EpochOf(1, Ids(voters)) with
    {
        Level = Epoch.LowestLevel,
        Placement = quorums switch
        {
            "auto" => Placement.Of(zoneFaults: null, nodeFaults: null, []),
            "0" => Placement.Of(zoneFaults: 0, nodeFaults: null, []),
            "fn" => Placement.Of(zoneFaults: 1, nodeFaults: 1, []),
            "rule" => Placement.Of(zoneFaults: null, nodeFaults: null, [new PlacementRule("k", [1, 4], 0)]),
            _ => null,
        },
    });

    private bool Ask(string joiners)
    {
        var ids = Ids(joiners);
        foreach (var id in ids)
        {
            Hear(id);
        }

        return Parts.Joiners.OnRequest(new JoinRequest(ids), _outcomes.Add);
    }

    /// <summary>The voters of the joint epoch, once every replica has answered the probe.</summary>
    private ReplicaId[] Proposed()
    {
        Parts.Changer.NextEpoch();
        foreach (var id in Ids($"{ThreeZones} 4.1 4.2 4.3 5.1").Remove(A))
        {
            Parts.Changer.OnNotice(new EpochNotice(id, Current));
        }

        return [.. Parts.Changer.NextEpoch()!.Voters];
    }
}
