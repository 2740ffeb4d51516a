using System.Buffers;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The revisions of single keys in the store alone.</summary>
public sealed class KeyRevisionsTests
{
    private static readonly ObjectKey Key = new("k");
    private static readonly byte[] Value = "v"u8.ToArray();

    private readonly KeyValueStore _store = new();

    public KeyRevisionsTests() => _store.OrderEachObject();

    [Fact]
    public void A_key_keeps_the_form_of_the_releases_until_it_is_counted()
    {
        Execute(new Set("k", Value), isWrapped: false);
        Assert.Equal("010176", State());

        Execute(new Set("k", Value));
        Execute(new Set("k", Value), isWrapped: false);
        Assert.Equal("00010103030003017601760176", State());

        Execute(new Delete("k"), isWrapped: false);
        Assert.Equal("000100040000", State());
    }

    [Theory]
    [InlineData("010176", 0, 0, 1)]
    [InlineData("00010103030003017601760176", 1, 3, 3)]
    [InlineData("000100040000", 0, 4, 0)]
    [InlineData("", 0, 0, 0)]
    public void A_stored_state_replaces_the_revision(string state, long create, long mod, long version)
    {
        Execute(new Set("k", Value));
        _store.ReadObject(Key, Convert.FromHexString(state));

        Assert.Equal(new KeyMetadata(create, mod, version, 0), _store.RevisionOf(Key));
        Assert.Equal(state, State());
        Assert.Equal(mod == 0, _store.HeldBytes == _store.ContentBytes);
    }

    [Theory]
    [InlineData("000200040000")]
    [InlineData("00030004000000")]
    [InlineData("000100040100")]
    [InlineData("000100000000")]
    [InlineData("0001000400000101")]
    [InlineData("000100")]
    public void A_damaged_or_later_state_is_refused_and_changes_nothing(string state)
    {
        Execute(new Set("k", Value));
        var before = State();
        Assert.Throws<WireFormatException>(() => _store.ReadObject(Key, Convert.FromHexString(state)));
        Assert.Equal(before, State());
    }

    [Fact]
    public void A_renewal_is_in_the_state_and_makes_an_earlier_expiry_void()
    {
        var lease = KeyLeases.NewId(TimeSpan.FromSeconds(0.5), 7);
        Execute(KeyLeases.Starting(new Put("k", Value), lease));
        Execute(KeyLeases.Renewal("k", lease));
        Assert.Equal("0001020201" + "87808080A080808040" + "01" + "010176", State());
        _store.ReadObject(Key, Convert.FromHexString(State()));

        Assert.Equal(2, Execute(new ExpireKey(Key, 2, 0)).Store!.Revision);
        Assert.Equal(lease, _store.Newest(Key).Lease);
        Assert.Equal(3, Execute(new ExpireKey(Key, 2, 1)).Store!.Revision);
        Assert.Equal(3, Execute(new ExpireKey(Key, 3, 0)).Store!.Revision);
        Assert.Equal("000100030000", State());
    }

    [Theory]
    [InlineData(7)]
    [InlineData(-7)]
    [InlineData(long.MinValue)]
    [InlineData(long.MaxValue)]
    public void A_number_that_is_no_lease_of_the_key_is_refused(long lease) => Assert.Contains(
        "does not have the lease",
        Assert.Throws<InvalidCommandException>(() => Execute(new Put("k", Value) { Lease = lease })).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_refused_transaction_leaves_no_revision()
    {
        Execute(new Set("k", Value), isWrapped: false);
        Assert.Throws<InvalidCommandException>(() => Execute(
            new Conditional([], [new Put("k", Value), new Put("absent", default) { KeepsValue = true }], [])));
        Assert.Equal("010176", State());
    }

    [Fact]
    public async Task The_client_gives_an_old_key_its_revision_when_it_reads_the_entry()
    {
        Execute(new Set("k", Value), isWrapped: false);
        var client = new StoreClient((command, _) => Task.FromResult(Execute(command)), TimeProvider.System);

        var entry = await client.GetEntryAsync("k", CancellationToken.None);
        Assert.Equal((1, "v"), (entry!.ModRevision, entry.Text));
        Assert.Null(await client.GetEntryAsync("absent", CancellationToken.None));
    }

    private Reply Execute(Command command, bool isWrapped = true)
    {
        var (body, result) = (new WireWriter(), new ArrayBufferWriter<byte>());
        KeyValueCodec.Write(command, body);
        _store.Execute(isWrapped ? StoreBodies.Keyed(body.WrittenSpan) : body.WrittenSpan, result);
        return KeyValueCodec.ReadResult(command, result.WrittenMemory);
    }

    private string State()
    {
        var state = new ArrayBufferWriter<byte>();
        _store.WriteObject(Key, state);
        return Convert.ToHexString(state.WrittenSpan);
    }
}
