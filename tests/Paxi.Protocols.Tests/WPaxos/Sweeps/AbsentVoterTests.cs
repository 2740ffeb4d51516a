using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Reclaiming while 3.1 is down or cut off.</summary>
[Trait("Category", "medium")]
public sealed class AbsentVoterTests : SweepScenario
{
    private const byte HistoryTable = 7;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Names_pass_through_the_quota_and_the_voter_returns_by_itself(bool isDown)
    {
        Start($"store.quota = 64k, {FarRule}");
        Do("3.1", new Set("web/0", Value()));
        Isolate("3.1");
        Do("3.1", new Set("far/k", Value()));
        if (isDown)
        {
            Cluster.Node("3.1").Crash();
        }

        var client = Cluster.ClientAt("2.1");
        for (var name = 0; name < 400; name++)
        {
            Done(client.Execute(new Set($"web/{name}", Value())));
            Done(client.Execute(new Delete($"web/{name}")));
            Pass(0.04);
        }

        Assert.InRange(Records("2.1", HistoryTable), 3, 12);
        if (isDown)
        {
            Cluster.Node("3.1").Start();
        }

        Return("3.1");
        Assert.Null(Do("3.1", new Get("web/0")).Value);
        Assert.NotNull(Do("1.1", new Get("far/k")).Value);
        Until(() => Cluster.Replicas.All(id => Records($"{id}", HistoryTable) == 0));
        Assert.NotEqual(0, SweepJournal.ReadSessions(Cluster.Node("3.1").Store, Cluster.Epochs.Newest)!.Count);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_long_history_is_copied_in_pages_and_each_sweep_is_bounded()
    {
        Start();
        string[] names = [.. Enumerable.Range(0, 4400).Select(static name => $"{name}/{new string('x', 1000)}")];
        Do("3.1", new Set(names[0], Value()));
        Do("3.1", new Set("live", Value()));
        Do("1.1", new Actors.Store.Put("expiring", Value()) { TimeToLive = TimeSpan.FromSeconds(2) });
        Pass(0.1);
        Isolate("3.1");
        var client = Cluster.ClientAt("1.1");
        IsLost = static (_, _, message) => message is PartialStep or SweepStep;
        Array.ForEach(names, name => Done(client.Execute(new Delete(name))));
        Heal();
        Until(() => Cluster.Coverage["keys swept"] == names.Length + 1);
        Assert.InRange(Sweeps, 5, 7);

        // While it copies the lists, the voter still has the key, and may forward its expiry. Like any delayed command,
        // that would leave a deleted key for the next sweep.
        Cluster.Network.Loses = static sent =>
            sent is Envelope { Epoch: 1 } envelope && envelope.Messages.OfType<ForwardBatch>().Any();
        Return("3.1");
        Assert.Equal(1, Figure("3.1", WPaxosRoles.Acceptor, "objects"));
        Until(() => StatusOf("3.1").Find(WPaxosRoles.Learner, "caught-up") == "yes");

        // The voter has read its journal again, and must not create the key anew by expiring it.
        Pass(10);
        Assert.Equal(
            (names.Length + 1, 1), (Cluster.Coverage["keys swept"], Figure("1.1", WPaxosRoles.Acceptor, "objects")));
    }

    [Fact]
    public void One_cut_link_stops_no_sweep_and_leaves_no_history()
    {
        Start();
        Cluster.Network.CutOneWay(["1.1"], ["3.1"]);
        Cluster.Network.CutOneWay(["3.1"], ["1.1"]);
        BuryAndSweep("k");
        Until(() => Cluster.Replicas.All(id => Records($"{id}", HistoryTable) == 0));
        Assert.Equal(0, Figure("3.1", WPaxosRoles.Acceptor, "objects"));
    }

    [Fact]
    public void A_full_history_and_a_minority_block_reclaiming_and_say_so()
    {
        Start($"{Eager}, {FarRule}, store.reclaim-history = 10");
        Isolate("3.1");
        Bury("far/k", at: "3.1");
        BuryAndSweep("a long name");
        Assert.Equal("nothing", StatusOf("1.1").Find(WPaxosRoles.Sweeper, "blocked_by"));
        Bury("k");
        Pass(5);
        Assert.Equal(1, Sweeps);
        Assert.Matches(@"3\.1.*store\.reclaim-history", StatusOf("1.1").Find(WPaxosRoles.Sweeper, "blocked_by"));
        Assert.Matches(@"1\.1.*2\.1.*unreachable", StatusOf("3.1").Find(WPaxosRoles.Sweeper, "blocked_by"));
        Return("3.1");
        Until(() => Cluster.Coverage["keys swept"] == 3);
    }

    [Fact]
    public void A_voter_that_has_joined_meanwhile_provides_the_lists()
    {
        Start();
        Do("3.1", new Set("k", Value()));
        Cluster.Node("3.1").Crash();
        BuryAndSweep("k");
        Join();
        Cluster.Node("1.1").Crash();
        Cluster.Node("2.1").Crash();
        Cluster.Node("3.1").Start();
        Return("3.1");
        Assert.Equal(0, Figure("3.1", WPaxosRoles.Acceptor, "objects"));
    }

    [Fact]
    public void A_voter_that_returns_does_not_expire_an_erased_key()
    {
        Start();
        Do("1.1", new Actors.Store.Put("k", Value()) { TimeToLive = TimeSpan.FromSeconds(2) });
        Pass(0.1);
        Isolate("3.1");
        Assert.Equal(["k"], NextErased());
        Pass(1);
        Return("3.1");
        Pass(10);
        Assert.Equal((1, 0), (Sweeps, Figure("1.1", WPaxosRoles.Acceptor, "objects")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_transaction_whose_primary_was_erased_is_abandoned_after_one_slot(bool isTwoPhase)
    {
        Start(bug: isTwoPhase ? TwoPhaseWriter.Planted : null);
        Do("3.1", new Set("b", "before"u8.ToArray()));
        Enumerable.Range(0, 10).ToList().ForEach(_ => Bury("a", at: "3.1"));
        Pass(0.1);
        Isolate("3.1");
        Cluster.ClientAt("3.1").Execute(
            new Transact([new Set("a", Value()), new Set("b", Value())]) { Timeout = TimeSpan.FromSeconds(0.1) });
        Assert.Equal(["a"], NextErased());
        var proposals = new List<Proposal>();
        IsLost = (_, _, message) =>
        {
            proposals.AddRange((message as Accepts)?.Proposals ?? []);
            return false;
        };
        Pass(10);
        Return("3.1");
        Assert.Equal("before"u8.ToArray(), Do("3.1", new Get("b")).Value?.ToArray());

        // The isolated replica has kept sending its parts.
        proposals.RemoveAll(static proposal => proposal.Share?.Kind == ShareKind.Part);
        ShareKind? ending = isTwoPhase ? ShareKind.Abandon : null;
        Assert.Contains(proposals, one => $"{one.Place.Object}" == "b" && one.Share?.Kind == ending);
        Assert.All(proposals, static proposal => Assert.InRange(proposal.Place.Slot, 1, 4));
    }

    /// <summary>Phase 1 of these keys needs all zones, so only their owner can serve them.</summary>
    [Fact]
    public void A_write_in_flight_at_a_sweep_does_not_cost_the_ownership()
    {
        Start($$"""{{Eager}}, placement = [{ prefix = "carts/", zones = [1, 2, 3], fz = 0 }]""");
        Do("2.1", new Set("carts/1", Value()));
        Isolate("3.1");
        Bury("gone");
        IsLost = static (from, _, message) => from == "2.1" && message is Accepts;
        Reply? reply = null;
        Cluster.ClientAt("2.1").Send(new Set("carts/1", Value()), answer => reply = answer);
        Until(() => Sweeps == 1);
        Heal();
        Until(() => reply is not null);
        Done(reply!);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sweep_interrupts_no_watch(bool isAbsent)
    {
        Start();
        if (isAbsent)
        {
            Isolate("3.1");
        }

        var (client, batches) = (Cluster.ClientAt("2.1"), new List<WatchBatch>());
        var watcher = new KeyWatcher(
            Cluster, Cluster.ClientAt("2.1"), KeyRange.Prefix("k"), (_, batch) => batches.Add(batch));
        watcher.Continue();
        Until(() => watcher.HasStarted);
        Done(client.Execute(new Set("k", Value())));
        Do("1.1", new Set("k/.lock/state", LockRecord.AtFloor(7).ToBytes()));
        Until(() => Sweeps == 1);
        Done(client.Execute(new Set("k", Value())));

        // A released lock counts as absent, so neither its record nor its erasure is a change.
        Until(() => batches.Sum(static batch => batch.Changes.Count) == 2);
        Assert.DoesNotContain(batches, static batch => batch.HasGap || batch.Changes.Any(static one => one.HasGap));
    }

    [Fact]
    public void The_first_read_after_a_sweep_is_local()
    {
        Start($"{Eager}, read = leader");
        var (client, read) = (Cluster.ClientAt("2.1"), new Get("k") { Mode = ReadMode.Leader });
        Done(client.Execute(new Set("k", Value())));
        Until(() => client.Execute(read) is not null && Figure("2.1", WPaxosRoles.Owners, "leased-reads") > 0);
        BuryAndSweep("gone");
        IsLost = static (_, _, message) => message is Confirm or Prepare;
        Done(client.Execute(read));
    }

    [Fact]
    public void A_vote_that_is_copied_after_the_freeze_does_not_outlast_the_erasure()
    {
        Start(bug: new("probe", "", "") { Checks = [], Plants = WPaxosBugs.Acceptor(Seams.Hands(AdoptsWhenSealed)) });
        BuryAndSweep("k");
        Assert.Equal(0, Records("2.1", WPaxosJournal.VoteTable));

        ReplicaContext AdoptsWhenSealed(ReplicaContext context)
        {
            var place = new Place(new("k"), Ballot.Zero.Next(new(3, 1)), 9);
            var adopt = new Adopt(1, [new Holding(place.Object, place.Ballot, 0, [new Proposal(place, Batch.NoOp)])]);
            IsLost = $"{context.Self}" != "2.1" ? IsLost : (from, _, message) =>
            {
                if (from == "2.1" && message is SweepAnswer { Number: 2 })
                {
                    context.Role(WPaxosRoles.Acceptor).Tell(adopt, null);
                }

                return false;
            };
            return context;
        }
    }

    [Fact]
    public void An_aborted_sweep_causes_no_copy_of_the_table()
    {
        Start();
        Bury("k");
        IsLost = static (_, _, message) => message is SweepAnswer { Number: 2 };
        Until(() => IsSealed("2.1") && IsSealed("3.1"));
        Cluster.Node("1.1").Crash();
        var requests = 0;
        IsLost = (_, _, message) => message is HoldingsRequest && ++requests < 0;
        Until(() => Sweeps == 1);
        Assert.Equal((3, 0), (Cluster.Epochs.Newest.Number, requests));
    }

    [Fact]
    public void A_voter_that_lags_is_omitted_from_the_next_sweep()
    {
        Start();
        IsLost = static (_, to, message) => to == "3.1" && message is Accepts or Decided or ObjectState;
        BuryAndSweep("k");
    }

    [Fact]
    public void Frequent_sweeps_do_not_prevent_the_removal_of_the_lost_zone()
    {
        Start($"{Eager}, {FarRule}");
        Cluster.Node("3.1").Crash();
        var (client, answers, names) = (Cluster.ClientAt("1.1"), new List<object>(), 0);
        Until(() => client.Execute(new Delete($"{names++}")) is not null && Sweeps > 1);
        Cluster.Tell(Cluster.Replicas[0], new RemoveLostZone(3, TimeSpan.FromSeconds(1)), answers.Add);
        Until(() => client.Execute(new Delete($"{names++}")) is not null && answers.Count > 0);
        Assert.Null(Assert.IsType<ChangeEnded>(answers[0]).Error);
    }
}
