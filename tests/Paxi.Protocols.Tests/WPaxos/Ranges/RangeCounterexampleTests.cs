using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.RangeBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Why each rule in <c>RangeMessages.cs</c> is needed, in the order of the rules. Every schedule runs with and without
/// its planted bug. The rival has lower ballots than the holder, and is not told of the holder's range.
/// </summary>
[Trait("Category", "medium")]
public sealed class RangeCounterexampleTests
{
    private static readonly ReplicaId s_rival = new(1, 1), s_holder = new(2, 1), s_third = new(3, 1);

    /// <summary>Any two replicas are a quorum of both phases.</summary>
    private static readonly ClusterOptions s_three =
        new() { Zones = 3, Nodes = 1, SpareZones = 1, Settings = "grid.fz = 1" };

    /// <summary>A phase-1 quorum is one replica of each zone, and a phase-2 quorum is a whole zone.</summary>
    private static readonly ClusterOptions s_grid =
        new() { Zones = 2, Nodes = 2, Settings = "grid.fz = 0, grid.fn = 0" };

    private static Set LostWrite => new(RangeCluster.Key, "lost"u8.ToArray());

    [Fact]
    public void A_promise_reports_the_existing_keys() => Refute(ReportIsEmpty, Agreement, static cluster =>
    {
        cluster.Write(s_rival, "first");
        cluster.TakeRange(s_holder);
        cluster.Write(s_holder, "second");
    });

    [Fact]
    public void A_promise_is_durable() => Refute(PromiseIsNotDurable, Agreement, static cluster =>
    {
        cluster.TakeRange(s_holder);
        cluster.Restart(s_third);
        WriteAtBoth(cluster);
    });

    /// <summary>
    /// Only the holder has voted for its write. Then the only voter of zone 1 that has promised its range is removed.
    /// The rival reacquires its own range in a lower ballot, and zone 1 decides another write. The next phase 1 of the
    /// holder prefers its own vote.
    /// </summary>
    [Fact]
    public void An_acceptor_refuses_a_range_below_an_overlapping_one() =>
        Refute(OverlapIsIgnored, Agreement, s_grid with { Nodes = 3 }, static cluster =>
        {
            var removed = new ReplicaId(1, 3);
            cluster.Drops = static (_, _, _) => false;
            cluster.TakeRange(s_rival);
            cluster.Drops = (_, to, message) => message is IRangeMessage && to.Zone == 1 && to != removed;
            cluster.TakeRange(s_holder);
            cluster.Advance(500);

            cluster.Drops = static (from, to, message) => from != to && message switch
            {
                HigherRange => true,
                Holdings => from == s_holder || to.Zone == 1,
                Accepts => from == s_holder || from.Zone != to.Zone,
                _ => from == s_holder && (message is Prepare or Promise or IRangeMessage || IsDecision(message)),
            };
            cluster.Attempt(s_holder, LostWrite);
            cluster.ChangeMembers(s_rival, [], [removed]);

            var afterChange = cluster.Drops;
            cluster.Drops = (from, to, message) =>
                afterChange(from, to, message) || Without(s_holder, from, to, message);
            cluster.Write(s_rival, "first");
            cluster.Drops = static (from, to, message) => Without(s_rival, from, to, message);
            cluster.Write(s_holder, "second");
        });

    [Fact]
    public void An_acceptor_does_not_vote_below_the_floor() => Refute(VoteIgnoresFloor, Agreement, static cluster =>
    {
        cluster.TakeRange(s_rival);
        cluster.TakeRange(s_holder);
        WriteAtBoth(cluster);
    });

    /// <summary>The rival owns the key since a write that no acceptor has received, so it reads as the owner.</summary>
    [Fact]
    public void An_acceptor_does_not_confirm_below_the_floor() => RefuteRead(ConfirmationIgnoresFloor, static cluster =>
    {
        cluster.TakeRange(s_rival);
        cluster.TakeRange(s_holder);
        cluster.Drops = static (from, to, message) =>
            InGrid(from, to, message) || (from == s_rival && message is Accepts);
        cluster.Attempt(s_rival, new CompareAndSet(RangeCluster.Key, "unexpected"u8.ToArray(), LostWrite.Value));
    });

    /// <summary>
    /// The third replica finishes its sync only after the change, when it has promised the holder's range. It then
    /// copies the lower promise of a write that only the rival has voted for.
    /// </summary>
    [Fact]
    public void A_copied_promise_is_raised_to_the_floor() =>
        Refute(CopiedPromiseIgnoresFloor, Agreement, s_three with { Zones = 4, SpareZones = 0 }, static cluster =>
        {
            cluster.Drops = static (_, to, message) => to == s_third && message is Holdings;
            cluster.ChangeMembers(s_rival, [], [new ReplicaId(4, 1)]);
            cluster.Drops = static (from, to, message) => Apart(from, to, message) || message is Holdings;
            cluster.TakeRange(s_rival);
            cluster.TakeRange(s_holder);

            cluster.Drops = static (from, to, message) =>
                Apart(from, to, message) || message is Holdings || (from != to && message is Accepts);
            cluster.Attempt(s_rival, LostWrite);
            cluster.Drops = static (from, to, message) =>
                Apart(from, to, message) || (from != to && message is Accepts);
            cluster.Advance(1000);
            cluster.Drops = Apart;
            WriteAtBoth(cluster);
        });

    [Fact]
    public void An_acceptor_refuses_a_prepare_below_the_floor() =>
        Refute(PrepareIgnoresFloor, Agreement, static cluster =>
        {
            cluster.TakeRange(s_holder);
            WriteAtBoth(cluster);
        });

    [Fact]
    public void The_ballot_of_a_key_is_above_the_own_floor() =>
        Refute(KeyBallotIgnoresFloor, OneLeader, static cluster =>
        {
            CreateAndRestart(cluster, static (_, _, message) => message is PrepareRange);
            cluster.Write(s_holder, "second");
        });

    [Fact]
    public void The_ballot_of_a_range_is_above_the_own_floors() =>
        Refute(RangeBallotIgnoresFloors, OneLeader, static cluster =>
        {
            CreateAndRestart(cluster, Apart);
            cluster.TakeRange(s_holder);
            cluster.Write(s_holder, "second");
        });

    [Fact]
    public void A_range_needs_the_own_promise() => Refute(OwnPromiseIsNotNeeded, OneLeader, static cluster =>
    {
        cluster.Drops = static (from, to, message) => from == to && message is PrepareRange;
        CreateAndRestart(cluster, cluster.Drops);
        cluster.Write(s_holder, "second");
    });

    [Fact]
    public void A_range_needs_a_phase_1_quorum() => Refute(QuorumIsNotNeeded, Agreement, static cluster =>
    {
        cluster.Drops = static (from, to, message) =>
            (from != to && message is PrepareRange) || Apart(from, to, message);
        cluster.TakeRange(s_holder);
        WriteAtBoth(cluster);
    });

    [Fact]
    public void Held_ranges_need_the_table_of_the_router() => Refute(RangesOutliveTheTable, OneLeader, static cluster =>
    {
        cluster.Drops = static (_, _, _) => false;
        cluster.TakeRange(s_holder);
        cluster.Write(s_holder, "first");
        cluster.Sweep(s_holder);
        cluster.Write(s_holder, "second");
    });

    [Fact]
    public void Promises_outlive_a_sweep() => Refute(SweepErasesFloors, Agreement, static cluster =>
    {
        cluster.Drops = static (_, to, message) => to == s_rival && message is IRangeMessage;
        cluster.TakeRange(s_holder);
        cluster.Sweep(s_holder);
        cluster.Drops = Apart;
        WriteAtBoth(cluster);
    });

    /// <summary>
    /// Only the holder has voted for its write. After the third replica is replaced, the rival and the new voter decide
    /// another one. If their ballot is lower, the next phase 1 of the holder prefers its own vote.
    /// </summary>
    [Fact]
    public void A_sync_copies_the_promises() => Refute(SyncCopiesNoRanges, Agreement, static cluster =>
    {
        cluster.Drops = static (_, to, message) => to == s_rival && message is IRangeMessage;
        cluster.TakeRange(s_holder);
        cluster.Advance(500);
        cluster.Drops = static (from, to, message) => from != to
            && (message is IRangeMessage || (from == s_holder && message is Accepts or Prepare or Promise or Holdings));
        cluster.Attempt(s_holder, LostWrite);
        cluster.Simulated.StartSpares();
        cluster.ChangeMembers(s_rival, [.. cluster.Simulated.Spares], [s_third]);

        cluster.Drops = static (from, to, message) => Without(s_holder, from, to, message);
        cluster.Write(s_rival, "first");
        cluster.Drops = static (from, to, message) => Without(s_rival, from, to, message);
        cluster.Write(s_holder, "second");
    });

    [Fact]
    public void An_absent_read_under_a_floor_needs_a_phase_1_quorum() =>
        RefuteRead(AbsenceIgnoresFloors, static cluster => cluster.TakeRange(s_holder));

    [Fact]
    public void An_absent_read_does_not_trust_a_lower_range() => RefuteRead(AbsenceTrustsAnyOwnRange, static cluster =>
    {
        cluster.TakeRange(s_rival);
        cluster.TakeRange(s_holder);
    });

    private static bool IsDecision(IWireMessage message) => message is Decided or DecidedUpTo or ICatchUpMessage;

    /// <summary>The rival and the holder reach only the third replica, and nobody announces a decision.</summary>
    private static bool Apart(ReplicaId from, ReplicaId to, IWireMessage message) =>
        from != to && (IsDecision(message) || (from != s_third && to != s_third));

    /// <summary>One replica reaches no other, and nobody announces a decision.</summary>
    private static bool Without(ReplicaId isolated, ReplicaId from, ReplicaId to, IWireMessage message) =>
        from != to && (IsDecision(message) || from == isolated || to == isolated);

    /// <summary>The rival and the holder have disjoint quorums in each phase. Nobody announces a decision.</summary>
    private static bool InGrid(ReplicaId from, ReplicaId to, IWireMessage message) => from != to && message switch
    {
        Prepare or Promise or Reject or IRangeMessage => from.Zone == to.Zone || from.Node == to.Node,
        Accepts or Accepted or Confirm or Confirmed => from.Zone != to.Zone,
        _ => true,
    };

    private static void WriteAtBoth(RangeCluster cluster)
    {
        cluster.Write(s_rival, "first");
        cluster.Write(s_holder, "second");
    }

    /// <summary>The holder proposes the key's first slot, and restarts before any acceptor has heard of it.</summary>
    private static void CreateAndRestart(
        RangeCluster cluster, Func<ReplicaId, ReplicaId, IWireMessage, bool> dropsAfter)
    {
        cluster.TakeRange(s_holder);
        cluster.Drops = static (_, _, message) => message is Accepts or PrepareRange;
        cluster.Attempt(s_holder, LostWrite);
        cluster.Restart(s_holder);
        cluster.Drops = dropsAfter;
    }

    private static void Refute(Plants bug, string check, Action<RangeCluster> schedule) =>
        Refute(bug, check, s_three, schedule);

    private static void Refute(Plants bug, string check, ClusterOptions shape, Action<RangeCluster> schedule)
    {
        using (var correct = new RangeCluster(shape) { Drops = Apart })
        {
            schedule(correct);
            Assert.Equal("second", correct.Read(s_holder));
            correct.Simulated.ThrowIfFailed();
        }

        var planted = new RangeCluster(shape, bug) { Drops = Apart };
        schedule(planted);
        Assert.StartsWith(check, Assert.Throws<ViolationException>(planted.Dispose).Message, StringComparison.Ordinal);
    }

    /// <summary>After the schedule, the holder creates the key. With the bug, the rival then finds it absent.</summary>
    private static void RefuteRead(Plants bug, Action<RangeCluster> schedule)
    {
        using (var correct = new RangeCluster(s_grid) { Drops = InGrid })
        {
            Assert.Equal("created", CreateAndRead(correct));
            correct.Simulated.ThrowIfFailed();
        }

        using var planted = new RangeCluster(s_grid, bug) { Drops = InGrid };
        Assert.Null(CreateAndRead(planted));

        string? CreateAndRead(RangeCluster cluster)
        {
            schedule(cluster);
            cluster.Write(s_holder, "created");
            return cluster.Read(s_rival);
        }
    }
}
