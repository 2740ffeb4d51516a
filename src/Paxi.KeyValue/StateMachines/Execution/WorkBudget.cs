using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Writes a command's result, and limits its size and the keys visited, so that it ends quickly.</summary>
internal sealed class WorkBudget(MvccStore store)
{
    private long _visited;
    private long _deletedInBulk;

    /// <summary>The encoded result, without the revision that precedes it.</summary>
    public WireWriter Result { get; } = new();

    public void Begin()
    {
        (_visited, _deletedInBulk) = (0, 0);
        Result.Clear();
    }

    /// <exception cref="InvalidCommandException">The command has visited too many keys.</exception>
    public void Visit(long keys)
    {
        if ((_visited += keys) > StoreLimits.VisitedKeys)
        {
            const int Limit = StoreLimits.VisitedKeys;
            const string Advice = "take a smaller range";
            throw store.Refusal(StoreFault.TooLarge,
                $"{StoreRefusals.ManyVisited} {Limit} keys, a quarter to delete or sort by value; {Advice}");
        }
    }

    /// <exception cref="InvalidCommandException">The bulk deletes of the command have too many keys.</exception>
    public void DeleteInBulk(long keys)
    {
        if ((_deletedInBulk += keys) > StoreLimits.BulkDeletedKeys)
        {
            const int Limit = StoreLimits.BulkDeletedKeys;
            throw store.Refusal(StoreFault.TooLarge,
                $"{StoreRefusals.ManyDeleted} {Limit} keys, not {_deletedInBulk}; take longer prefixes");
        }
    }

    /// <summary>Writes 1 and the entry, if the result has room for it.</summary>
    public bool TryWriteEntry(ReadOnlySpan<byte> key, in KeyState state)
    {
        if (Result.Length + BufferWriting.SizeOfBytes(key.Length) + state.Size > StoreLimits.PageBytes)
        {
            return false;
        }

        Result.Bool(true);
        Result.Bytes(key);
        state.Metadata.Write(Result);
        Result.Bytes(state.Value);
        return true;
    }

    /// <exception cref="InvalidCommandException">The result has no room for it.</exception>
    public void WriteEntry(ReadOnlySpan<byte> key, in KeyState state)
    {
        if (!TryWriteEntry(key, state))
        {
            throw TooLong();
        }
    }

    /// <summary>Writes 0, which stands for an absent entry or ends a list of entries.</summary>
    public void WriteNoEntry() => Result.Bool(false);

    public void WriteNumber(long number) => Result.VarUInt((ulong)number);

    public InvalidCommandException TooLong() => store.Refusal(StoreFault.TooLarge,
        $"{StoreRefusals.LargeResult} {StoreLimits.PageBytes} bytes; this one would have more, so nothing was done");
}
