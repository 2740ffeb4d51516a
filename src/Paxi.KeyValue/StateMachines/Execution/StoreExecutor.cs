using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Executes a <see cref="StoreCommand"/> and encodes its result as described in <see cref="StoreResultReader"/>. A
/// single command is rejected before its first write, and a failing transaction is rolled back.
/// </summary>
internal sealed class StoreExecutor
{
    private const string FirstPutRule = "the lease has ended, or has another key, or has none yet, and then only "
        + "PutAsync or TransactIfAsync of the client that holds it can give it one";

    private const string IntegerRule =
        "an addition needs a signed 64-bit integer such as 42 or -7, without spaces, a plus sign or leading zeros";

    private readonly KeyValueStore _owner;
    private readonly MvccStore _store;

    /// <summary>Limits a command's work, and also holds the result that is being written.</summary>
    private readonly WorkBudget _budget;
    private readonly RangeScanner _scanner;
    private readonly LeaseExecutor _leases;
    private readonly MaintenanceExecutor _maintenance;
    private readonly Queue<bool> _conditionResults = [];
    private readonly List<int> _deleted = [];

    /// <summary>The puts, additions and deletes that the command has executed, in order.</summary>
    private readonly List<StoreOperation> _writes = [];
    private readonly byte[] _key = new byte[KeyValueStore.MaxLargeKeyBytes];

    /// <param name="owner">The store whose limits apply.</param>
    public StoreExecutor(KeyValueStore owner, MvccStore store)
    {
        (_owner, _store, _budget) = (owner, store, new WorkBudget(store));
        _scanner = new RangeScanner(store, _budget);
        _leases = new LeaseExecutor(store, _budget);
        _maintenance = new MaintenanceExecutor(owner, store, _leases, _budget);
    }

    public StoreNotification Notification =>
        new(_store.Revision, _store.Leases.LastTick, _store.Leases.Count, _leases.IsBehind)
        {
            IsIdle = _store.Leases.IsIdle,
        };

    /// <inheritdoc cref="RangeScanner.SortWork"/>
    public long SortWork => _scanner.SortWork;

    /// <summary>Where each key has its own log, revisions and leases belong to keys, and the store has none.</summary>
    private bool HasPerKeyRevisions => _store.Revision == 0;

    /// <exception cref="InvalidCommandException">The command is rejected and had no effect.</exception>
    /// <param name="onlyKey">The key whose revision the result reports; null for the revision of the store.</param>
    public void Execute(StoreCommand command, IBufferWriter<byte> result, ObjectKey? onlyKey = null)
    {
        _budget.Begin();
        _leases.Begin(command.LeaseScope);
        switch (command)
        {
            case Conditional conditional:
                Transact(conditional);
                break;
            case StoreOperation operation:
                Execute(operation);
                break;
            case ReadChanges read:
                ChangeReader.Execute(read, _store, _budget, _owner.Retention.ResetRevision);
                break;
            case Compact compact:
                Compact(compact.Revision);
                break;
            case GrantLease grant:
                _leases.Grant(grant, _owner.MaxContentBytes);
                break;
            case RenewLeases renew:
                _leases.Renew(renew);
                break;
            case RevokeLease revoke:
                _leases.Revoke(revoke);
                break;
            case GetLease get:
                _leases.Get(get);
                break;
            case ListLeases list:
                _leases.List(list);
                break;
            case Tick tick:
                _leases.Tick(tick);
                break;
            case GetRetention:
                _maintenance.Get();
                break;
            case SetRetention set:
                _maintenance.Set(set);
                break;
            case TrimVersions trim:
                _maintenance.Trim(trim);
                break;
            case BumpRevision bump:
                _maintenance.Bump(bump);
                break;
            case RestoreEntries restore:
                EntryRestorer.Execute(restore, _store, _owner.Retention, _owner.MaxContentBytes);
                _scanner.ClearIndexes();
                break;
            case ExpireKey expire:
                Expire(expire);
                break;
            case GetStoreStatus:
                _budget.WriteNumber(_store.History.Oldest);
                _budget.WriteNumber(_store.Keys.Count);
                _budget.WriteNumber(_store.Leases.Count);
                _budget.WriteNumber(_store.Bytes + _store.History.Changes.Bytes);
                break;
        }

        if (command is Conditional { ReportsRevisions: true } && onlyKey is null)
        {
            WriteRevisionsOfWrites();
        }

        _writes.Clear();
        _store.Commit();
        result.WriteVarUInt((ulong)(onlyKey is { } key ? _owner.RevisionOf(key).Mod : _store.Revision));
        result.Write(_budget.Result.WrittenSpan);
    }

    private void Transact(Conditional conditional)
    {
        Conditions.CheckWrites(conditional, _store);
        _conditionResults.Clear();
        Conditions.Decide(conditional, _store, _budget, _conditionResults);
        _store.BeginUndoable();
        try
        {
            Execute(conditional);
        }
        catch (InvalidCommandException)
        {
            _writes.Clear();
            _store.Undo();
            _scanner.ClearIndexes();
            throw;
        }
    }

    private void Execute(StoreOperation operation)
    {
        switch (operation)
        {
            case Put put:
                Put(put);
                break;
            case Add add:
                Add(add);
                break;
            case DeleteRange delete:
                Delete(delete);
                break;
            case Scan scan:
                _scanner.Execute(scan);
                break;
            case Conditional conditional:
                var holds = _conditionResults.Dequeue();
                _budget.Result.Bool(holds);
                foreach (var part in holds ? conditional.Then : conditional.Else)
                {
                    Execute(part);
                    if (part is not (Scan or Conditional))
                    {
                        _writes.Add(part);
                    }
                }

                break;
        }
    }

    private void WriteRevisionsOfWrites()
    {
        foreach (var write in _writes)
        {
            var key = write is DeleteRange delete ? delete.Range : KeyRange.Of(Conditions.KeyOf(write));
            _budget.WriteNumber(_store.PerKey.RecordOf(key.Start.Span).Metadata.Mod);
        }
    }

    /// <summary>A key's number is its index in the store, and is negative if the key is absent.</summary>
    private void Put(Put put)
    {
        var key = _key.AsSpan(0, KeyEncoding.GetBytes(put.Key, _key));
        var number = _store.Keys.Find(key, out var versions);
        var before = _store.StateOf(number);
        if (number < 0 && _store.PerKey.HasStrictLeases && KeyLeases.IsAbandonment(put))
        {
            _store.PerKey.Delete(key, wasPresent: false);
            _budget.WriteNoEntry();
            return;
        }

        if (number < 0 && (put.KeepsValue || put.KeepsLease))
        {
            throw _store.Refusal(StoreFault.NoSuchKey,
                $"the key {Conditions.Shown(key)} is absent, so it has no value or lease to keep");
        }

        if (HasPerKeyRevisions && KeyLeases.IsRenewal(put))
        {
            _store.PerKey.Renew(key);
            _budget.WriteNoEntry();
            return;
        }

        var keepsDeadline = _store.PerKey.HasStrictLeases && (put.KeepsLease || put.Lease == before.Metadata.Lease);
        if (put.Lease != 0 && HasPerKeyRevisions)
        {
            put = put with { Lease = LeaseOfKey(put.Lease, before.Metadata.Lease, key) };
        }
        else if (put.Lease != 0)
        {
            _leases.CheckRoom(put.Lease, hasItAlready: before.Metadata.Lease == put.Lease);
        }

        var value = put.KeepsValue ? before.Value.ToArray() : put.Value.Span;
        var versionLimit = VersionsWithRoom(key, value, versions);
        if (put.WantsPrevious && number >= 0)
        {
            _budget.WriteEntry(key, before);
        }
        else
        {
            _budget.WriteNoEntry();
        }

        Write(number, key, value, put.KeepsLease ? before.Metadata.Lease : put.Lease, versionLimit, keepsDeadline);
    }

    private void Add(Add add)
    {
        var key = _key.AsSpan(0, KeyEncoding.GetBytes(add.Key, _key));
        var number = _store.Keys.Find(key, out var versions);
        var before = _store.StateOf(number);
        var current = number < 0 ? 0 : IntegerIn(key, before.Value);
        var sum = (Int128)current + add.Amount;
        if (sum < long.MinValue || sum > long.MaxValue)
        {
            throw _store.Refusal(StoreFault.Overflow,
                $"adding {add.Amount} to {current} in the key {Conditions.Shown(key)} would overflow a 64-bit integer");
        }

        var value = Encoding.UTF8.GetBytes(Text((long)sum));
        var versionLimit = VersionsWithRoom(key, value, versions);
        _budget.WriteNumber((long)sum);
        Write(number, key, value, before.Metadata.Lease, versionLimit, keepsDeadline: HasPerKeyRevisions);
    }

    /// <param name="keepsDeadline">Whether the time to live of a single-key lease goes on, instead of starting.</param>
    private void Write(
        int number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, int versionLimit, bool keepsDeadline)
    {
        var record = keepsDeadline ? _store.PerKey.RecordOf(key) : default;
        _store.Put(number, key, value, lease, versionLimit);
        if (record.Metadata.Lease != 0)
        {
            _store.PerKey.KeepDeadline(key, record);
        }

        _store.CheckUndoBytes();
    }

    /// <summary>Accepts only the form that an addition writes, so that every runtime gives one result.</summary>
    private long IntegerIn(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var integer)
        && Ascii.Equals(value, Text(integer))
            ? integer
            : throw _store.Refusal(StoreFault.NotANumber,
                $"the key {Conditions.Shown(key)} does not hold a number; {IntegerRule}");

    private static string Text(long integer) => integer.ToString(CultureInfo.InvariantCulture);

    /// <summary>How many versions the key may keep. Refuses the write if not even the new value fits.</summary>
    private int VersionsWithRoom(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in Versions versions)
    {
        var limit = _owner.VersionsWithRoom(key.Length, value.Length, versions);
        return limit > 0
            ? limit
            : throw _store.Refusal(StoreFault.Full, $"{KeyValueLimits.Content(_owner.MaxContentBytes)}");
    }

    /// <summary>The lease that a put gives its key; see <see cref="KeyLeases"/>.</summary>
    /// <param name="requested">The ID of the key's lease to keep it, or the negated ID of a lease to start.</param>
    private long LeaseOfKey(long requested, long current, ReadOnlySpan<byte> key)
    {
        if (requested == current)
        {
            return current;
        }

        // The ID of a per-key lease encodes its time to live.
        var newLease = unchecked(-requested);
        return KeyLeases.TimeToLiveOf(newLease) > TimeSpan.Zero
            ? newLease
            : throw _store.Refusal(StoreFault.NoSuchLease,
                $"the key {Conditions.Shown(key)} does not have the lease {requested:x}; {FirstPutRule}");
    }

    private void Expire(ExpireKey expire)
    {
        if (_store.PerKey.RecordOf(expire.Key.Span) is { Metadata.Lease: not 0 } record
            && (record.LeaseRevision, record.Renewals) == (expire.Revision, expire.Renewals))
        {
            _store.Delete(_store.Keys.Find(expire.Key.Span, out _));
        }
    }

    private void Delete(DeleteRange delete)
    {
        var count = RangeWalk.Count(_store.Keys, delete.Range);
        if (delete.IsBulk)
        {
            _budget.DeleteInBulk(count);
        }
        else if (count <= StoreLimits.DeletedKeys)
        {
            _budget.Visit(StoreLimits.HeavyVisit * count);
        }
        else
        {
            throw TooManyKeysToDelete(delete.Range, count);
        }

        _budget.WriteNumber(count);
        _deleted.Clear();
        for (var walk = new RangeWalk(_store, delete.Range, RangeWalk.Now); walk.TryNext(out var found);)
        {
            _deleted.Add(found.Number);
            if (delete.WantsPrevious)
            {
                _budget.WriteEntry(found.KeyIn(_store), found.StateIn(_store));
            }
        }

        _budget.WriteNoEntry();
        _store.Delete(CollectionsMarshal.AsSpan(_deleted));
    }

    private InvalidCommandException TooManyKeysToDelete(KeyRange range, int count)
    {
        var walk = new RangeWalk(_store, range, RangeWalk.Now);
        var found = default(Found);
        for (var passed = 0; passed <= StoreLimits.DeletedKeys; passed++)
        {
            walk.TryNext(out found);
        }

        var end = Conditions.Shown(found.KeyIn(_store));
        var advice = $"take longer prefixes, or first the keys before {end}";
        return _store.Refusal(StoreFault.TooLarge,
            $"{StoreRefusals.ManyDeleted} {StoreLimits.DeletedKeys} keys, not {count}; {advice}");
    }

    private void Compact(long revision)
    {
        var oldest = _store.History.Oldest;
        if (revision > _store.Revision)
        {
            throw _store.Refusal(
                StoreFault.FutureRevision, $"revision {revision} has not come; the store is at {_store.Revision}");
        }

        if (revision < oldest || (revision == oldest && oldest > 1))
        {
            throw _store.Refusal(StoreFault.Compacted,
                $"what is before revision {revision} is compacted; the history begins at {oldest}");
        }

        _store.History.Compact(revision);

        // Once a client has compacted, the keys' versions from before the history are hidden too.
        _store.History.HidesVersions |= revision > 1;
    }
}
