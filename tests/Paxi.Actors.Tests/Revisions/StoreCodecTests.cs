using CsCheck;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The binary form of the store's commands and results.</summary>
public sealed class StoreCodecTests
{
    private static readonly Gen<string> Key = Property.Text(["a", "b", "é"], 1, 2);
    private static readonly Gen<byte[]> Value = Gen.Byte.Array[0, 8];
    private static readonly Gen<long> Number = Gen.OneOf(Gen.Const(0L), Gen.Long[0, 3], Gen.Long[0, long.MaxValue]);

    private static readonly Gen<KeyRange> Range =
        Gen.OneOf(Gen.Const(KeyRange.All), Key.Select(KeyRange.Of), Key.Select(KeyRange.Prefix));

    private static readonly Gen<Condition> Conditions = Gen.Select(
        Range, Gen.Int[1, 5], Gen.Enum<Relation>(), Number, Value, static (range, field, relation, number, value) =>
            new Condition(range, (EntryField)field, relation) { Number = number, Value = value });

    private static readonly Gen<StoreOperation> Single = Gen.OneOf<StoreOperation>(
        Gen.Select(Key, Value, Number, Gen.Bool, static (key, value, lease, previous) =>
            new Put(key, value) { Lease = lease, WantsPrevious = previous }),
        Gen.Select(Range, Gen.Bool, static (range, previous) => new DeleteRange(range) { WantsPrevious = previous }),
        Gen.Select(Range, Number.Array[6], Gen.Bool.Array[3], Gen.Int[0, 4], static (range, numbers, flags, sortBy) =>
            new Scan(range)
            {
                Revision = numbers[0],
                Limit = numbers[1],
                MinModRevision = numbers[2],
                MaxModRevision = numbers[3],
                MinCreateRevision = numbers[4],
                MaxCreateRevision = numbers[5],
                KeysOnly = flags[0],
                CountOnly = flags[1],
                Descending = flags[2],
                SortBy = (EntryField)sortBy,
            }));

    private static readonly Gen<StoreCommand> Commands = Gen.OneOf<StoreCommand>(
        Single,
        Single,
        Transaction(Gen.OneOf<StoreOperation>(Single, Transaction(Single))),
        Gen.Select(Range.Array[1, 3], Number, Gen.Int[0, 3], Gen.Bool, static (ranges, from, index, previous) =>
            new ReadChanges(ranges, from) { FromIndex = index, WantsPrevious = previous }),
        Gen.Select(Gen.Int[1, 9], Number, static (seconds, id) =>
            new GrantLease(TimeSpan.FromSeconds(seconds)) { Id = id }),
        Gen.Select(Number, Gen.Bool, static (id, keys) => new GetLease(id) { WantsKeys = keys }),
        Number.Array[1, 3].Select(static ids => new RenewLeases(ids)),
        Number.Select(static id => new RevokeLease(id)),
        Gen.Long.Select(static from => new ListLeases(from)),
        Number.Select(static revision => new Compact(revision)),
        Gen.Const(new GetStoreStatus()));

    [Fact]
    public void A_command_is_read_as_it_was_written() => Commands.ForAll(
        1_000,
        static command =>
            Assert.Equal(Stores.Show(command), Stores.Show(StoreCommandReader.Read(Stores.Body(command)))),
        Stores.Show);

    [Fact]
    public void A_damaged_result_is_refused_or_is_another_result()
    {
        var (read, refused) = (0, 0);
        Gen.Select(Commands, ByteEdit.Any).Array[1, 20].ForAll(300, steps =>
        {
            var store = Stores.Begun();
            foreach (var (command, edit) in steps)
            {
                var result = new WireWriter();
                if (Record.Exception(() => store.Execute(Stores.Body(command), result)) is { } refusal)
                {
                    // The store refuses some commands, such as a transaction that writes a key twice.
                    Assert.IsType<InvalidCommandException>(refusal);
                    continue;
                }

                Assert.NotNull(KeyValueCodec.ReadResult(command, result.WrittenMemory).Store);
                try
                {
                    Assert.NotNull(KeyValueCodec.ReadResult(command, edit.Apply(result.ToArray())).Store);
                    read++;
                }
                catch (WireFormatException)
                {
                    refused++;
                }
            }
        });

        Assert.True(read > 100 && refused > 100, $"{read} read, {refused} refused");
    }

    private static Gen<Conditional> Transaction(Gen<StoreOperation> operation) => Gen.Select(
        Conditions.Array[0, 2], operation.Array[0, 3], operation.Array[0, 2],
        static (when, then, otherwise) => new Conditional(when, then, otherwise));
}
