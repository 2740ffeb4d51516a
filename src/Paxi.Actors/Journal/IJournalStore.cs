namespace Paxi.Actors.Journal;

/// <summary>
/// The durable storage of a replica: ordered tables of binary keys and values, changed by atomic batches. Production
/// uses RocksDB, simulations use a disk with faults, and experiments may use memory. It is not thread-safe.
/// </summary>
public interface IJournalStore : IDisposable
{
    /// <summary>True when nothing survives the process: <c>--journal memory</c>.</summary>
    bool IsVolatile { get; }

    /// <summary>Reads the durable records of a table from this key on, in unsigned byte order.</summary>
    /// <exception cref="JournalException">A record is damaged. The message says which one.</exception>
    IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default);

    /// <summary>
    /// Reads like <see cref="Read"/>, but does not wait for pending commits. It sees every commit that was reported
    /// durable before the call, and may see later ones.
    /// </summary>
    /// <exception cref="JournalException">A record is damaged. The message says which one.</exception>
    IEnumerable<KeyValuePair<byte[], byte[]>> ReadDurable(byte table, ReadOnlyMemory<byte> from = default) =>
        Read(table, from);

    /// <summary>
    /// As <see cref="Read"/>, for the keys below <paramref name="until"/>. The built-in stores do not touch a record
    /// outside of the range, so damage there does not fail the call.
    /// </summary>
    /// <param name="table">The table to read.</param>
    /// <param name="from">The first key of the range.</param>
    /// <param name="until">The first key after the range.</param>
    /// <param name="waits">False to read as <see cref="ReadDurable"/> does.</param>
    /// <exception cref="JournalException">A record is damaged. The message says which one.</exception>
    IEnumerable<KeyValuePair<byte[], byte[]>> ReadRange(
        byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, bool waits) =>
        (waits ? Read(table, from) : ReadDurable(table, from))
        .TakeWhile(pair => pair.Key.AsSpan().SequenceCompareTo(until.Span) < 0);

    /// <summary>
    /// Applies the writes atomically and in order, syncs, and calls <paramref name="done"/> once. The argument is null
    /// if the writes are durable, or the error if they may not be. After an error, every later commit fails too.
    /// Commits complete in call order, either before this method returns or later, possibly on another thread.
    /// </summary>
    void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done);
}

/// <summary>One change of a table.</summary>
/// <param name="Kind">What happens to the key or range.</param>
/// <param name="Table">
/// A number that the protocol chooses, from 4 on. Table 0 belongs to the kernel. Tables 2 and 3, and the keys
/// "truncated" and "snapshot" of table 1, belong to the kernel's log if the protocol uses it. A role that sends such
/// a write to the journal gets an <see cref="InvalidOperationException"/>.
/// </param>
/// <param name="Key">The key, or the inclusive start of a range.</param>
/// <param name="Value">The value of a put, or the exclusive end of a range; otherwise empty.</param>
public readonly record struct JournalWrite(
    JournalWriteKind Kind, byte Table, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>Whether the kernel's log has made this write. It is not stored.</summary>
    internal bool IsOfLog { get; private init; }

    /// <summary>The same write, permitted in the tables of the log (<see cref="ProtocolJournal"/>).</summary>
    internal JournalWrite OfLog() => this with { IsOfLog = true };

    /// <summary>Inserts or replaces a record.</summary>
    public static JournalWrite Put(byte table, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        new(JournalWriteKind.Put, table, key, value);

    /// <summary>Deletes a record, if it exists.</summary>
    public static JournalWrite Delete(byte table, ReadOnlyMemory<byte> key) =>
        new(JournalWriteKind.Delete, table, key, default);

    /// <summary>Deletes the keys from <paramref name="from"/> up to but excluding <paramref name="until"/>.</summary>
    public static JournalWrite DeleteRange(byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
        new(JournalWriteKind.DeleteRange, table, from, until);
}

/// <summary>The kinds of <see cref="JournalWrite"/>.</summary>
public enum JournalWriteKind : byte
{
    Put,
    Delete,
    DeleteRange,
}

/// <summary>
/// A storage error: the journal is damaged, full, failing, or belongs to another replica. The message is one line for
/// the operator.
/// </summary>
public sealed class JournalException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>
    /// A record is corrupted or missing, so a repair may discard it. False for an I/O error, which may be transient.
    /// </summary>
    internal bool IsDamage { get; init; }
}
