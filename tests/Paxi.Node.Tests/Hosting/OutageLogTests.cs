using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>The lines that a sequence of statuses causes, one status a second.</summary>
public sealed class OutageLogTests
{
    private readonly List<string> _lines = [];
    private Epoch _epoch = new(1, [new(1, 1), new(2, 1), new(3, 1)]);
    private TimeSpan _now;

    [Fact]
    public void Every_outage_has_a_start_its_causes_and_an_end()
    {
        var log = Create("paxos");
        Observe(log);
        for (var round = 0; round < 3; round++)
        {
            Observe(log, "2.1 3.1", "no quorum: for 1 s");
            Observe(log, "2.1 3.1", "no quorum: for 2 s");
            Observe(log, leader: "");
            Observe(log);

            Expect(
                "has lost contact with 2.1, 3.1", "! outage began: not ready: no quorum: for 1 s",
                "is in contact with 2.1, 3.1 again", "! outage continues: not ready: running, leader none",
                "outage ended 3 s after it was detected");
        }
    }

    [Fact]
    public void Keys_without_a_quorum_are_an_outage_of_a_ready_replica()
    {
        _epoch = _epoch with { Placement = new Placement(1, null, [new PlacementRule("eu/", [3], 0)]) };
        var log = Create("wpaxos");
        Observe(log);
        Observe(log, "2.1");
        Observe(log);
        Expect("has lost contact with 2.1", "is in contact with 2.1 again");

        Observe(log, "3.1");
        Observe(log, "3.1");
        Observe(log);

        Expect(
            "has lost contact with 3.1", "! outage began: no quorum for keys under \"eu/\", because 3.1 cannot vote",
            "is in contact with 3.1 again", "outage ended 2 s after it was detected");
    }

    [Fact]
    public void A_start_a_late_peer_and_a_removal_are_no_outage()
    {
        var log = Create("wpaxos");
        log.Observe(null, null, _now);
        Observe(log, "2.1 3.1", "no quorum: waiting");
        Observe(log, "3.1");
        Observe(log);
        Observe(log, reason: ReasonMarkers.NoVote);

        Expect();
    }

    [Fact]
    public void A_voter_that_never_connects_is_reported()
    {
        var log = Create("wpaxos");
        for (var second = 0; second < 10; second++)
        {
            Observe(log, "3.1");
        }

        Expect("has lost contact with 3.1", "! outage began: no quorum for some operations, because 3.1 cannot vote");
    }

    [Fact]
    public void A_replica_that_does_not_answer_is_reported_at_the_second_attempt()
    {
        var log = Create("paxos");
        Observe(log);
        log.Observe(null, _epoch, _now);
        Expect();

        log.Observe(null, _epoch, _now);

        Expect("! outage began: not ready: the replica is too busy to report its status");
    }

    [Fact]
    public void A_short_election_leaves_a_line()
    {
        var log = Create("paxos");
        Observe(log);
        Observe(log, leader: "2.1");

        Expect("sees the leader change from 1.1 to 2.1");
    }

    private OutageLog Create(string algorithm) =>
        new(ProtocolList.Find(algorithm), Reference.Section(), line => _lines.Add($"! {line}"), _lines.Add);

    private void Observe(OutageLog log, string missing = "", string reason = "", string leader = "1.1")
    {
        RoleStatus[] roles = [new("links", [new("unavailable", missing)]), new("gateway", [new("leader", leader)])];
        _now += OutageLog.Interval;
        log.Observe(new ReplicaStatus(new(1, 1), ReplicaState.Running, reason, roles).Parse(), _epoch, _now);
    }

    private void Expect(params string[] lines)
    {
        Assert.Equal(lines, _lines);
        _lines.Clear();
    }
}
