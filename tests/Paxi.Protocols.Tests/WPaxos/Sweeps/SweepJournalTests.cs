using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The stored form of a sweep, and the table of erased sessions.</summary>
public sealed class SweepJournalTests
{
    private static readonly Epoch s_epoch = new(4, [new ReplicaId(1, 1)]);
    private static readonly ErasedSessions s_sessions = ErasedSessions.None.With([new(7, 9)], [], 5, 1);

    [Fact]
    public void The_records_keep_their_stored_form() => Assert.Equal(
        ["01016B0203", "01050800000000000000", "01" + "0000000000000000" + "01" + "0700000000000000" + "0905"],
        SweepJournal.Sealed(s_epoch, 8, s_sessions).Prepend(SweepJournal.Listed(1, [new(new ObjectKey("k"), 2, 3)]))
            .Select(static write => Convert.ToHexString(write.Value.Span)));

    /// <summary>Each batch follows from the journal alone, as it does after a crash.</summary>
    [Theory]
    [InlineData(4, 0, "abc", 2)]
    [InlineData(5, 0, "abc", 0)]
    [InlineData(5, 5, "c", 0)]
    [InlineData(9, 5, "c", 0)]
    [InlineData(9, 8, "", 0)]
    public void A_sealed_list_is_erased_only_by_its_own_epoch(long number, long swept, string left, int parts)
    {
        using var store = new MemoryJournalStore();
        foreach (var (key, slot) in new[] { ("a", 2), ("b", 100), ("c", 1) })
        {
            var place = new Place(new ObjectKey(key), Ballot.Zero.Next(s_epoch.Voters[0]), slot);
            Commit([WPaxosJournal.Promised(place.Object, place.Ballot), WPaxosJournal.Vote(new(place, Batch.NoOp))]);
            Commit(key == "c"
                ? SweepJournal.Sealed(s_epoch, 8, s_sessions)
                : [SweepJournal.Listed(slot, [new(place.Object, 0, slot)])]);
        }

        var epoch = new Epoch(number, s_epoch.Voters) { Generation = new() { SweptEpoch = swept } };
        for (var batch = 0; batch < 3; batch++)
        {
            Commit(SweepJournal.Prepare(store, epoch));
        }

        Assert.Empty(SweepJournal.Prepare(store, epoch));
        Assert.Equal(left, string.Concat(WPaxosJournal.ReadPromises(store).Select(static row => row.Object)));
        Assert.Equal(left, string.Concat(WPaxosJournal.ReadVotes(store).Select(static row => row.Place.Object)));
        Assert.Equal(parts, SweepJournal.ReadList(store).Count());

        void Commit(IReadOnlyList<JournalWrite> writes) => store.Commit(writes, Assert.Null);
    }

    [Fact]
    public void A_stored_history_is_applied()
    {
        using var store = new MemoryJournalStore();
        var ballot = Ballot.Zero.Next(s_epoch.Voters[0]);
        store.Commit(
            [
                .. "abc".Select(key => WPaxosJournal.Promised(new ObjectKey($"{key}"), ballot)),
                JournalWrite.Put(7, JournalKey.Of(3), Convert.FromHexString("0101610002")),
                JournalWrite.Put(9, JournalKey.Of(3), Convert.FromHexString("010005")),
                JournalWrite.Put(7, JournalKey.Of(4), Convert.FromHexString("0101620002")),
                JournalWrite.Put(9, JournalKey.Of(4), Convert.FromHexString("010305")),
                JournalWrite.Put(6, "fetched"u8.ToArray(), Convert.FromHexString("0104" + "0200000000000000" + "00")),
            ],
            Assert.Null);

        var epoch = s_epoch with { Generation = new() { SweptEpoch = 4, SweepId = 1 } };
        store.Commit(SweepJournal.Prepare(store, epoch), Assert.Null);
        Assert.Empty(SweepJournal.Prepare(store, epoch));
        Assert.Equal("c", string.Concat(WPaxosJournal.ReadPromises(store).Select(static row => row.Object)));
        Assert.Equal(2UL, SweepJournal.ReadSessions(store, epoch)!.Floor);
    }

    [Fact]
    public void An_erased_command_is_never_taken_for_a_new_one()
    {
        var numbers = Gen.Select(Gen.ULong[1, 12], Gen.Long[1, 300], KeyValuePair.Create).Array[0, 6];
        Gen.Select(numbers, numbers).Array[1, 8].ForAll(300, sweeps =>
        {
            var sessions = ErasedSessions.None;
            foreach (var (epoch, (erased, active)) in sweeps.Index())
            {
                var writer = new WireWriter();
                sessions.With(erased, active, epoch, maxCount: 4).Write(writer);
                var reader = new WireReader(writer.WrittenMemory);
                sessions = ErasedSessions.Read(ref reader);
            }

            Assert.InRange(sessions.Count, 0, 4);
            Assert.DoesNotContain(
                sweeps.SelectMany(static sweep => sweep.Item1), one => one.Value > sessions.HighestOf(one.Key));
        });
    }

    [Fact]
    public void A_retired_command_stays_refused_and_the_floor_stays_two_sweeps_behind_the_renewal_mark()
    {
        const int maxCount = 8;
        var numbers = Gen.Select(Gen.ULong[1, 60], Gen.Long[1, 300], KeyValuePair.Create).Array[1, 8];
        numbers.Array[1, 20].ForAll(300, sweeps =>
        {
            var sessions = ErasedSessions.None;
            List<KeyValuePair<ulong, long>> retired = [];
            List<ulong> marks = [0];
            foreach (var idle in sweeps)
            {
                marks.Add(sessions.RenewalMark(maxCount));
                var selected = sessions.SelectForSweep(idle, maxCount);
                retired.AddRange(selected);
                sessions = sessions.WithRetired(selected, maxCount);

                Assert.InRange(sessions.Count, 1, maxCount);
                Assert.InRange(sessions.Floor, 0UL, marks[^2]);
                Assert.DoesNotContain(retired, one => one.Value > sessions.HighestOf(one.Key));
            }
        });
    }
}
