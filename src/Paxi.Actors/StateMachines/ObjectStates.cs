using System.Buffers;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The counterpart of <see cref="ReplicatedState"/> for protocols that order each object separately. It combines the
/// state machine with per-object sessions, so that a retried command takes effect once. The state depends only on the
/// commands executed on each object, in that object's order. Only cached results may differ between replicas, if a
/// protocol lets them expire.
/// <para>
/// There is no total order in which sessions could be opened, so no command opens one: an object learns of a session
/// from its first command there. For at most <see cref="MaxSessionsPerObject"/> sessions, each object keeps the
/// outcomes from the session's lowest outstanding number on. Beyond that limit, the session with the smallest ID is
/// evicted, and the object's floor rises above it. A command of an unknown session below the floor ends as
/// <see cref="CommandStatus.SessionExpired"/>, because an earlier attempt may have taken effect.
/// </para>
/// </summary>
public abstract class ObjectStates
{
    /// <summary>The most bytes of one object's state with its sessions; it must fit a frame of the network.</summary>
    public const int MaxObjectBytes = 3 << 20;

    /// <summary>
    /// The most sessions of one object. The limit is lower if the configuration allows fewer sessions in total.
    /// </summary>
    public const int MaxSessionsPerObject = 1024;

    /// <summary>
    /// Whether no object can exceed <see cref="MaxObjectBytes"/>, whatever its sessions hold. Otherwise an object may
    /// fit on a replica that has dropped its results, and not on another.
    /// </summary>
    public virtual bool AlwaysFits => false;

    /// <summary>Executes the commands of all blocks of one proposal, each at most once.</summary>
    /// <param name="objects">
    /// The objects of the proposal, ascending: one, or those of a transaction; the sessions of the first are used.
    /// </param>
    /// <param name="batch">The decided batch. A no-op does nothing.</param>
    /// <param name="results">Receives the results in command order; null if no client waits.</param>
    public abstract void Execute(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results);

    /// <summary>
    /// Like <see cref="Execute"/> for one undecided command, whose changes the protocol replicates instead of the
    /// command. The caller restores the objects afterwards. Replicas do not compare the outcome, because the same
    /// command may be decided on other states. The default implementation returns the whole state of each changed
    /// object.
    /// </summary>
    /// <returns>For each object, the input of <see cref="ApplyChange"/>; empty if it has not changed.</returns>
    internal virtual ReadOnlyMemory<byte>[] TryForChanges(ObjectKey[] objects, Batch command, ResultBlocks results)
    {
        var before = Array.ConvertAll(objects, StateOf);
        Execute(objects, command, results);
        var after = Array.ConvertAll(objects, StateOf);
        return [.. after.Zip(before, static (now, old) => now.Span.SequenceEqual(old.Span) ? default : now)];

        ReadOnlyMemory<byte> StateOf(ObjectKey key)
        {
            var state = new ArrayBufferWriter<byte>();
            WriteObject(key, state);
            return state.WrittenMemory;
        }
    }

    /// <summary>Applies a decided change from <see cref="TryForChanges"/> to the state on which it was tried.</summary>
    /// <exception cref="Wire.WireFormatException">The bytes are not a change of an object.</exception>
    internal virtual void ApplyChange(ObjectKey key, ReadOnlyMemory<byte> change) => ReadObject(key, change);

    /// <summary>
    /// Completes the commands as <see cref="CommandStatus.Invalid"/> without executing them, and records that in the
    /// object's sessions so that no retry takes effect. A command that the sessions already know gets its earlier
    /// outcome. The default implementation answers nothing.
    /// </summary>
    /// <param name="key">The first object of the commands.</param>
    /// <param name="batch">The decided batch.</param>
    /// <param name="reason">For the client, in UTF-8; not empty.</param>
    /// <param name="results">As for <see cref="Execute"/>.</param>
    public virtual void Refuse(ObjectKey key, Batch batch, ReadOnlySpan<byte> reason, ResultBlocks? results)
    {
    }

    /// <summary>Answers read-only commands from the present state, as <see cref="ReplicatedState.Read"/>.</summary>
    public abstract IReadOnlyList<ResultBlock> Read(Batch batch);

    /// <summary>Writes the object's state with its sessions; equal states write equal bytes.</summary>
    public abstract void WriteObject(ObjectKey key, IBufferWriter<byte> state);

    /// <summary>
    /// The bytes of a state that <see cref="WriteObject"/> wrote that count towards the size of a transaction, which
    /// excludes old versions and sessions.
    /// </summary>
    internal virtual int CountValueBytes(ReadOnlyMemory<byte> state) => state.Length;

    /// <summary>Replaces the object's state and sessions by what <see cref="WriteObject"/> wrote.</summary>
    /// <exception cref="Wire.WireFormatException">
    /// The bytes are not the state of an object. Nothing was changed.
    /// </exception>
    public abstract void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state);

    /// <summary>
    /// Raises the revision and the fencing token of a key above all that the lost zone may have made. It does nothing
    /// for a custom state machine.
    /// </summary>
    internal virtual void RaiseAbove(ZoneLoss loss, ObjectKey key)
    {
    }

    /// <summary>An upper bound for the bytes of results that can expire in the object's sessions.</summary>
    public virtual int ResultBytes(ObjectKey key) => 0;

    /// <summary>The same for a state that <see cref="WriteObject"/> wrote; 0 if it cannot be read.</summary>
    public virtual int ResultBytes(byte[] state) => 0;

    /// <summary>Whether <see cref="ExpireResults(ObjectKey, ResultMark)"/> would drop a result now.</summary>
    internal virtual bool HasExpiredResults(ObjectKey key, ResultMark mark) => false;

    /// <summary>
    /// Drops the object's results that the mark covers, and moves the mark to those that remain. The sessions still
    /// know that the commands were executed: a late copy ends as <see cref="CommandStatus.ResultDropped"/>, or as
    /// <see cref="CommandStatus.Invalid"/> without a reason if the command was refused.
    /// </summary>
    internal virtual void ExpireResults(ObjectKey key, ResultMark mark)
    {
    }

    /// <summary>The same for a state that <see cref="WriteObject"/> wrote.</summary>
    /// <returns>A new state, or the given array if nothing was dropped or it cannot be read.</returns>
    internal virtual byte[] ExpireResults(byte[] state, ResultMark mark) => state;

    /// <summary>
    /// Tells the replica that an object has a new decided state, after a slot or a restore, so that it can expire keys
    /// and locks that have a time to live. Never call it for a state that is only used for a dry run
    /// (<see cref="TryForChanges"/>) or borrowed.
    /// </summary>
    /// <param name="key">The object.</param>
    /// <param name="state">What <see cref="WriteObject"/> wrote; null for the state that this instance has.</param>
    /// <param name="owner">The replica that should expire the key; the others do so later.</param>
    /// <param name="now">The monotonic clock of the actor system.</param>
    public void ReportDecided(ObjectKey key, byte[]? state, ReplicaId owner, TimeSpan now)
    {
        var (record, lockRecord) = Decided is null ? default : (RecordOf(key, state), LockOf(key, state));
        if (record.Metadata.Mod > 0 || lockRecord is not null)
        {
            Decided!(key, record, lockRecord, owner, now);
        }
    }

    /// <summary>
    /// Tells the replica that all stored objects were read. It then no longer expires the keys that the roles knew
    /// before they restarted and that were erased from the journal since, because an expiry would create them again.
    /// </summary>
    internal void ReportLoaded(Func<ObjectKey, bool> isAbsent) => Loaded?.Invoke(isAbsent);

    internal Action<Func<ObjectKey, bool>>? Loaded { get; set; }

    /// <summary>Called by <see cref="ReportDecided"/> for locks, and for keys that have a revision.</summary>
    internal Action<ObjectKey, KeyRecord, LockRecord?, ReplicaId, TimeSpan>? Decided { get; set; }

    /// <summary>Called for each key that <see cref="Erase"/> removes.</summary>
    internal Action<ObjectKey>? Erased { get; set; }

    /// <summary>Null unless the object is a key of the key-value store that holds the record of a lock.</summary>
    internal virtual LockRecord? LockOf(ObjectKey key, byte[]? state) => null;

    /// <summary>All 0 unless the object is a key of the key-value store that has a revision.</summary>
    internal virtual KeyRecord RecordOf(ObjectKey key, byte[]? state) => default;

    /// <summary>
    /// Whether a protocol that reads states only when they are used should read this one at once. The store must have
    /// the keys of locks to count them towards their reserve.
    /// </summary>
    public virtual bool LoadsEagerly(ObjectKey key) => false;

    /// <summary>
    /// The approximate bytes that an absent key or a released lock counts towards the quota, without its results. Null
    /// for every other object, which must not be erased.
    /// </summary>
    internal virtual int? ErasableBytes(ObjectKey key) => null;

    /// <summary>
    /// An erased fencing token becomes the lower bound for the tokens of all new locks, and any writer of a key can
    /// choose it. After this call, a lock has no <see cref="ErasableBytes"/> if its token is far above both that bound
    /// and the clock.
    /// </summary>
    internal virtual void LimitErasedFences(KeyGeneration generation, ITimeProvider clock)
    {
    }

    /// <summary>
    /// Whether erasing the object is the same as deleting it. It must be a key with a value and a revision, from which
    /// watches learn of the delete. It must have no lease, belong to no lock, and have evicted no session.
    /// </summary>
    internal virtual bool HasErasableValue(ObjectKey key) => false;

    /// <summary>What the object's own records show of each session that has written it.</summary>
    internal virtual IReadOnlyList<SessionNumbers> SessionNumbersOf(ObjectKey key) => [];

    /// <summary>The counters to preserve when an object is erased.</summary>
    internal virtual ObjectRemains RemainsOf(ObjectKey key) =>
        throw new NotSupportedException("no object can be erased");

    /// <summary>The approximate number of the object's sessions, which <see cref="RemainsOf"/> lists.</summary>
    internal virtual int SessionCount(ObjectKey key) => 0;

    /// <summary>
    /// Removes each listed session unless it has a higher sequence number than the listed one. The object would then
    /// execute those commands again, so the protocol must never pass them to it.
    /// </summary>
    internal virtual void TrimSessions(ObjectKey key, IReadOnlyList<KeyValuePair<ulong, long>> retired, long epoch)
    {
    }

    /// <summary>The highest epoch with which the object's sessions were trimmed; 0 if they never were.</summary>
    internal virtual long TrimmedIn(ObjectKey key) => 0;

    /// <summary>Removes the object's state and sessions, as if it had never been written.</summary>
    internal virtual void Erase(ObjectKey key) => throw new NotSupportedException("no object can be erased");

    /// <summary>Adds the protocol's own copies of objects to <see cref="KeyValueStore.HeldBytes"/>.</summary>
    /// <param name="change">In bytes; negative when they are released.</param>
    public virtual void CountBytes(long change)
    {
    }
}
