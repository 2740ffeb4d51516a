using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>What the journal of a single replica yields when the others are lost.</summary>
[Trait("Category", "medium")]
public sealed class JournalReplayTests
{
    private const string Snapshots = "snapshot { every-slots = 8, retain-slots = 2 }\n";

    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    /// <summary>No time passes after the last answer, so the last write is often only a vote.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void Some_journal_has_every_write_at_the_moment_of_its_answer(string algorithm)
    {
        using var cluster = new PlainCluster(algorithm, 1, 3, Snapshots);
        var (asked, expected) = (cluster.Replicas[0], new SortedDictionary<string, string>(StringComparer.Ordinal));
        for (var step = 0; step < 40; step++)
        {
            var key = $"k{step % 7}";
            if (step % 5 == 4)
            {
                cluster.Do(asked, new Delete(key));
                expected.Remove(key);
            }
            else
            {
                cluster.Do(asked, Set(key, expected[key] = $"v{step}"));
            }

            Assert.Contains(expected.GetValueOrDefault(key), cluster.Replicas.Select(
                id => Keys(cluster.Replay(id)).GetValueOrDefault(key)));
        }

        cluster.Pass();
        Assert.All(cluster.Replicas, id => Assert.Equal(expected, Keys(cluster.Replay(id))));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("paxos_groups")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [InlineData("raft")]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    public void A_majority_of_journals_has_the_write_that_was_just_acknowledged(string algorithm)
    {
        using var cluster = new PlainCluster(algorithm, 1, 3);
        cluster.Do(cluster.Replicas[0], Set("account", "100"));

        var replays = cluster.Replicas.Select(id => cluster.Replay(id)).Where(static one => one.Count == 1).ToList();
        Assert.InRange(replays.Count, 2, 3);
        Assert.Contains(replays, static replay => replay.Undecided > 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Entries_after_a_missing_or_damaged_one_are_counted_and_not_executed(bool isDamaged)
    {
        using var cluster = new PlainCluster("paxos", 1, 3);
        var id = cluster.Replicas[0];
        foreach (var key in new[] { "a", "b", "c" })
        {
            cluster.Do(id, Set(key, key));
        }

        cluster.Pass();
        var journal = cluster[id].Store;
        var lost = journal.Read(LogJournal.LogTable).SkipLast(1).Last().Key;
        if (isDamaged)
        {
            cluster[id].Disk.Corrupt(LogJournal.LogTable, lost);
        }
        else
        {
            cluster[id].Disk.Store(JournalWrite.Delete(LogJournal.LogTable, lost));
        }

        var replay = cluster.Replay(id);
        Assert.Equal(["a"], Keys(replay).Keys);
        Assert.Equal((1, isDamaged), (replay.Skipped, replay.HasDamagedEntry));
    }

    /// <summary>Until a fetched state is stored, the votes for the key's later writes are useless too.</summary>
    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    public void The_journal_of_a_replica_that_has_caught_up_soon_has_what_it_missed(string algorithm)
    {
        using var cluster = new PlainCluster(algorithm, 1, 3);
        var (owner, late) = (cluster.Replicas[0], cluster.Replicas[2]);
        cluster.Do(owner, Set("k", "before"));
        cluster[late].Crash();
        cluster.Do(owner, Set("k", "missed"));
        cluster.Do(owner, Set("k", "missed too"));
        cluster.Pass();
        cluster[late].Start();
        cluster.Pass();
        cluster.Do(owner, Set("k", "after"));
        cluster.Pass(3);

        Assert.Equal("after", Keys(cluster.Replay(late))["k"]);
    }

    [Fact]
    public void A_checkpoint_saves_what_another_zone_decided_alone()
    {
        using var cluster = new PlainCluster("wpaxos", 3, 3, settings: "grid.fz = 0");
        var survivor = ReplicaId.Parse("2.1");
        cluster.Do(cluster.Replicas[0], Set("k", "of zone 1"));

        // The decision has arrived by then, but the executed log is written later.
        cluster.Pass(0.3);
        Array.ForEach(["1.1", "1.2", "1.3"], id => cluster[ReplicaId.Parse(id)].Crash());
        Assert.Empty(Keys(cluster.Replay(survivor)));

        cluster.Checkpoint(survivor);
        Assert.Equal("of zone 1", Keys(cluster.Replay(survivor))["k"]);
    }

    [Theory]
    [InlineData("", "", "a b c")]
    [InlineData("a", "", "")]
    [InlineData("c", "", "")]
    [InlineData("", "c", "a b c")]
    [InlineData("a", "c", "b c")]
    public void The_votes_for_a_transaction_count_only_if_all_are_there_or_one_was_executed(
        string missing, string executed, string expected)
    {
        using var cluster = new PlainCluster("m2paxos", 1, 3);
        cluster.Do(cluster.Replicas[0], new Transact([Set("a", "new"), Set("b", "new"), Set("c", "new")]));
        var node = cluster[cluster.Replicas[0]];
        node.Disk.Store(JournalLogs.FoldVotes(node.Store));
        var parts = WPaxosJournal.ReadVotes(node.Store).Select(static vote => vote.Proposal).ToList();
        Assert.Equal([ShareKind.Part, ShareKind.Part, ShareKind.Part], parts.Select(static part => part.Share!.Kind));
        foreach (var part in parts.Where(part => part.Place.Object == new ObjectKey(executed)))
        {
            var record = new WireWriter();
            JournalLogs.BeginRecord(1, record);
            WPaxosWire.WriteProposal(part, record);
            node.Disk.Store(JournalLogs.Append(JournalLogs.ExecutedLogTable, 0, record));
        }

        node.Disk.Store(WPaxosJournal.DeleteVote(new ObjectKey(missing), slot: 1));

        Assert.Equal(expected, string.Join(' ', Keys(cluster.Replay(cluster.Replicas[0])).Keys));
    }

    /// <summary>Such a slot is too large for the executed log, and the other zones have no vote for it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_large_value_that_another_zone_decided_alone_is_stored_without_further_writes(bool isTransaction)
    {
        using var cluster = new PlainCluster("wpaxos", 3, 1, "grid.fz = 0, sessions.result-retention = 1s");
        var large = Set("k", new string('v', 100_000));
        cluster.Do(cluster.Replicas[0], isTransaction ? new Transact([Set("a", "small"), large]) : large);
        cluster.Pass(5);

        Assert.Contains("k", Keys(cluster.Replay(cluster.Replicas[1])).Keys);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    public void The_journal_of_the_owner_has_the_whole_transaction_at_the_moment_of_its_answer(string algorithm)
    {
        using var cluster = new PlainCluster(algorithm, 1, 3, Snapshots);
        var asked = cluster.Replicas[0];
        for (var step = 0; step < 10; step++)
        {
            var value = $"v{step}";
            cluster.Do(asked, new Transact([Set("a", value), Set("b", value), Set("c", value)]));
            Assert.Equal([value, value, value], Keys(cluster.Replay(cluster.Replicas[0])).Values);
        }
    }

    [Theory]
    [InlineData("vpaxos", "here=3", "other zones have 1")]
    [InlineData("wankeeper", "here=3 there=3", "token")]
    public void A_zone_has_the_newest_value_of_its_own_keys(string algorithm, string expected, string limitation)
    {
        using var cluster = new PlainCluster(
            algorithm, 3, 1, "steal.adaptive = off\nprotocol.wankeeper.policy = immediate");
        var (here, there) = (cluster.Replicas[1], cluster.Replicas[2]);
        Array.ForEach(["1", "2", "3"], value => cluster.Do(there, Set("there", value)));
        cluster.Do(there, Set("here", "1"));
        cluster.Do(here, Set("here", "2"));
        cluster.Pass();
        cluster.Do(here, Set("here", "2"));
        cluster.Pass();
        cluster.Do(here, Set("here", "3"));

        var replay = cluster.Replay(cluster.Replicas[1]);
        Assert.Equal(expected, string.Join(' ', Keys(replay).Select(static pair => $"{pair.Key}={pair.Value}")));
        Assert.Contains(limitation, replay.Limitation, StringComparison.Ordinal);
    }

    private static Set Set(string key, string value) => new(key, Encoding.UTF8.GetBytes(value));

    private static SortedDictionary<string, string> Keys(JournalReplay replay) => new(
        replay.Entries().ToDictionary(static entry => entry.Key, static entry => Encoding.UTF8.GetString(entry.Value)),
        StringComparer.Ordinal);
}
