using System.Globalization;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

/// <summary>The first byte of a command of the key-value store.</summary>
internal enum KeyValueOperation : byte
{
    Get = 1,
    Set = 2,
    Delete = 3,
    CompareAndSet = 4,
    History = 5,
    Transaction = 6,
}

/// <summary>
/// Parses a basic command of the key-value store and checks every limit.
/// <code>
/// command     := single | transaction
/// single      := get | set | delete | cas | history
/// get         := 1 key
/// set         := 2 key value
/// delete      := 3 key
/// cas         := 4 key expected value
/// history     := 5 key
/// transaction := 6 count varint, (get | set | delete | cas){count}
/// expected    := 0 (absent) | 1 value
/// key, value  := length varint, byte{length}
/// </code>
/// </summary>
internal ref struct KeyValueReader
{
    private readonly ReadOnlySpan<byte> _input;
    private readonly EntryLimits _limits;
    private int _position;
    private int _left;

    /// <summary>Reads the header of the command. Call <see cref="Next"/> to read its parts.</summary>
    /// <exception cref="InvalidCommandException">
    /// The bytes are not a command, or exceed a limit. The methods throw it for the same reasons.
    /// </exception>
    public KeyValueReader(ReadOnlySpan<byte> input)
    {
        _limits = EntryLimits.Of(input);
        _input = input = _limits == EntryLimits.Base ? StoreBodies.Unwrapped(input) : input[StoreBodies.LargeBytes..];
        IsTransaction = input.Length > 0 && input[0] == (byte)KeyValueOperation.Transaction;
        if (!IsTransaction)
        {
            _left = 1;
            return;
        }

        _position = 1;
        _left = Length(KeyValueLimits.MaxTransactionCommands);
        Count = _left;
        if (Count == 0 || input.Length > KeyValueLimits.MaxTransactionBytes)
        {
            throw new InvalidCommandException(
                Count == 0 ? KeyValueLimits.CommandCount(Count) : KeyValueLimits.TransactionBytes(input.Length));
        }
    }

    public bool IsTransaction { get; }

    /// <summary>How many commands the transaction holds.</summary>
    public int Count { get; }

    public KeyValueOperation Operation { get; private set; }

    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>What a set or a compare-and-set writes.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>For a compare-and-set: false when the key must be absent.</summary>
    public bool ExpectsValue { get; private set; }

    public ReadOnlySpan<byte> Expected { get; private set; }

    /// <summary>Whether the bytes are a valid command that changes nothing.</summary>
    public static bool OnlyReads(ReadOnlySpan<byte> command)
    {
        try
        {
            for (var reader = new KeyValueReader(command); reader.Next();)
            {
                if (reader.Operation is not (KeyValueOperation.Get or KeyValueOperation.History))
                {
                    return false;
                }
            }

            return true;
        }
        catch (InvalidCommandException)
        {
            return false;
        }
    }

    /// <summary>Reads the next single command; false at the end.</summary>
    public bool Next()
    {
        if (_left == 0)
        {
            return _position == _input.Length ? false : throw Malformed();
        }

        _left--;
        Operation = (KeyValueOperation)Byte();
        var known = Operation is >= KeyValueOperation.Get and <= KeyValueOperation.CompareAndSet
            || (Operation == KeyValueOperation.History && !IsTransaction);
        if (!known)
        {
            throw new InvalidCommandException(string.Create(CultureInfo.InvariantCulture,
                $"{(byte)Operation} {StoreRefusals.NotACommand}"
                    + $"{(IsTransaction ? " that a transaction may hold" : "")}"));
        }

        Key = ReadKey();
        if (Operation is KeyValueOperation.Set or KeyValueOperation.CompareAndSet)
        {
            ReadOperands();
        }

        return true;
    }

    /// <summary>Reads the rest of the command only to validate it.</summary>
    public void Validate()
    {
        while (Next())
        {
        }
    }

    private void ReadOperands()
    {
        if (Operation == KeyValueOperation.CompareAndSet)
        {
            var flag = Byte();
            ExpectsValue = flag == 1 || (flag == 0 ? false : throw Malformed());
            Expected = ExpectsValue ? ReadValue() : default;
        }

        Value = ReadValue();
    }

    private ReadOnlySpan<byte> ReadKey()
    {
        var length = Length(_limits.KeyBytes);
        var key = Take(length);
        if (length == 0 || !_limits.AllowsBytesOf(key))
        {
            throw new InvalidCommandException(
                length == 0 ? _limits.KeyError(length) : "a key is UTF-8 text; this one is not");
        }

        return key;
    }

    private ReadOnlySpan<byte> ReadValue() => Take(Length(_limits.ValueBytes));

    private byte Byte() => Take(1)[0];

    private int Length(int limit)
    {
        ulong value = 0;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Byte();
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value <= (ulong)limit ? (int)value : throw Over(value, limit);
            }
        }

        throw Malformed();
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        if (length > _input.Length - _position)
        {
            throw Malformed();
        }

        _position += length;
        return _input.Slice(_position - length, length);
    }

    private readonly InvalidCommandException Over(ulong value, int limit) => new(
        limit == _limits.KeyBytes ? _limits.KeyError((long)value)
        : limit == _limits.ValueBytes ? _limits.ValueError((long)value)
        : KeyValueLimits.CommandCount((long)value));

    private static InvalidCommandException Malformed() => new("the bytes are no command of the key-value store");
}
