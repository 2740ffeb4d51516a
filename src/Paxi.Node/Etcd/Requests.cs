using Google.Protobuf;
using Grpc.Core;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>
/// Converts etcd requests to store commands. An invalid request throws an <see cref="RpcException"/>.
/// </summary>
internal static class Requests
{
    private const int MaxKeyBytes = KeyValueStore.MaxLargeKeyBytes;

    public static Scan Of(RangeRequest request) => new(Range(request.Key, request.RangeEnd))
    {
        Revision = Math.Max(0, request.Revision),
        Limit = Math.Max(0, request.Limit),
        KeysOnly = request.KeysOnly,
        CountOnly = request.CountOnly,
        SortBy = request.SortTarget switch
        {
            RangeRequest.Types.Target.Key => EntryField.Key,
            RangeRequest.Types.Target.Version => EntryField.Version,
            RangeRequest.Types.Target.Create => EntryField.CreateRevision,
            RangeRequest.Types.Target.Mod => EntryField.ModRevision,
            RangeRequest.Types.Target.Value => EntryField.Value,
            _ => throw Errors.Invalid("etcdserver: invalid sort option"),
        },
        Descending = request.SortOrder == RangeRequest.Types.Order.Descend,
        MinModRevision = Math.Max(0, request.MinModRevision),
        MaxModRevision = Math.Max(0, request.MaxModRevision),
        MinCreateRevision = Math.Max(0, request.MinCreateRevision),
        MaxCreateRevision = Math.Max(0, request.MaxCreateRevision),
    };

    public static Put Of(PutRequest request) =>
        request.IgnoreValue && !request.Value.IsEmpty ? throw Errors.ValueProvided
        : request.IgnoreLease && request.Lease != 0 ? throw Errors.LeaseProvided
        : new(Key(request.Key), Value(request.Value))
        {
            Lease = request.Lease,
            WantsPrevious = request.PrevKv,
            KeepsValue = request.IgnoreValue,
            KeepsLease = request.IgnoreLease,
        };

    public static DeleteRange Of(DeleteRangeRequest request) =>
        new(Range(request.Key, request.RangeEnd)) { WantsPrevious = request.PrevKv };

    /// <param name="room">The limit of each list. A nested transaction gets what the longest list leaves.</param>
    public static Conditional Of(TxnRequest request, int room)
    {
        var left = room - Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count));
        return left < 0 ? throw Errors.TooManyOperations : new Conditional(
            [.. request.Compare.Select(Of)],
            [.. request.Success.Select(operation => Of(operation, left))],
            [.. request.Failure.Select(operation => Of(operation, left))]);
    }

    /// <summary>Whether any branch of the operation writes.</summary>
    public static bool Writes(StoreOperation operation) =>
        operation is Conditional nested ? nested.Then.Any(Writes) || nested.Else.Any(Writes) : operation is not Scan;

    /// <summary>A key that is to be written.</summary>
    public static string Key(ByteString key) =>
        key.IsEmpty ? throw Errors.EmptyKey
        : key.Length <= MaxKeyBytes ? KeyEncoding.GetString(key.Span)
        : throw Errors.Invalid($"paxi: {EntryLimits.Extended.KeyError(key.Length)}");

    public static ReadOnlyMemory<byte> Value(ByteString value) =>
        value.Length <= KeyValueStore.MaxLargeValueBytes ? value.Memory : throw Errors.RequestTooLarge;

    /// <summary>A bound that is longer than any key is replaced by a shorter one that selects the same keys.</summary>
    public static KeyRange Range(ByteString key, ByteString end)
    {
        if (key.IsEmpty)
        {
            throw Errors.EmptyKey;
        }

        var start = Bound(key);
        var selectsNothing = key.Length > MaxKeyBytes && (end.IsEmpty || start.Span is [0]);
        return selectsNothing ? new(key.Memory[..MaxKeyBytes], key.Memory[..MaxKeyBytes]) : new(start, Bound(end));
    }

    private static ReadOnlyMemory<byte> Bound(ByteString bound) =>
        bound.Length <= MaxKeyBytes ? bound.Memory : KeyRange.EndOfPrefix(bound.Span[..MaxKeyBytes]);

    private static StoreOperation Of(RequestOp operation, int room) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.Range => Of(operation.Range),
        RequestOp.RequestOneofCase.Put => Of(operation.Put),
        RequestOp.RequestOneofCase.DeleteRange => Of(operation.DeleteRange),
        RequestOp.RequestOneofCase.Txn => Of(operation.Txn, room),
        _ => throw Errors.KeyNotFound,
    };

    private static Condition Of(Compare compare)
    {
        var (field, number) = compare.Target switch
        {
            Compare.Types.Target.Version => (EntryField.Version, compare.Version),
            Compare.Types.Target.Create => (EntryField.CreateRevision, compare.CreateRevision),
            Compare.Types.Target.Mod => (EntryField.ModRevision, compare.ModRevision),
            Compare.Types.Target.Lease => (EntryField.Lease, compare.Lease),
            Compare.Types.Target.Value => (EntryField.Value, 0),
            _ => throw Errors.Invalid($"paxi: the target of a comparison may be 0 to 4; this one is {(int)compare.Target}"),
        };
        var relation = compare.Result switch
        {
            Compare.Types.Result.Equal => Relation.Equal,
            Compare.Types.Result.Greater => Relation.Greater,
            Compare.Types.Result.Less => Relation.Less,
            Compare.Types.Result.NotEqual => Relation.NotEqual,
            _ => throw Errors.Invalid($"paxi: the result of a comparison may be 0 to 3; this one is {(int)compare.Result}"),
        };
        return new Condition(Range(compare.Key, compare.RangeEnd), field, relation)
        {
            Number = number,
            Value = field == EntryField.Value ? Value(compare.Value) : default,
        };
    }
}
