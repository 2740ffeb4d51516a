using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Commands of every kind, about keys, revisions and leases that the model has or nearly has.</summary>
internal sealed class RandomCommands(Random random, RevisionsModel model, int keys)
{
    public Command Next() => random.Next(100) switch
    {
        < 18 => Plain(),
        < 72 => Operation(0),
        < 73 => new Compact(Revision()),
        < 80 => new ReadChanges(Some(5, Range), Rarely() ? 0 : Revision())
        {
            FromIndex = Rarely()
            ? random.Next(3)
            : 0,
            WantsPrevious = Coin()
        },
        < 85 => new GrantLease(TimeSpan.FromSeconds(random.Next(-1, 4))) { Id = Coin() ? 0 : random.Next(-3, 4) },
        < 88 => new RenewLeases(Some(4, Lease)),
        < 89 => new RevokeLease(Lease()),
        < 92 => new GetLease(Lease()) { WantsKeys = Coin() },
        < 93 => Coin() ? new ListLeases() : new ListLeases(Lease()),
        < 94 => new GetStoreStatus(),
        _ => new Tick(model.LastTick - (Rarely() ? 1 : 0), Time()) { Allowance = Time() },
    };

    public Command Plain() => random.Next(6) switch
    {
        0 => new GetHistory(Key()),
        1 or 2 => new Transact([Single(), .. Some(5, Single)]),
        _ => Single(),
    };

    /// <summary>Adds the commands of operators, which the model does not know.</summary>
    public Command WithMaintenance() => random.Next(30) switch
    {
        0 => new BumpRevision(AnyRevision()) { ExpiresLeases = Rarely() },
        1 => Restore(AnyRevision()),
        2 => new SetRetention { MaxVersions = random.Next(1, 6), HistoryBytes = random.Next(20_000) },
        3 => new SetRetention { MaxOldVersionBytes = random.Next(20_000) },
        _ => Next(),
    };

    /// <summary>An encoded command for a store in which each key has its own revisions and lease.</summary>
    public byte[] ForObject(KeyValueStore store)
    {
        var key = Key();
        var record = store.RecordOf(new ObjectKey(key));
        var command = random.Next(6) switch
        {
            0 => new Put(key, Value()) { Lease = Coin() ? record.Metadata.Lease : -random.NextInt64() },
            1 => new ExpireKey(new ObjectKey(key), record.Metadata.Mod, record.Renewals),
            2 => new Conditional([], [Operation(3), Operation(3)], []),
            3 => Operation(0),
            _ => Plain(),
        };
        var (body, floor) = (Stores.Body(command), Rarely() ? AnyRevision() : 0);
        return !Rarely() ? StoreBodies.Keyed(body, floor, new CreationFloors(Rarely() ? AnyRevision() : 0, 0))
            : command is Conditional ? StoreBodies.Mark(body)
            : body;
    }

    private RestoreEntries Restore(long revision) => new(revision, Some(6, () =>
    {
        var mod = Coin() ? revision : random.NextInt64(revision) + 1;
        return new StoreEntry(
            Key(), CreateRevision: random.NextInt64(mod) + 1, ModRevision: mod, Version: AnyRevision(),
            Lease: Coin() ? 0 : Lease(), Value: Value());
    }));

    private long AnyRevision() => random.Next(40) == 0 ? StoreLimits.MaxBumpedRevision : random.Next(1, 2000);

    private KeyCommand Single() => random.Next(6) switch
    {
        0 => new Get(Key()),
        1 => new Delete(Key()),
        2 => new CompareAndSet(Key(), Coin() ? Value() : default(ReadOnlyMemory<byte>?), Value()),
        _ => new Set(Key(), Value()),
    };

    private StoreOperation Operation(int depth) => random.Next(depth < 3 ? 20 : 15) switch
    {
        0 => new Put(Key(), default) { KeepsValue = true, KeepsLease = Coin(), WantsPrevious = Coin() },
        1 => new Put(Key(), Value()) { KeepsLease = true },
        < 7 => new Put(Key(), Value()) { Lease = Coin() ? 0 : Lease(), WantsPrevious = Coin() },
        7 => new DeleteRange(Coin() ? Range() : KeyRange.Of(Key())) { WantsPrevious = Coin() },
        < 15 => new Scan(Range())
        {
            Revision = Coin() ? 0 : Revision(),
            Limit = Coin() ? 0 : random.Next(5),
            KeysOnly = Rarely(),
            CountOnly = Rarely(),
            Descending = Coin(),
            SortBy = Coin() ? EntryField.Key : (EntryField)random.Next(5),
            MinModRevision = Rarely() ? Revision() : 0,
            MaxModRevision = Rarely() ? Revision() : 0,
            MinCreateRevision = Rarely() ? Revision() : 0,
            MaxCreateRevision = Rarely() ? Revision() : 0,
        },
        _ => new Conditional(Some(3, Condition), Some(5 - depth, () => Operation(depth + 1)),
            Some(4 - depth, () => Operation(depth + 1))),
    };

    private Condition Condition() => new(Range(), (EntryField)random.Next(1, 6), (Relation)random.Next(4))
    {
        Number = Coin() ? random.Next(3) : Coin() ? Revision() : Lease(),
        Value = Value(),
    };

    private KeyRange Range() => random.Next(8) switch
    {
        0 => KeyRange.All,
        1 => KeyRange.From(Key()),
        2 or 3 => KeyRange.Between(Key(), Key()),
        4 => KeyRange.Prefix(Key()),
        5 => KeyRange.All.After(Key()),
        _ => KeyRange.Of(Key()),
    };

    private TimeSpan Time() => TimeSpan.FromMilliseconds(250 * random.Next(7));

    private string Key() => $"k{random.Next(keys)}";

    /// <summary>Some are too long to be packed.</summary>
    private byte[] Value() =>
        [.. Enumerable.Repeat((byte)random.Next(3), random.Next(40) == 0 ? random.Next(9000) : random.Next(3))];

    private long Revision() => random.NextInt64(Math.Max(0, Coin() ? model.Oldest - 1 : model.Revision - 6), model.Revision + 3);

    private long Lease() =>
        model.Leases.Count == 0 || Rarely() ? random.Next(1, 4) : model.Leases.ElementAt(random.Next(model.Leases.Count));

    private T[] Some<T>(int below, Func<T> make) => [.. Enumerable.Range(0, random.Next(below)).Select(_ => make())];

    private bool Coin() => random.Next(2) == 0;

    private bool Rarely() => random.Next(8) == 0;
}
