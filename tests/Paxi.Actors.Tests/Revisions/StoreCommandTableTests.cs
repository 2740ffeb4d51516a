using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Compares the <see cref="StoreCommandTable"/> with the commands, the store and the releases.</summary>
public sealed class StoreCommandTableTests
{
    private const long Lease = 7;

    /// <summary>A command of each type. Each adds data to <see cref="Store"/> if its type can.</summary>
    private static readonly StoreCommand[] s_samples =
    [
        new BeginRevisions(),
        new Conditional([], [new Put("new", "v")], []),
        new Put("new", "v"),
        new Add("new", -1),
        new DeleteRange(KeyRange.All),
        new Scan(KeyRange.All),
        new Compact(2),
        new ReadChanges([KeyRange.All], 1),
        new GrantLease(TimeSpan.FromHours(1)),
        new RenewLeases([Lease]),
        new RevokeLease(Lease),
        new GetLease(Lease),
        new ListLeases(),
        new GetStoreStatus(),
        new Tick(0, TimeSpan.FromSeconds(1)),
        new GetRetention(),
        new SetRetention { MaxVersions = 1 },
        new TrimVersions(0),
        new TrimKey(new ObjectKey("k"), 1),
        new BumpRevision(100),
        new ExpireKey(new ObjectKey("k"), 2, 0),
        new RestoreEntries(100, [new StoreEntry("new", Stores.Bytes("v"), 1, 1, 1, 0)]),
        new ScanKeys(KeyRange.All),
        new EraseKeys(KeyRange.All),
    ];

    /// <summary>The codes that release 0.8.0 knows, with the level at which it expects each.</summary>
    private static readonly Dictionary<int, int> s_releasedLevels = new(
    [
        .. Enumerable.Range(7, 16).Select(static code => KeyValuePair.Create(code, 1)),
        new(23, 2), new(24, 2), new(25, 2), new(26, 2), new(27, 3), new(28, 3), new(30, 3), new(31, 3), new(33, 4),
        new(40, 3),
    ]);

    /// <summary>The commands that enter a log. No store reads the others.</summary>
    private static IEnumerable<StoreCommand> Executed =>
        s_samples.Where(static sample => sample is not (ScanKeys or EraseKeys));

    [Fact]
    public void Every_command_has_a_sample_and_an_entry()
    {
        Assert.Empty(typeof(StoreCommand).Assembly.GetTypes()
            .Where(static type => type.IsSubclassOf(typeof(StoreCommand)) && !type.IsAbstract)
            .Except(s_samples.Select(static sample => sample.GetType())));
        Assert.All(s_samples, static sample =>
        {
            Assert.NotEqual(StoreSender.Nobody, StoreCommandTable.Of(sample).Sender);
            Assert.Equal(sample.Code, StoreBodies.CodeOf(Stores.Body(sample)));
        });
    }

    [Fact]
    public void Every_command_is_read_as_it_was_written() => Assert.All(Executed, static sample =>
        Assert.Equal(Stores.Show(sample), Stores.Show(StoreCommandReader.Read(Stores.Body(sample)))));

    [Fact]
    public void A_released_code_keeps_its_level_and_any_other_needs_a_new_level()
    {
        for (var number = 0; number <= byte.MaxValue; number++)
        {
            var code = StoreBodies.CodeOf([(byte)number, .. StoreBodies.Signature]);
            var level = StoreCommandTable.Of(code).Level;
            if (s_releasedLevels.TryGetValue(number, out var released))
            {
                Assert.Equal((number, released), ((int)code, (int)level));
            }
            else
            {
                // The level of the epoch guards an addition and an erasure.
                Assert.Contains(code, (StoreCode[])[StoreCode.None, StoreCode.Add, StoreCode.EraseKeys]);
            }
        }
    }

    /// <summary>A gateway takes the level of a transaction from its code, and not from its operations.</summary>
    [Fact]
    public void No_operation_needs_a_higher_level_than_a_transaction() => Assert.All(
        s_samples.OfType<StoreOperation>(),
        static sample => Assert.Equal(
            StoreCommandTable.Of(StoreCode.Conditional).Level, StoreCommandTable.Of(sample).Level));

    [Fact]
    public void A_command_that_only_reads_leaves_the_store_unchanged() =>
        Assert.All(Executed.Where(StoreBodies.IsReadOnly), static sample =>
        {
            var store = Store();
            var before = store.Snapshot();
            Assert.Equal(Outcome.Done, store.Send(sample).Outcome);
            Assert.Equal(before, store.Snapshot());
        });

    [Fact]
    public void The_quota_applies_to_exactly_the_commands_that_add_keys_or_leases() => Assert.All(
        Executed.Where(static sample => StoreCommandTable.Of(sample).IsOfClients),
        static sample =>
        {
            var store = Store();
            var before = store.Do<StoreStatus>(new GetStoreStatus());
            Assert.Equal(Outcome.Done, store.Send(sample).Outcome);
            var after = store.Do<StoreStatus>(new GetStoreStatus());

            byte[] request = [.. StoreRequest.Mark, .. Stores.Body(sample)];
            var growth = GrowingCommands.Classify(request, hasTotalOrder: true);
            Assert.Equal(after.Keys > before.Keys || after.Leases > before.Leases, growth != Growth.None);
        });

    [Fact]
    public void A_command_of_another_assembly_is_refused_before_anything_is_written()
    {
        var writer = new WireWriter();
        var fault = Assert.Throws<InvalidCommandException>(() => KeyValueCodec.Write(new ForeignCommand(), writer));
        Assert.Equal("ForeignCommand is not a command of the key-value store", fault.Message);
        Assert.Equal(0, writer.Length);
    }

    private static KeyValueStore Store()
    {
        var store = Stores.Begun();
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)) { Id = Lease });
        store.Put("k", lease: Lease);
        return store;
    }

    private sealed record ForeignCommand : StoreCommand;
}
