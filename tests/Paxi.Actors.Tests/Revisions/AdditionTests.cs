using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Additions in the store alone.</summary>
public sealed class AdditionTests
{
    private readonly KeyValueStore _store = Stores.Begun();

    [Theory]
    [InlineData(null, 1, 1)]
    [InlineData(null, long.MinValue, long.MinValue)]
    [InlineData("41", 1, 42)]
    [InlineData("0", 0, 0)]
    [InlineData("3", -10, -7)]
    [InlineData("-9223372036854775808", long.MaxValue, -1)]
    [InlineData("9223372036854775806", 1, long.MaxValue)]
    public void The_key_holds_the_sum_as_text(string? before, long amount, long sum)
    {
        _store.Send(before is null ? new Delete("k") : new Set("k", before));

        var result = _store.Do<AddResult>(new Add("k", amount));

        var change = Assert.Single(_store.Do<ChangesResult>(new ReadChanges([KeyRange.All], result.Revision)).Changes);
        Assert.Equal((sum, Stores.Show(sum)), (result.Value, change.Entry!.Text));
    }

    [Theory]
    [InlineData("", 1, StoreFault.NotANumber)]
    [InlineData("one", 1, StoreFault.NotANumber)]
    [InlineData("1.0", 1, StoreFault.NotANumber)]
    [InlineData("1\n", 1, StoreFault.NotANumber)]
    [InlineData("1\0", 1, StoreFault.NotANumber)]
    [InlineData("+1", 1, StoreFault.NotANumber)]
    [InlineData("007", 1, StoreFault.NotANumber)]
    [InlineData("9223372036854775808", -1, StoreFault.NotANumber)]
    [InlineData("9223372036854775807", 1, StoreFault.Overflow)]
    [InlineData("-1", long.MinValue, StoreFault.Overflow)]
    public void A_refused_addition_changes_nothing(string value, long amount, StoreFault fault)
    {
        _store.Send(new Set("k", value));

        _store.Refuses(fault, new Add("k", amount));
        _store.Refuses(fault, new Conditional([], [new Put("a", "v"), new Add("b", 1), new Add("k", amount)], []));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(StoreLimits.Parts)]
    public void A_transaction_writes_a_key_once(int otherKeys)
    {
        var others = Enumerable.Range(0, otherKeys).Select(static number => new Add($"other/{number}", 1)).ToList();
        StoreOperation[] seconds = [new Add("k", 1), new Put("k", "1"), new DeleteRange(KeyRange.Of("k"))];

        Assert.All(seconds, second =>
            _store.Refuses(StoreFault.DuplicateKey, new Conditional([], [new Add("k", 1), .. others, second], [])));
    }

    [Fact]
    public void The_key_keeps_its_lease()
    {
        var lease = _store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1))).Id;
        _store.Do<PutResult>(new Put("k", "1") { Lease = lease });
        _store.Do<AddResult>(new Add("k", 1));

        _store.Do<StoreResult>(new RevokeLease(lease));

        Assert.Equal(0, _store.Count);
    }

    [Fact]
    public void Any_key_of_a_put_can_hold_a_number() => Assert.All(
        [new string('k', 2000), "\uDCFF"], key => Assert.Equal(5, _store.Do<AddResult>(new Add(key, 5)).Value));

    [Fact]
    public void It_makes_the_client_enable_revisions() =>
        new KeyValueStore().Refuses(StoreFault.NotBegun, new Add("k", 1));

    [Fact]
    public void The_stored_commands_keep_their_format()
    {
        const string Addition = "23E31B76A940CD58016B05";
        var add = new Add("k", 5);
        (StoreCommand Command, string Bytes)[] samples =
            [(add, Addition), (new Conditional([], [], [add]), $"0900000001{Addition}")];

        Assert.All(samples, static sample =>
        {
            Assert.Equal(sample.Bytes, Convert.ToHexString(Stores.Body(sample.Command)));
            Assert.Equal(
                Stores.Show(sample.Command), Stores.Show(StoreCommandReader.Read(Convert.FromHexString(sample.Bytes))));
        });
    }

    [Fact]
    public void A_nested_addition_is_found()
    {
        var command = new Conditional([], [new Put("\uDCFF", "v")], [new Conditional([], [new Add("k", 1)], [])]);

        var request = PendingCommand.Of(command, new TaskCompletionSource<Reply>()).Body;

        Assert.True(StoreRequest.AsksForRevisions(request));
        Assert.Equal(Stores.Body(command), StoreRequest.CommandOf(request).ToArray());
        Assert.True(StoreBodies.Adds(Stores.Body(command)));
        Assert.False(StoreBodies.Adds(Stores.Body(new Conditional([], [new Put("k", Stores.Body(command))], []))));
    }

    [Fact]
    public void A_stored_key_with_its_own_log_remembers_the_revision_that_its_expiry_names()
    {
        const string Sample = "000202030280808080A0808080400002" + "0201320131";
        var (key, store) = (new ObjectKey("k"), new KeyValueStore());
        store.OrderEachObject();
        Execute(KeyLeases.Starting(new Put("k", "1"), KeyLeases.NewId(TimeSpan.FromSeconds(1), 0)));
        Execute(new Add("k", 1));
        var state = new WireWriter();
        store.WriteObject(key, state);
        Assert.Equal(Sample, Convert.ToHexString(state.WrittenSpan));

        store.ReadObject(key, default);
        store.ReadObject(key, Convert.FromHexString(Sample));
        Execute(new Add("k", 1));
        Execute(new ExpireKey(key, Revision: 2, Renewals: 0));

        Assert.Equal(0, store.Count);

        void Execute(StoreCommand command) => store.Execute(StoreBodies.Keyed(Stores.Body(command)), new WireWriter());
    }
}
