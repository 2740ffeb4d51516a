using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

// If someone deletes the record, a new contender acquires at once and the old holder's IsHeld becomes false. It is true
// again for both if the successor gets a lower fence. If someone overwrites the record with a value that sorts lower,
// IsHeld stays true, also for earlier holders, until the key is deleted.
//
// A write under IsHeld is a multi-key transaction, so paxos_groups rejects it unless all keys are in one group.

/// <summary>
/// Builds the commands of one lock on a protocol without a total order; see <see cref="LockRecord"/>. Each names one
/// key, so it needs only that key's owner. The keys are two levels below the name, where totally ordered locks ignore
/// them.
/// </summary>
internal sealed class KeyLock(string name)
{
    public string Name => name;

    /// <summary>Holds the <see cref="LockRecord"/>.</summary>
    public string State { get; } = name + LockWrites.StateSuffix;

    /// <summary>
    /// Holds the claim of the waiter whose turn is next. It affects fairness only, never who may hold.
    /// </summary>
    public string Next { get; } = name + "/.lock/next";

    /// <summary>
    /// The value that a command of this class found; null if the key was absent or the command wrote.
    /// </summary>
    public static ReadOnlyMemory<byte>? Found(ConditionalResult result) =>
        result.Results is [ScanResult { Entries: [var entry] }] ? entry.Value : default(ReadOnlyMemory<byte>?);

    public Conditional ReadState(ReadMode mode) => new([], [Read(State)], []) { Mode = mode };

    public Conditional ReadClaim(ReadMode mode) => new([], [Read(Next)], []) { Mode = mode };

    /// <param name="expected">Null if the key must be absent.</param>
    public Conditional Replace(LockRecord? expected, LockRecord record) =>
        new(Holds(expected), [Write(record)], [Read(State)]);

    /// <summary>Writes the record if the key holds an earlier one of the same holder.</summary>
    public Conditional Renew(LockRecord record) => new(
        [Compare(State, Relation.Greater, record.TenurePrefix), Compare(State, Relation.Less, record.Identity)],
        [Write(record)],
        [Read(State)]);

    /// <param name="released">What to write, if it is not the plain released form of the record.</param>
    public Conditional Release(LockRecord record, LockRecord? released = null) =>
        new(BeginsWith(record.TenurePrefix), [Write(released ?? record.Released())], []);

    /// <summary>Undoes a <see cref="Replace"/> of unknown outcome, or prevents it if it has not arrived yet.</summary>
    public Conditional Abandon(LockRecord? expected, LockRecord record) =>
        new(Holds(expected), [Write(record.Released())], [Release(record)]);

    /// <summary>True until the release, because it and all later holders write greater values.</summary>
    public Condition IsHeld(LockRecord record) => Compare(State, Relation.Less, record.TenurePrefix + '!');

    /// <summary>
    /// Writes the claim unless a smaller one is there, so the smallest wins however slow its link is.
    /// </summary>
    public Conditional Claim(string claim) =>
        new([Compare(Next, Relation.Less, claim)], [Read(Next)], [new Put(Next, Encoding.ASCII.GetBytes(claim))]);

    public Conditional RemoveClaim(ReadOnlyMemory<byte> claim) =>
        new([Condition.Holds(Next, claim)], [new DeleteRange(KeyRange.Of(Next))], []);

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private static Condition Compare(string key, Relation relation, string text) =>
        new(KeyRange.Of(key), EntryField.Value, relation) { Value = Encoding.ASCII.GetBytes(text) };

    private Put Write(LockRecord record) => new(State, record.ToBytes());

    private Condition[] Holds(LockRecord? record) =>
        record is null ? [Condition.Absent(State)] : BeginsWith(record.Identity);

    /// <summary>A space follows the prefix in the record, and '!' is the next character after the space.</summary>
    private Condition[] BeginsWith(string prefix) =>
        [Compare(State, Relation.Greater, prefix), Compare(State, Relation.Less, prefix + '!')];
}
