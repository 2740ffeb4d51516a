namespace Paxi.Actors.Journal;

/// <summary>
/// Where a replica keeps what must survive: ordered tables of byte keys and values, changed by atomic batches. Live: RocksDB; simulated: a
/// disk that fails; for experiments: memory. Not for concurrent callers.
/// </summary>
public interface IJournalStore : IDisposable
{
    /// <summary>True when nothing survives the process: <c>--journal memory</c>.</summary>
    bool IsVolatile { get; }

    /// <summary>Every durable pair of <paramref name="table"/> whose key is at or above <paramref name="from"/>, in the order of the keys (bytes, unsigned).</summary>
    /// <exception cref="JournalException">What was stored is damaged; the message names what and where.</exception>
    IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default);

    /// <summary>
    /// As <see cref="Read"/>, without waiting for commits that are under way: what was reported durable before the call is there, and what was not may be.
    /// </summary>
    /// <exception cref="JournalException">What was stored is damaged; the message names what and where.</exception>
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
    /// <exception cref="JournalException">What was stored is damaged; the message names what and where.</exception>
    IEnumerable<KeyValuePair<byte[], byte[]>> ReadRange(
        byte table, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, bool waits) =>
        (waits ? Read(table, from) : ReadDurable(table, from))
        .TakeWhile(pair => pair.Key.AsSpan().SequenceCompareTo(until.Span) < 0);

    /// <summary>
    /// Applies all writes atomically and in order, syncs, then calls <paramref name="done"/> once: with null when they are durable, with the fault when
    /// they may not be. After a fault every later commit fails too. Commits finish in the order of their calls; <paramref name="done"/> may be called
    /// before this returns, or later, from another thread.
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
/// <param name="Key">The key; for a range the first key that goes.</param>
/// <param name="Value">The value of a put; for a range the first key that stays; else empty.</param>
public readonly record struct JournalWrite(
    JournalWriteKind Kind, byte Table, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>Whether the kernel's log has made this write. It is not stored.</summary>
    internal bool IsOfLog { get; private init; }

    /// <summary>The same write, permitted in the tables of the log (<see cref="ProtocolJournal"/>).</summary>
    internal JournalWrite OfLog() => this with { IsOfLog = true };

    /// <summary>Writes a pair, whether the key is there or not.</summary>
    public static JournalWrite Put(byte table, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        new(JournalWriteKind.Put, table, key, value);

    /// <summary>Takes a key away; nothing happens when it is not there.</summary>
    public static JournalWrite Delete(byte table, ReadOnlyMemory<byte> key) =>
        new(JournalWriteKind.Delete, table, key, default);

    /// <summary>Takes away every key from <paramref name="from"/> on and below <paramref name="until"/>.</summary>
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

/// <summary>The journal cannot keep its promise: damaged, full, failing, or another replica's. The message is one line for people.</summary>
public sealed class JournalException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>
    /// A record is corrupted or missing, so a repair may discard it. False for an I/O error, which may be transient.
    /// </summary>
    internal bool IsDamage { get; init; }
}
