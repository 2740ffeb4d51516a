using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The set of promised ranges, its stored form, and the filter of existing keys.</summary>
public sealed class RangeFormatTests
{
    private static readonly Gen<ObjectKey> s_names =
        Gen.Byte[0, 1].Array[0, 4].Select(static bytes => new ObjectKey(bytes));

    /// <summary>The sample must stay readable, so never change it.</summary>
    [Fact]
    public void Range_promises_of_format_1_are_read_and_written_unchanged()
    {
        var sample = Convert.FromHexString("01" + "02" + "0363612f" + "0100010003000000" + "00" + "0200030001000000");
        using var store = new MemoryJournalStore();
        store.Commit([JournalWrite.Put(14, ReadOnlyMemory<byte>.Empty, sample)], Assert.Null);

        var floors = RangeJournal.Read(store);

        Assert.Equal(Ballot.Parse("3.1.1"), floors.Of(new("ca/job")).Ballot);
        Assert.Equal(Ballot.Parse("1.3.2"), floors.Of(new("oh/job")).Ballot);
        Assert.Equal(sample, RangeJournal.Promised(floors).Value.ToArray());
    }

    [Fact]
    public void The_floor_of_a_key_is_the_highest_of_all_promises_for_it() =>
        Gen.Select(s_names, Gen.UInt[1, 5], static (prefix, count) => new RangeBallot(prefix, new(count, new(1, 1))))
            .Array[0, 12].Select(s_names).ForAll(500, static sample =>
            {
                var (promises, key) = sample;
                var floors = RangeFloors.None.With(promises);
                Assert.Equal(Highest(range => range.Contains(key)), floors.Of(key).Ballot);
                Assert.Equal(
                    Highest(range => range.Contains(key) || range.Prefix.Span.StartsWith(key.Span)),
                    floors.Overlapping(key).Ballot);

                Ballot Highest(Func<RangeBallot, bool> applies) =>
                    promises.Where(applies).Select(static range => range.Ballot).DefaultIfEmpty().Max();
            });

    [Fact]
    public void Shrinking_and_merging_filters_loses_no_key() =>
        Gen.Select(Gen.Int[0, 3000], Gen.Int[0, 3000], Gen.Int[0, 50_000]).ForAll(20, static sizes =>
        {
            var (left, right) = (Keys("left", sizes.Item1), Keys("right", sizes.Item2));
            var union = Filter(left, sizes.Item3).Union(Filter(right, sizes.Item3));
            Assert.True(left.Concat(right).All(union.MayContain));
        });

    [Fact]
    public void Few_new_keys_are_taken_for_existing_ones()
    {
        var filter = Filter(Keys("ca/queue/", 32_768), tableSize: 1_000_000);
        Assert.Equal(2 * 32_768, filter.Bits.Length);
        Assert.InRange(Keys("ca/queue/new", 10_000).Count(filter.MayContain), 1, 50);
    }

    private static ObjectKey[] Keys(string prefix, int count) =>
        [.. Enumerable.Range(0, count).Select(number => new ObjectKey($"{prefix}{number}"))];

    private static KeyFilter Filter(ObjectKey[] keys, int tableSize)
    {
        var filter = KeyFilter.For(tableSize);
        Array.ForEach(keys, filter.Add);
        return filter.ShrunkTo(keys.Length);
    }
}
