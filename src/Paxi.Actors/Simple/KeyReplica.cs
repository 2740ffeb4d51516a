using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Simple;

/// <summary>
/// A replica of a protocol without a log or a leader. Every replica serves clients, and the protocol agrees on the
/// value of each key separately. For each <see cref="OnRequest"/>, find the key's current value, pass it to
/// <see cref="Apply"/>, replicate the new value, and call <see cref="Reply"/>.
/// </summary>
/// <remarks>
/// Clients can read, write and compare-and-set single keys. Records are never removed, so deleted keys still use
/// memory, disk space and quota. So do absent keys, if the protocol stores a record when they are read.
/// </remarks>
/// <typeparam name="TState">
/// A sealed record of what must survive a crash for one key. It may have the same field types as a
/// <see cref="Message"/>. Stored records become unreadable if its fields change.
/// </typeparam>
public abstract class KeyReplica<TState> : SimpleReplica
    where TState : class
{
    private const byte Table = 4;

    private readonly TState _initial;
    private readonly Dictionary<ObjectKey, (TState State, int Bytes)> _states = [];
    private KeyRequests _requests = null!;
    private long _bytes;

    /// <param name="initial">The state of a key that was never stored.</param>
    protected KeyReplica(TState initial) => _initial = initial;

    /// <summary>The durable state of a key.</summary>
    public TState StateOf(ObjectKey key) => _states.TryGetValue(key, out var known) ? known.State : _initial;

    /// <summary>Writes the durable state of a key.</summary>
    protected void Store(ObjectKey key, TState state)
    {
        var stored = StoredRecord.Write(state);
        Remember(key, state, stored.Length);
        Outbox.Write(JournalWrite.Put(Table, key.Bytes, stored));
    }

    /// <summary>
    /// Called when clients' commands wait for this key. It is not called again for the key before
    /// <see cref="Reply"/>, so the protocol must keep retrying until then.
    /// </summary>
    protected abstract void OnRequest(ObjectKey key);

    /// <summary>
    /// Executes the waiting commands on a value, and keeps their results for <see cref="Reply"/>. A value also records
    /// which commands it contains, so a retry on a value that has them already does not execute them again.
    /// </summary>
    /// <param name="key">A key with a request in progress.</param>
    /// <param name="value">The result of an earlier call on any replica, or an empty array for a new key.</param>
    /// <returns>The new value, which is opaque to the protocol.</returns>
    /// <exception cref="InvalidOperationException">The key has no request in progress.</exception>
    protected byte[] Apply(ObjectKey key, byte[] value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return _requests.Apply(key, value);
    }

    /// <summary>Ends the key's request, and sends the results of the last <see cref="Apply"/> to the clients.</summary>
    /// <exception cref="InvalidOperationException"><see cref="Apply"/> was not called for this request.</exception>
    protected void Reply(ObjectKey key)
    {
        var results = _requests.End(key);
        Outbox.WhenDurable(() => Kernel.Role(KernelRoles.Gateway).Tell(results));
        Self.Tell(new Replied(key));
    }

    /// <inheritdoc/>
    protected override RoleStatus Status() =>
        StatusOf(SimpleOptions.Role, ("keys", _states.Count), ("waiting", _requests.Commands));

    private protected sealed override void Load()
    {
        _requests = new KeyRequests(Kernel, (IObjectStateMachine)Kernel.StateMachine(), Options, OnRequest);
        foreach (var (key, stored) in Kernel.Store.Read(Table))
        {
            Remember(new ObjectKey(key), StoredRecord.Read<TState>(stored), stored.Length);
        }

        Kernel.CountTowardsQuota(() => Volatile.Read(ref _bytes));
    }

    private protected sealed override bool HandleKernel(object message)
    {
        switch (message)
        {
            case Propose propose:
                _requests.Add(propose.Batch);
                return true;
            case Replied replied:
                _requests.Continue(replied.Key);
                return true;
            default:
                return false;
        }
    }

    private void Remember(ObjectKey key, TState state, int bytes)
    {
        _bytes += key.Length + bytes - _states.GetValueOrDefault(key).Bytes;
        _states[key] = (state, key.Length + bytes);
    }

    private sealed record Replied(ObjectKey Key) : INoSerializationVerificationNeeded;
}
