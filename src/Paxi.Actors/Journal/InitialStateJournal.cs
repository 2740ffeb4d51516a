using Paxi.Actors.Epochs;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Journal;

/// <summary>
/// Stores the <see cref="InitialState"/> of a restore in table 0, where it does not count as a replica's data.
/// <code>
/// "bootstrap"              format (1), 0, initial state   all parts are stored, and their hash is correct
///                          format (1), 1, epoch           this first epoch is decided, and names that state
/// "bootstrap/" number u64  the part                       deleted by the commit that installs it
/// </code>
/// </summary>
internal static class InitialStateJournal
{
    private const byte Table = 0;
    private const byte Format = 1;

    private static readonly byte[] s_key = "bootstrap"u8.ToArray();
    private static readonly byte[] s_end = PartKey(long.MaxValue);

    public static JournalWrite DeleteAll => JournalWrite.DeleteRange(Table, s_key, s_end);

    public static JournalWrite Part(long number, ReadOnlyMemory<byte> bytes) =>
        JournalWrite.Put(Table, PartKey(number), bytes);

    public static JournalWrite DeletePart(long number) => JournalWrite.Delete(Table, PartKey(number));

    public static JournalWrite Staged(InitialState state) => Put(isDecided: false, state.Write);

    public static JournalWrite Decided(Epoch first) => Put(isDecided: true, first.Write);

    /// <returns>The complete state, and the first epoch if that is decided. Both are null without a record.</returns>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static (InitialState? State, Epoch? Decided) Read(IJournalStore store)
    {
        if (store.ReadRange(Table, s_key, PartKey(0), waits: true).FirstOrDefault().Value is not { } value)
        {
            return default;
        }

        try
        {
            var reader = new WireReader(value);
            if (reader.Byte() is not Format and var format)
            {
                throw new WireFormatException($"it has the unknown format {format}; upgrade this replica");
            }

            var decided = reader.Bool() ? Epoch.Read(ref reader) : null;
            return (decided is null ? InitialState.Read(ref reader) : decided.InitialState, decided);
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the record of a restore cannot be read: {damage.Message}", damage);
        }
    }

    /// <summary>The parts that are not installed, in order.</summary>
    public static IEnumerable<(long Number, byte[] Bytes)> ReadParts(IJournalStore store, long first = 0) =>
        store.ReadRange(Table, PartKey(first), s_end, waits: true)
            .Select(static part => (JournalKey.ToInt64(part.Key.AsSpan(^sizeof(long))), part.Value));

    /// <summary>Whether the protocol's tables have only a part of the cluster's initial state.</summary>
    /// <exception cref="JournalException">The record cannot be read.</exception>
    public static bool IsInstalling(IJournalStore store) => Read(store).Decided is not null && ReadParts(store).Any();

    private static byte[] PartKey(long number) => [.. "bootstrap/"u8, .. JournalKey.Of(number)];

    private static JournalWrite Put(bool isDecided, Action<WireWriter> write)
    {
        var writer = new WireWriter();
        writer.Byte(Format);
        writer.Bool(isDecided);
        write(writer);
        return JournalWrite.Put(Table, s_key, writer.WrittenMemory);
    }
}
