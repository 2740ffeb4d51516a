using System.Text.Unicode;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using static System.FormattableString;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Names the first part of an encoded command for which <see cref="StoreAdmission"/> refuses it. Each text can follow
/// "the protocol has no total order, so".
/// </summary>
internal static class RefusalCauses
{
    private const string InTransaction = " in a transaction";

    /// <summary>The limit of <see cref="EntryLimits.Base"/> that a command in a wrapper exceeds.</summary>
    public static string ExceededLimit(ReadOnlySpan<byte> body)
    {
        const string Otherwise = "a command cannot ask for larger keys, values or transactions";
        try
        {
            var isPlain = StoreBodies.CodeInLarge(body) == StoreCode.None;
            return (isPlain ? LimitOfPlain(body) : LimitOf(StoreCommandReader.Read(body.ToArray()))) ?? Otherwise;
        }
        catch (InvalidCommandException)
        {
            return Otherwise;
        }
    }

    /// <summary>What a command asks for that a store with a log for each key does not have.</summary>
    public static string NeedOfOrder(ReadOnlySpan<byte> body)
    {
        try
        {
            return NeedOf(StoreCommandReader.Read(body.ToArray()));
        }
        catch (InvalidCommandException)
        {
            return "it cannot execute this command";
        }
    }

    private static string NeedOf(StoreCommand command) => command switch
    {
        StoreOperation operation =>
            PartsOf(operation).Select(NeedOfPart).FirstOrDefault(static cause => cause is not null)
            ?? "a transaction must name at least one key",
        Compact => "it has no history for Compact to discard; paxi retention limits the old versions of keys",
        GrantLease or RenewLeases or RevokeLease or GetLease or ListLeases =>
            $"it has no {command.GetType().Name}; a lease belongs to one key, so use GrantLeaseAsync, or paxi put "
            + "--ttl and paxi lease renew --key",
        ReadChanges { WantsPrevious: true } => "it has no history for a watch with previous values",
        ReadChanges => "it has no history for a watch",
        _ => $"it has no {command.GetType().Name}",
    };

    private static string? NeedOfPart(Part part) => part.Content switch
    {
        Scan { Range.IsSingle: false } =>
            $"{part.Name} cannot cover a range; name each key, or use ScanAsync or ScanPageAsync",
        DeleteRange { Range.IsSingle: false } =>
            $"{part.Name} cannot cover a range; name each key, or use DeleteRangeAsync, which is not atomic",
        Condition { Range.IsSingle: false } => $"{part.Name} cannot cover a range; name each key",
        Scan { Revision: not 0 } =>
            $"{part.Name} cannot read a past revision; HistoryAsync reads the last versions of a key",
        Scan scan => LimitOfKey(part.Name, scan.Range.Start.Span),
        DeleteRange delete => LimitOfKey(part.Name, delete.Range.Start.Span),
        Condition condition => LimitOfKey(part.Name, condition.Range.Start.Span),
        _ => null,
    };

    private static string? LimitOf(StoreCommand command)
    {
        if (command is not StoreOperation operation)
        {
            return "a key must be UTF-8 (a restored key is not)";
        }

        // The first part is the operation itself.
        var count = PartsOf(operation).Count() - 1;
        return count > StoreLimits.Parts
            ? Invariant($"a transaction has at most {StoreLimits.Parts} conditions and operations (this has {count})")
            : PartsOf(operation).Select(LimitOfPart).FirstOrDefault(static cause => cause is not null);
    }

    private static string? LimitOfPart(Part part) => part.Content switch
    {
        Put put => LimitOfKey(part.Name, KeyEncoding.GetBytes(put.Key)) ?? LimitOfValue(part.Name, put.Value.Length),
        Add add => LimitOfKey(part.Name, KeyEncoding.GetBytes(add.Key)),
        Condition condition => LimitOfValue(part.Name, condition.Value.Length),
        DeleteRange { IsBulk: true } =>
            $"{part.Name} cannot set IsBulk; use DeleteRangeAsync, which takes a range of any size but is not atomic",
        _ => null,
    };

    private static string? LimitOfPlain(ReadOnlySpan<byte> body)
    {
        for (var reader = new KeyValueReader(body); reader.Next();)
        {
            var name = NameOf(reader.Operation) + (reader.IsTransaction ? InTransaction : "");
            var valueBytes = Math.Max(reader.Value.Length, reader.Expected.Length);
            if ((LimitOfKey(name, reader.Key) ?? LimitOfValue(name, valueBytes)) is { } cause)
            {
                return cause;
            }
        }

        return null;
    }

    private static string? LimitOfKey(string name, ReadOnlySpan<byte> key)
    {
        if (key.Length is 0 or > KeyValueLimits.MaxKeyBytes)
        {
            return Invariant($"a key has 1 to {KeyValueLimits.MaxKeyBytes} bytes (the key of {name} has {key.Length})");
        }

        return Utf8.IsValid(key) ? null : $"a key must be UTF-8 (the key of {name} is not)";
    }

    private static string? LimitOfValue(string name, int bytes) => bytes > KeyValueLimits.MaxValueBytes
        ? Invariant($"a value has at most {KeyValueLimits.MaxValueBytes} bytes (the value of {name} has {bytes})")
        : null;

    private static string NameOf(KeyValueOperation operation) => operation switch
    {
        KeyValueOperation.Get => "a get",
        KeyValueOperation.Set => "a set",
        KeyValueOperation.Delete => "a delete",
        KeyValueOperation.CompareAndSet => "a compare-and-set",
        _ => "a read of the history",
    };

    /// <summary>The operation, and then all conditions and operations in it.</summary>
    private static IEnumerable<Part> PartsOf(StoreOperation operation, bool isNested = false)
    {
        IEnumerable<Part> inner = operation is Conditional transaction
            ? transaction.When.Select(static condition => new Part(condition, IsNested: true))
                .Concat(transaction.Then.Concat(transaction.Else).SelectMany(static part => PartsOf(part, true)))
            : [];
        return inner.Prepend(new Part(operation, isNested));
    }

    /// <param name="Content">A <see cref="StoreOperation"/> or a <see cref="Condition"/>.</param>
    private readonly record struct Part(object Content, bool IsNested)
    {
        public string Name => Kind + (IsNested ? InTransaction : "");

        private string Kind => Content switch
        {
            Put => "a put",
            Add => "an addition",
            Scan => "a scan",
            DeleteRange => "a delete",
            Condition => "a condition",
            _ => "a transaction",
        };
    }
}
