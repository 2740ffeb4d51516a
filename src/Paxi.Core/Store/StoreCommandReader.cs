using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>Decodes and validates a command in the format of <see cref="StoreCommandWriter"/>.</summary>
internal ref struct StoreCommandReader
{
    private WireReader _reader;
    private EntryLimits _limits;
    private int _parts;

    /// <summary>Decodes a command. Its values and ranges are slices of the body.</summary>
    /// <exception cref="InvalidCommandException">
    /// The bytes are not a command, or the command breaks a rule or exceeds a limit.
    /// </exception>
    public static StoreCommand Read(ReadOnlyMemory<byte> body)
    {
        var limits = EntryLimits.Of(body.Span);
        if (limits != EntryLimits.Base)
        {
            body = StoreBodies.CodeInLarge(body.Span) is not StoreCode.None and var code && limits.Wraps(code)
                ? body[StoreBodies.LargeBytes..]
                : throw Malformed();
        }

        StoreCommandRules.RequireAtMost(body.Length, StoreLimits.PageBytes, "bytes in a command");
        try
        {
            var reader = new StoreCommandReader { _reader = new WireReader(body), _limits = limits };
            var command = reader.Command();
            StoreCommandRules.Check(command, limits);
            return reader._reader.End ? command : command with { LeaseScope = LeaseScope.Read(ref reader._reader) };
        }
        catch (WireFormatException)
        {
            throw Malformed();
        }
    }

    private static InvalidCommandException Malformed() => new("the bytes are no command of the key-value store");

    private StoreCommand Trim(long limit) => _reader.End
        ? new TrimVersions(limit)
        : new TrimKey(new ObjectKey(_reader.Bytes().Span), int.CreateSaturating(limit));

    private StoreCode Code()
    {
        var code = (StoreCode)_reader.Byte();
        foreach (var expected in code > StoreCode.Tick ? StoreBodies.Signature : [])
        {
            if (_reader.Byte() != expected)
            {
                throw Malformed();
            }
        }

        return code;
    }

    private StoreCommand Command()
    {
        var code = Code();
        return code switch
        {
            StoreCode.Begin or StoreCode.MarkedBegin =>
                new BeginRevisions { HistoryBytes = Number(), LeaseSeed = Number() },
            StoreCode.Conditional => Outermost(_reader.Byte(StoreBodies.OnlyReadsFlag)),
            StoreCode.MarkedConditional => Outermost(_reader.Byte(StoreBodies.ReportsRevisionsFlag)),
            StoreCode.Compact => new Compact(Number()),
            StoreCode.ReadChanges => Changes(_reader.Bool()),
            StoreCode.GrantLease => new GrantLease(new TimeSpan(Number())) { Id = Number() },
            StoreCode.RenewLeases => Renewal(),
            StoreCode.RevokeLease => new RevokeLease(Number()),
            StoreCode.GetLease => Lease(_reader.Bool()),
            StoreCode.ListLeases => new ListLeases(Number()),
            StoreCode.Status => new GetStoreStatus(),
            StoreCode.Tick => new Tick(Number(), new TimeSpan(Number())) { Allowance = new TimeSpan(Number()) },
            StoreCode.ExpireKey => new ExpireKey(new ObjectKey(_reader.Bytes().Span), Number(), Number()),
            StoreCode.GetRetention => new GetRetention(),
            StoreCode.SetRetention => new SetRetention
            {
                HistoryBytes = Optional(),
                MaxVersions = Optional() is { } versions ? int.CreateSaturating(versions) : null,
                MaxOldVersionBytes = Optional(),
            },
            StoreCode.TrimVersions => Trim(Number()),
            StoreCode.BumpRevision => new BumpRevision(Number()) { ExpiresLeases = _reader.Bool() },
            StoreCode.RestoreEntries => RestoreEntries.Read(ref _reader, _limits),
            _ => Operation(code, 1),
        };
    }

    private StoreOperation Operation(StoreCode code, int depth) => code switch
    {
        StoreCode.Put => Put(_reader.Byte(7)),
        StoreCode.Add => new Add(Key(), Number()),
        StoreCode.DeleteRange => Delete(_reader.Byte(_limits.IsExtended ? (byte)3 : (byte)1)),
        StoreCode.Scan => Scan(_reader.Byte(7), (EntryField)_reader.Byte()),
        StoreCode.Conditional => Branches(depth),
        _ => throw Malformed(),
    };

    private string Key()
    {
        var key = _reader.Bytes().Span;
        return _limits.AllowsBytesOf(key)
            ? KeyEncoding.GetString(key)
            : throw new InvalidCommandException("a key is UTF-8 text; this one is not");
    }

    private Put Put(byte flags) => new(Key(), _reader.Bytes())
    {
        Lease = Number(),
        WantsPrevious = (flags & 1) != 0,
        KeepsValue = (flags & 2) != 0,
        KeepsLease = (flags & 4) != 0,
    };

    private DeleteRange Delete(byte flags) =>
        new(Range()) { WantsPrevious = (flags & 1) != 0, IsBulk = (flags & 2) != 0 };

    private Scan Scan(byte flags, EntryField sortBy) => new(Range())
    {
        KeysOnly = (flags & 1) != 0,
        CountOnly = (flags & 2) != 0,
        Descending = (flags & 4) != 0,
        SortBy = sortBy,
        Revision = Number(),
        Limit = Number(),
        MinModRevision = Number(),
        MaxModRevision = Number(),
        MinCreateRevision = Number(),
        MaxCreateRevision = Number(),
    };

    /// <summary>The flag lets a replica recognize a writing transaction without parsing it.</summary>
    private Conditional Outermost(byte flag)
    {
        var conditional = Branches(1);
        if (StoreBodies.IsReadOnly(conditional) != (flag == StoreBodies.OnlyReadsFlag))
        {
            throw Malformed();
        }

        return flag == StoreBodies.ReportsRevisionsFlag ? conditional with { ReportsRevisions = true } : conditional;
    }

    private Conditional Branches(int depth)
    {
        StoreCommandRules.RequireAtMost(depth, StoreLimits.Depth, "transactions in one another");
        var conditions = new Condition[Parts()];
        for (var index = 0; index < conditions.Length; index++)
        {
            conditions[index] = new Condition(Range(), (EntryField)_reader.Byte(), (Relation)_reader.Byte())
            {
                Number = Number(),
                Value = _reader.Bytes(),
            };
        }

        return new Conditional(conditions, Operations(depth), Operations(depth));
    }

    private StoreOperation[] Operations(int depth)
    {
        var operations = new StoreOperation[Parts()];
        for (var index = 0; index < operations.Length; index++)
        {
            operations[index] = Operation(Code(), depth + 1);
        }

        return operations;
    }

    private int Parts()
    {
        var count = _reader.Count();
        StoreCommandRules.RequireAtMost(_parts += count, _limits.Parts, "conditions and operations in a transaction");
        return count;
    }

    private ReadChanges Changes(bool wantsPrevious)
    {
        var count = _reader.Count();
        StoreCommandRules.RequireAtMost(count, StoreLimits.WatchedRanges, "ranges in a read of changes");
        var ranges = new KeyRange[count];
        for (var index = 0; index < count; index++)
        {
            ranges[index] = Range();
        }

        return new ReadChanges(ranges, Number())
        {
            FromIndex = Number() is >= 0 and <= int.MaxValue and var from ? (int)from : throw Malformed(),
            WantsPrevious = wantsPrevious,
        };
    }

    private RenewLeases Renewal()
    {
        var count = _reader.Count();
        StoreCommandRules.RequireAtMost(count, RenewLeases.MaxIds, "leases in a renewal");
        var ids = new long[count];
        for (var index = 0; index < count; index++)
        {
            ids[index] = Number();
        }

        return new RenewLeases(ids);
    }

    private GetLease Lease(bool wantsKeys) => new(Number()) { WantsKeys = wantsKeys };

    private KeyRange Range() => new(_reader.Bytes(), _reader.Bytes());

    private long? Optional() => Number() is not 0 and var number ? number - 1 : null;

    private long Number() => (long)_reader.VarUInt();
}
