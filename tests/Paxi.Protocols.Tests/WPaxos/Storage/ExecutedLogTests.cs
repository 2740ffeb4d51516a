using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class ExecutedLogTests() : RoleSpec("learner", protocol: WPaxosProtocol.WPaxos,
    adjust: static context => context with { Epoch = context.Epoch with { Level = Epoch.HighestLevel } })
{
    [Fact]
    public void A_change_of_members_waits_until_a_logged_slot_is_durable()
    {
        var slot = FirstSlotOf("k");
        Tell(new ExecuteDecided([slot], IsOwn: false));
        Assert.Equal("0", Status("dirty"));

        Tell(new Cover(7, Second, [slot.Place]));
        Assert.Empty(Told<CoverReached>());
        Advance(5);

        Assert.Equal(7, Assert.Single(Told<CoverReached>()).Token);
        Assert.Equal(1, Node.Disk.Count(JournalLogs.ExecutedLogTable));
    }

    [Fact]
    public void A_start_reports_the_last_durable_slot_of_each_key_to_the_acceptor()
    {
        var first = FirstSlotOf("k");
        var second = first with { Place = first.Place with { Slot = 2 } };
        Tell(new ExecuteDecided([first, second], IsOwn: false));
        Tell(new Cover(7, Second, [second.Place]));
        Advance(5);

        CrashAndStart();

        Assert.Equal([second.Place], Assert.Single(Told<StatesLoaded>()).Places);
    }

    [Fact]
    public void A_cut_that_spans_a_sweep_keeps_the_list_of_erased_keys_while_their_slots_remain()
    {
        using var store = new MemoryJournalStore();
        var table = new LearnerTable();
        var log = new ExecutedLog(WPaxosOptions.Create(Settings), table);
        Log("a", "b", "c");
        log.RequestCut();
        WriteSlice(epoch: 3);
        Log("erased", "kept");
        WriteSlice(epoch: 3);

        store.Commit(JournalLogs.Erased(store, epoch: 4, [new ObjectKey("erased")]), Assert.Null);
        WriteSlice(epoch: 4);

        var remaining = Assert.Single(JournalLogs.ReadExecuted(store));
        Assert.Equal(new ObjectKey("kept"), Assert.Single(remaining.Items).Place.Object);

        void Log(params string[] keys)
        {
            foreach (var executed in keys.Select(key => FirstSlotOf(key)))
            {
                table.Advance(executed.Place, isDirty: false);
                Assert.True(log.TryAdd(executed, epoch: 3, TimeSpan.Zero));
            }
        }

        // Each slice has room for one checkpoint, so the cut takes three.
        void WriteSlice(long epoch)
        {
            var writes = new List<JournalWrite>();
            log.WriteRecord(writes, places: []);
            log.ContinueCut(writes, epoch, slots: 0, room: 1,
                static _ => JournalWrite.Put(WPaxosJournal.StateTable, JournalKey.Of(0), new byte[1]));
            store.Commit(writes, Assert.Null);
        }
    }

    private static Proposal FirstSlotOf(string key) =>
        new(new Place(new ObjectKey(key), Ballot(1, Second), 1), Actors.Commands.Batch.NoOp);
}
