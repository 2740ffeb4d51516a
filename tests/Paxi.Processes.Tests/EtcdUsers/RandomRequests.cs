using Etcdserverpb;
using Google.Protobuf;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>
/// Samples requests on a few keys. It avoids the differences that docs/guides/etcd.md lists, and requests with two faults, for
/// which either error is right.
/// </summary>
internal sealed class RandomRequests(int seed)
{
    /// <summary>The sort of etcd is stable only up to 12 keys, and the test adds one.</summary>
    private static readonly ByteString[] Keys =
    [
        .. new[] { "\0", "a", "a/1", "a/2", "b", "b\0", "ü", "\uFFFD", "\U00010348" }.Select(Text),
        ByteString.CopyFrom(0xC3), ByteString.CopyFrom((byte)'a', 0xFF),
    ];

    private static readonly ByteString[] Bounds =
        [.. Keys, Text("a0"), Text("c"), ByteString.CopyFrom(0xFF)];

    private static readonly ByteString[] Values =
        [ByteString.Empty, Text("7"), Text("70"), ByteString.CopyFrom(0xFE, 0)];

    private readonly Random _random = new(seed);

    /// <summary>The current revision of both stores.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>The revision of the last compaction.</summary>
    public long Oldest { get; set; } = 1;

    public static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    public int Below(int count) => _random.Next(count);

    public bool OneIn(int count) => Below(count) == 0;

    public long Lease() => Pick<long>([1, 2, -3]);

    public long KeptRevision() => _random.NextInt64(Math.Max(Oldest, Revision - 30), Revision + 1);

    /// <param name="mayFail">Whether the revision may be compacted or in the future.</param>
    public RangeRequest Range(bool mayFail)
    {
        var (key, end) = Span();
        var sorts = OneIn(2);
        return new RangeRequest
        {
            Key = key,
            RangeEnd = end,
            Limit = OneIn(3) ? Below(4) : 0,
            Revision = mayFail && OneIn(10) ? Pick([Oldest - 1, Revision + 1]) : Sometimes(4),
            SortOrder = (RangeRequest.Types.SortOrder)(sorts ? 1 + Below(2) : 0),
            SortTarget = (RangeRequest.Types.SortTarget)(sorts ? Below(5) : 0),
            KeysOnly = OneIn(6),
            CountOnly = OneIn(10),
            MinModRevision = Sometimes(10),
            MaxModRevision = Sometimes(10),
            MinCreateRevision = Sometimes(10),
            MaxCreateRevision = Sometimes(10),
        };

        long Sometimes(int count) => OneIn(count) ? KeptRevision() : 0;
    }

    public PutRequest Put() => Below(10) switch
    {
        0 => new PutRequest { Key = Pick(Keys), IgnoreValue = true, PrevKv = true },
        1 => new PutRequest { Key = Pick(Keys), IgnoreLease = true, Value = Pick(Values) },
        _ => Put(Pick(Keys)),
    };

    public DeleteRangeRequest Delete()
    {
        var (key, end) = Span();
        return new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = OneIn(2) };
    }

    /// <summary>No key is written twice.</summary>
    public TxnRequest Txn()
    {
        var unwritten = Keys.ToArray();
        _random.Shuffle(unwritten);
        return Txn(new Queue<ByteString>(unwritten), depth: 1);
    }

    private TxnRequest Txn(Queue<ByteString> unwritten, int depth)
    {
        return new TxnRequest
        {
            Compare = { Some(2, Comparison) },
            Success = { Some(3, Operation) },
            Failure = { Some(2, Operation) },
        };

        RequestOp Operation() => Below(6) switch
        {
            < 2 when unwritten.TryDequeue(out var key) => new() { RequestPut = Put(key) },
            2 when unwritten.TryDequeue(out var key) =>
                new() { RequestDeleteRange = new() { Key = key, PrevKv = true } },
            3 when depth < 3 => new() { RequestTxn = Txn(unwritten, depth + 1) },
            _ => new() { RequestRange = Range(mayFail: false) },
        };
    }

    private PutRequest Put(ByteString key) =>
        new() { Key = key, Value = Pick(Values), Lease = OneIn(6) ? Lease() : 0, PrevKv = OneIn(2) };

    private Compare Comparison()
    {
        Compare compare = Below(5) switch
        {
            0 => new() { Target = Compare.Types.CompareTarget.Version, Version = Below(4) },
            1 => new() { Target = Compare.Types.CompareTarget.Create, CreateRevision = OneIn(2) ? 0 : KeptRevision() },
            2 => new() { Target = Compare.Types.CompareTarget.Mod, ModRevision = KeptRevision() },
            3 => new() { Target = Compare.Types.CompareTarget.Value, Value = Pick(Values) },
            _ => new() { Target = Compare.Types.CompareTarget.Lease, Lease = OneIn(2) ? 0 : Lease() },
        };
        (compare.Key, compare.RangeEnd) = Span();
        compare.Result = (Compare.Types.CompareResult)Below(4);
        return compare;
    }

    private (ByteString Key, ByteString End) Span() => Below(5) switch
    {
        < 2 => (Pick(Keys), ByteString.Empty),
        2 => (Pick(Bounds), Text("\0")),
        _ => (Pick(Bounds), Pick(Bounds)),
    };

    private T[] Some<T>(int most, Func<T> create) => [.. Enumerable.Range(0, Below(most + 1)).Select(_ => create())];

    private T Pick<T>(T[] choices) => choices[Below(choices.Length)];
}
