using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Builds the commands of one lock on a protocol without a total order. Each command names one key, so it needs only
/// that key's owner. The keys are two levels below the name, where totally ordered locks ignore them.
/// <code>
/// NAME/.lock/state   paxi-lock/1 FENCE held|released HOLDER WRITE ...    the LockRecord
/// NAME/.lock/next    FENCE HOLDER                                        the claim of the next waiter (LockTurn)
/// </code>
/// FENCE is the fencing token, HOLDER is the ID of an acquisition, and WRITE counts that holder's writes. These numbers
/// have a fixed width, and "held" sorts before "released". A later record is therefore a greater value, so the commands
/// can check the lock by comparing the value with a prefix of a record. <see cref="LockRecord.TenurePrefix"/> ends
/// after HOLDER, and <see cref="LockRecord.Identity"/> ends after WRITE.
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

    /// <summary>Writes the record if the key holds the expected one, and otherwise reads the key.</summary>
    /// <param name="expected">Null if the key must be absent.</param>
    public Conditional Replace(LockRecord? expected, LockRecord record) =>
        new(StateIs(expected), [Write(record)], [Read(State)]);

    /// <summary>Writes the record if the key holds an earlier one of the same holder.</summary>
    public Conditional Renew(LockRecord record) => new(
        [ValueIs(State, Relation.Greater, record.TenurePrefix), ValueIs(State, Relation.Less, record.Identity)],
        [Write(record)],
        [Read(State)]);

    /// <summary>Releases the lock if the holder of the record still holds it.</summary>
    /// <param name="released">What to write, if it is not the plain released form of the record.</param>
    public Conditional Release(LockRecord record, LockRecord? released = null) =>
        new(BeginsWith(record.TenurePrefix), [Write(released ?? record.Released())], []);

    /// <summary>Undoes a <see cref="Replace"/> of unknown outcome, or prevents it if it has not arrived yet.</summary>
    public Conditional Abandon(LockRecord? expected, LockRecord record) =>
        new(StateIs(expected), [Write(record.Released())], [Release(record)]);

    /// <summary>
    /// The condition that the holder of the record still holds the lock. It is true until the release, because the
    /// release and all later holders write greater values.
    /// </summary>
    /// <remarks>
    /// If someone deletes the record, a new contender acquires at once and the old holder's condition becomes false.
    /// It is true again for both if the successor gets a lower fence. If someone overwrites the record with a value
    /// that sorts lower, it stays true, also for earlier holders, until the key is deleted. A write under this
    /// condition is a multi-key transaction, so paxos_groups rejects it unless all keys are in one group.
    /// </remarks>
    public Condition IsHeld(LockRecord record) => ValueIs(State, Relation.Less, record.TenurePrefix + '!');

    /// <summary>
    /// Writes the claim unless a smaller one is there, so the smallest wins however slow its link is.
    /// </summary>
    public Conditional Claim(string claim) =>
        new([ValueIs(Next, Relation.Less, claim)], [Read(Next)], [new Put(Next, Encoding.ASCII.GetBytes(claim))]);

    public Conditional RemoveClaim(ReadOnlyMemory<byte> claim) =>
        new([Condition.Holds(Next, claim)], [new DeleteRange(KeyRange.Of(Next))], []);

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private static Condition ValueIs(string key, Relation relation, string text) =>
        new(KeyRange.Of(key), EntryField.Value, relation) { Value = Encoding.ASCII.GetBytes(text) };

    private Put Write(LockRecord record) => new(State, record.ToBytes());

    private Condition[] StateIs(LockRecord? record) =>
        record is null ? [Condition.Absent(State)] : BeginsWith(record.Identity);

    private Condition[] BeginsWith(string prefix) => ClientConditions.BeginsWith(KeyRange.Of(State), prefix);
}
