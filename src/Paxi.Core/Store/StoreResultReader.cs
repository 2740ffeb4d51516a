using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Decodes the result of a <see cref="StoreCommand"/>: the store's revision, followed by the fields below. Numbers are
/// encoded as in commands.
/// <code>
/// put         := 0 | 1 entry
/// add         := sum
/// delete      := deleted, (1 entry)*, 0
/// scan        := count, (1 entry)*, 0, flags (more, has a binary key)
/// scan-keys   := (1 key, 0 | 1 state)*, 0, 0 | 1 start of the rest, has key revisions (0 | 1)
/// conditional := succeeded (0 | 1), what each operation of that branch gave
/// changes     := count, (revision, key, 0 | 1 state, 0 | 1 previous state){count}, next revision, next index,
///                [1 if the feed of a per-object protocol has the previous states that were asked for]
/// grant, get  := id, time-to-live, remaining, count, key{count}
/// renew       := time-to-live of each id
/// list        := count, id{count}, more (0 | 1)
/// status      := oldest revision, keys, leases, bytes
/// tick        := last tick, leases, behind (0 | 1), counted (0 | 1)
/// retention   := history bytes + 1 or 0, versions, limit of old versions + 1 or 0, their bytes, trimming (0 | 1)
/// entry       := key, state
/// state       := create revision, mod revision, version, lease, value
/// </code>
/// If the revision is 0, the outermost conditional may be followed by the key's revision for each put, add and delete
/// that it executed (<see cref="StoreBodies.ReportingRevisions"/>).
/// </summary>
internal ref struct StoreResultReader
{
    private WireReader _reader;
    private long _revision;

    /// <summary>
    /// Decodes a result. Its values are slices of the bytes, except that the values of changes are copied.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are not a result of this command.</exception>
    public static StoreResult Read(StoreCommand command, ReadOnlyMemory<byte> bytes)
    {
        var reader = new StoreResultReader { _reader = new WireReader(bytes) };
        reader._revision = reader.Number();
        var result = reader.Result(command);
        if (result is ConditionalResult { Revision: 0 } && !reader._reader.End)
        {
            result = reader.WithWriteRevisions(result);
        }

        return reader._reader.End
            ? result
            : throw new WireFormatException(
                $"{reader._reader.Remaining} bytes after the result of a {command.GetType().Name}");
    }

    private StoreResult Result(StoreCommand command) => command switch
    {
        Put => new PutResult(_reader.Bool() ? State(Key()) : null) { Revision = _revision },
        Add => new AddResult(Number()) { Revision = _revision },
        DeleteRange => new DeleteResult(Number(), Entries()) { Revision = _revision },
        Scan => new ScanResult(Count: Number(), Entries: Entries(), HasMore: (_reader.Byte(3) & 1) != 0)
        {
            Revision = _revision,
        },
        ScanKeys scan =>
            new KeyPage(PageKeys(), _reader.Bool() ? scan.RangeFrom(_reader.Bytes().Span) : null)
            { HasKeyRevisions = _reader.Bool() },
        EraseKeys erase => EraseKeysCodec.ReadResult(erase, ref _reader),
        Conditional conditional => Branch(conditional, _reader.Bool()),
        ReadChanges read => new ChangesResult(Changes(), Number(), (int)Number())
        {
            FeedHasPrevious = read.WantsPrevious && !_reader.End && _reader.Bool(),
            Revision = _revision,
        },
        GrantLease or GetLease => new LeaseResult(Number(), Time(), Time(), Keys()) { Revision = _revision },
        RenewLeases renew =>
            new RenewResult(Array.ConvertAll(Numbers(renew.Ids.Count), TimeSpan.FromTicks)) { Revision = _revision },
        ListLeases => new LeasesResult(Numbers(_reader.Count()), _reader.Bool()) { Revision = _revision },
        GetStoreStatus => new StoreStatus(Number(), Number(), Number(), Number()) { Revision = _revision },
        Tick => new TickResult(Number(), Number(), _reader.Bool()) { Counted = _reader.Bool(), Revision = _revision },
        GetRetention or SetRetention or TrimVersions =>
            new RetentionResult(
                Optional(), (int)Number(), Optional(), Number(), _reader.Bool())
            { Revision = _revision },
        _ => new StoreResult { Revision = _revision },
    };

    private ConditionalResult Branch(Conditional conditional, bool succeeded)
    {
        var operations = succeeded ? conditional.Then : conditional.Else;
        var results = new StoreResult[operations.Count];
        for (var index = 0; index < results.Length; index++)
        {
            results[index] = Result(operations[index]);
        }

        return new ConditionalResult(succeeded, results) { Revision = _revision };
    }

    private StoreResult WithWriteRevisions(StoreResult result)
    {
        if (result is not ConditionalResult transaction)
        {
            return result is ScanResult ? result : result with { Revision = Number() };
        }

        var results = new StoreResult[transaction.Results.Count];
        for (var index = 0; index < results.Length; index++)
        {
            results[index] = WithWriteRevisions(transaction.Results[index]);
        }

        return transaction with { Results = results };
    }

    private List<StoreEntry> Entries()
    {
        var entries = new List<StoreEntry>();
        while (_reader.Bool())
        {
            entries.Add(State(Key()));
        }

        return entries;
    }

    private List<PageKey> PageKeys()
    {
        var keys = new List<PageKey>();
        while (_reader.Bool())
        {
            var key = Key();
            keys.Add(new PageKey(key, _reader.Bool() ? State(key) : null));
        }

        return keys;
    }

    private KeyChange[] Changes()
    {
        var changes = new KeyChange[_reader.Count()];
        for (var index = 0; index < changes.Length; index++)
        {
            var (revision, key) = (Number(), Key());
            changes[index] = new KeyChange(key, revision, Copied(key), Copied(key));
        }

        return changes;
    }

    /// <summary>
    /// Copies the value. Watches share a page, and each accounts only for the size of its own changes, so a slice would
    /// keep the entire page alive unnoticed.
    /// </summary>
    private StoreEntry? Copied(string key) => _reader.Bool() ? State(key, isCopied: true) : null;

    private StoreEntry State(string key, bool isCopied = false) =>
        new(key, CreateRevision: Number(), ModRevision: Number(), Version: Number(), Lease: Number(),
            Value: isCopied ? _reader.Bytes().ToArray() : _reader.Bytes());

    private string[] Keys()
    {
        var keys = new string[_reader.Count()];
        for (var index = 0; index < keys.Length; index++)
        {
            keys[index] = Key();
        }

        return keys;
    }

    private long[] Numbers(int count)
    {
        var numbers = new long[count];
        for (var index = 0; index < count; index++)
        {
            numbers[index] = Number();
        }

        return numbers;
    }

    private string Key() => KeyEncoding.GetString(_reader.Bytes().Span);

    private TimeSpan Time() => new(Number());

    private long? Optional() => Number() is not 0 and var number ? number - 1 : null;

    private long Number() => (long)_reader.VarUInt();
}
