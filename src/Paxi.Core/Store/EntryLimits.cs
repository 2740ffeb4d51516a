using System.Text;
using System.Text.Unicode;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using static System.FormattableString;

namespace Paxi.Actors.Store;

/// <summary>
/// The size limits of a command. Replicas of all releases must reject the same commands, also when they replay an old
/// log, so the limits of a command never change. A command that exceeds <see cref="Base"/> is sent in a wrapper
/// instead, which selects other limits and needs a <see cref="FeatureLevel"/>.
/// </summary>
internal sealed class EntryLimits
{
    /// <summary>The limits of every protocol and every release.</summary>
    public static readonly EntryLimits Base = new(StoreCode.None);

    /// <summary>Longer keys and values, for protocols with a total order.</summary>
    public static readonly EntryLimits Large = new(StoreCode.Large);

    /// <summary>Adds binary keys, bulk deletes and longer transactions to <see cref="Large"/>.</summary>
    public static readonly EntryLimits Extended = new(StoreCode.Extended);

    private EntryLimits(StoreCode wrapper)
    {
        Wrapper = wrapper;
        (KeyBytes, ValueBytes) = wrapper == StoreCode.None
            ? (KeyValueLimits.MaxKeyBytes, KeyValueLimits.MaxValueBytes)
            : (KeyValueLimits.MaxLargeKeyBytes, KeyValueLimits.MaxLargeValueBytes);
    }

    /// <summary>The wrapper that selects these limits. One with a higher code allows more.</summary>
    public StoreCode Wrapper { get; }

    public int KeyBytes { get; }

    public int ValueBytes { get; }

    public bool IsExtended => Wrapper == StoreCode.Extended;

    /// <summary>The maximum number of conditions and operations in a transaction, including nested ones.</summary>
    public int Parts => IsExtended ? StoreLimits.ExtendedParts : StoreLimits.Parts;

    /// <summary>The lowest limits that the command needs.</summary>
    public static EntryLimits NeededBy(Command? command)
    {
        var parts = 0;
        return NeededBy(command, depth: 1, ref parts);
    }

    /// <summary>The limits that the wrapper of an encoded command selects.</summary>
    public static EntryLimits Of(ReadOnlySpan<byte> body) =>
        !StoreBodies.IsLarge(body) ? Base : body[0] == (byte)StoreCode.Large ? Large : Extended;

    /// <summary>Whether the wrapper may contain such a command. The code of a plain command is none.</summary>
    public bool Wraps(StoreCode code) =>
        code is StoreCode.None or StoreCode.Put or StoreCode.Add or StoreCode.Conditional
        || (IsExtended && code is StoreCode.DeleteRange or StoreCode.RestoreEntries);

    public bool AllowsBytesOf(ReadOnlySpan<byte> key) => IsExtended || Utf8.IsValid(key);

    /// <summary>The length of the key in bytes.</summary>
    /// <exception cref="InvalidCommandException">The string does not stand for a key that is allowed.</exception>
    public int Measure(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (Ascii.IsValid(key))
        {
            return key.Length;
        }

        return KeyEncoding.IsWellFormed(key) && (IsExtended || !KeyEncoding.IsBinary(key))
            ? KeyEncoding.GetByteCount(key)
            : throw new InvalidCommandException(IsExtended
                ? "this key has half a surrogate pair that stands for no binary byte; "
                    + "make a binary key from all its bytes with KeyEncoding.GetString"
                : "a key is Unicode text; this one has half a surrogate pair");
    }

    public string KeyError(long bytes) =>
        Invariant($"a key has 1 to {KeyBytes} bytes{(IsExtended ? "" : " of UTF-8")}; this one has {bytes}");

    public string ValueError(long bytes) => Invariant($"a value has at most {ValueBytes} bytes; this one has {bytes}");

    private static EntryLimits NeededBy(Command? command, int depth, ref int parts) => command switch
    {
        Set set => ForEntry(set.Key, set.Value.Length),
        Get or Delete or GetHistory => ForEntry(((KeyCommand)command).Key, 0),
        Put put => ForEntry(put.Key, put.Value.Length),
        Add add => ForEntry(add.Key, 0),
        CompareAndSet swap => ForEntry(swap.Key, Math.Max(swap.Value.Length, swap.Expected?.Length ?? 0)),
        Transact transaction => ForAll(transaction.Commands, Base, depth, ref parts),
        Conditional conditional when depth <= StoreLimits.Depth => ForBranches(conditional, depth, ref parts),
        DeleteRange { IsBulk: true } => Extended,
        RestoreEntries restore when restore.Entries.Any(static entry => KeyEncoding.IsBinary(entry.Key)) => Extended,
        _ => Base,
    };

    private static EntryLimits ForBranches(Conditional conditional, int depth, ref int parts)
    {
        parts += conditional.When.Count + conditional.Then.Count + conditional.Else.Count;
        var min = parts > StoreLimits.Parts ? Extended
            : conditional.When.Any(static condition => condition.Value.Length > KeyValueLimits.MaxValueBytes) ? Large
            : Base;
        return ForAll(conditional.Else, ForAll(conditional.Then, min, depth, ref parts), depth, ref parts);
    }

    private static EntryLimits ForAll(IReadOnlyList<Command> commands, EntryLimits min, int depth, ref int parts)
    {
        for (var index = 0; index < commands.Count && !min.IsExtended; index++)
        {
            var needed = NeededBy(commands[index], depth + 1, ref parts);
            min = needed.Wrapper > min.Wrapper ? needed : min;
        }

        return min;
    }

    private static EntryLimits ForEntry(string? key, int valueBytes) =>
        KeyEncoding.IsBinary(key) ? Extended : valueBytes > KeyValueLimits.MaxValueBytes || IsLong(key) ? Large : Base;

    /// <summary>A UTF-16 character takes at most 3 bytes of UTF-8, so a short key needs no count.</summary>
    private static bool IsLong(string? key) =>
        key?.Length > KeyValueLimits.MaxKeyBytes / 3 && Encoding.UTF8.GetByteCount(key) > KeyValueLimits.MaxKeyBytes;
}
