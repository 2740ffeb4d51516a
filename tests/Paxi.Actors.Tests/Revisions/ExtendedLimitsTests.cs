using CsCheck;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Bulk deletes and long transactions.</summary>
public sealed class ExtendedLimitsTests
{
    private static readonly DeleteRange Bulk = new(KeyRange.All) { IsBulk = true };

    [Fact]
    public void Only_a_bulk_delete_exceeds_the_ordinary_limit_and_it_is_atomic()
    {
        var store = Begun();
        store.Refuses(StoreFault.TooLarge, Puts(StoreLimits.ExtendedParts + 1));
        store.Do<ConditionalResult>(Puts(StoreLimits.ExtendedParts));

        store.Refuses(StoreFault.TooLarge, Bulk with { IsBulk = false });
        store.Refuses(
            StoreFault.FutureRevision, new Conditional([], [Bulk, new Scan(KeyRange.All) { Revision = 9 }], []));
        var result = store.Do<DeleteResult>(Bulk);

        Assert.Equal((StoreLimits.ExtendedParts, 3, 0), (result.Deleted, result.Revision, store.Count));
    }

    [Fact]
    public void Without_the_wrapper_they_are_rejected_as_in_the_logs_of_earlier_releases()
    {
        Assert.Equal("the bytes are no command of the key-value store", ErrorOf(Bulk));
        Assert.Equal(
            "there may be at most 1024 conditions and operations in a transaction; here are 1025 "
                + $"[fault {(int)StoreFault.TooLarge}, oldest 0, revision 0]",
            ErrorOf(Puts(1025)));
        Assert.False(StoreBodies.IsLarge(Body(Puts(1024))));

        static string ErrorOf(StoreCommand command) => Assert.Throws<InvalidCommandException>(
            () => Begun().Execute(Body(command).AsSpan(StoreBodies.LargeBytes), new WireWriter())).Message;
    }

    [Fact]
    public void A_long_transaction_has_a_duplicate_key_exactly_if_a_short_one_has()
    {
        var (store, refused) = (Begun(), 0);
        StoreOperation[] padding = [.. Enumerable.Repeat(new Scan(KeyRange.Of("x")), StoreLimits.Parts)];
        Operations(depth: 2).ForAll(400, branch =>
        {
            var fault = FaultOf(new Conditional([], branch, []));
            Assert.Equal(fault, FaultOf(new Conditional([], branch, padding)));
            refused += fault == StoreFault.DuplicateKey ? 1 : 0;
        });
        Assert.InRange(refused, 40, 360);

        StoreFault? FaultOf(Conditional command) => (store.Send(command).Store as StoreRefusal)?.Fault;
    }

    private static Conditional Puts(int count) =>
        new([], [.. Enumerable.Range(0, count).Select(static key => new Put($"{key}", default))], []);

    private static Gen<StoreOperation[]> Operations(int depth)
    {
        var key = Gen.Int[0, 9].Select(static digit => $"{digit}");
        var put = key.Select(static StoreOperation (name) => new Put(name, default));
        var delete = Gen.Select(key, key, static StoreOperation (start, end) =>
            new DeleteRange(start == end ? KeyRange.From(start) : KeyRange.Between(start, end)));
        var nested = depth == 0 ? put : Operations(depth - 1).Array[2].Select(
            static StoreOperation (branches) => new Conditional([], branches[0], branches[1]));
        return Gen.OneOf(put, delete, nested).Array[0, 3];
    }
}
