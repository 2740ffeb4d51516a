using System.Buffers;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

// The commands that use revisions (MVCC) and leases. They take no memory until revisions are enabled.
public sealed partial class KeyValueStore
{
    /// <summary>Null until revisions are enabled.</summary>
    private MvccStore? _mvcc;

    /// <summary>The executor for the current keys, with or without revisions. It is created on first use.</summary>
    private StoreExecutor? _executor;
    private byte[] _command = [];
    private bool _hasNoOrder;
    private Action<ObjectKey, ReadOnlySpan<byte>>? _lockChanged;

    /// <summary>The state to report to the replica. All fields are 0 until revisions are enabled.</summary>
    internal StoreNotification Notification => _mvcc is null ? default : Executor.Notification;

    /// <inheritdoc cref="RangeScanner.SortWork"/>
    internal long SortWork => Executor.SortWork;

    /// <summary>
    /// Called after each command that changed <see cref="Notification"/>, and after each restore. It runs on the thread
    /// that executes commands, so it must be cheap and may use nothing of the store except that property.
    /// </summary>
    internal Action<StoreNotification>? StateChanged { get; set; }

    /// <summary>
    /// Called after each command and each restore, under the same rules as <see cref="StateChanged"/>.
    /// </summary>
    internal Action<RetentionNotification>? Retained { get; set; }

    internal Retention Retention { get; private set; } = new();

    private StoreExecutor Executor =>
        _executor ??= new StoreExecutor(
            this, _mvcc ?? new MvccStore(_keys, 0, new History(0, 0)) { PerKey = _keyRevisions });

    /// <summary>
    /// Reports the record of each lock now, after each restore, and after each command that has changed it. The value
    /// of a deleted key is empty. The rules of <see cref="StateChanged"/> apply.
    /// </summary>
    internal void FollowLocks(Action<ObjectKey, ReadOnlySpan<byte>> changed)
    {
        _lockChanged = changed;
        _keys.TrackLocks();
        ReportLocks();
    }

    /// <summary>Captures a range at the current revision. Several may be open at a time.</summary>
    /// <param name="range">The keys to read.</param>
    /// <param name="maxBytes">The memory that all open ranges may take together. Above it, the largest fails.</param>
    /// <returns>Null if revisions are not enabled.</returns>
    internal RangeSnapshot? SnapshotRange(KeyRange range, long maxBytes) => _mvcc?.RangeSnapshots.Open(range, maxBytes);

    /// <summary>Lists the keys that have changed, from a revision on, each with the revision of its change.</summary>
    /// <returns>False if the history does not have them all, or if <paramref name="take"/> returned false.</returns>
    internal bool TryListChangedKeys(long from, Func<long, ReadOnlySpan<byte>, bool> take)
    {
        if (_mvcc is null || from > _mvcc.Revision + 1 || from < _mvcc.History.Oldest
            || from < Retention.ResetRevision)
        {
            return false;
        }

        var changes = _mvcc.History.Changes;
        for (var number = changes.Find(from); number < changes.End; number++)
        {
            if (!take(changes.RevisionOf(number), changes[number].Key))
            {
                return false;
            }
        }

        return true;
    }

    private void ExecuteMvcc(StoreCode code, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var before = Notification;
        try
        {
            if (code == StoreCode.None)
            {
                ExecutePlain(command, result);
                _mvcc!.Commit();
            }
            else if (_mvcc is null)
            {
                ExecuteWithoutRevisions(code, command, result);
            }
            else
            {
                Executor.Execute(Read(command), result);
            }
        }
        catch (InvalidCommandException) when (_mvcc is { IsWritten: true })
        {
            throw new InvariantException(
                "a refused command has no effect", $"one has left changes at revision {_mvcc.Revision + 1}");
        }

        var level = StoreCommandTable.Of(code).Level;
        if (level < FeatureLevel.LeaseScopes && Retention.Level < FeatureLevel.LeaseScopes
            && StoreBodies.HasScope(command))
        {
            level = FeatureLevel.LeaseScopes;
        }

        if (level > FeatureLevel.Revisions && level > Retention.Level && !StoreBodies.IsReadOnly(command))
        {
            Retention.Level = level;
        }

        if (StateChanged is { } stateChanged && Notification is var after && after != before)
        {
            stateChanged(after);
        }
    }

    private void ExecuteWithoutRevisions(StoreCode code, ReadOnlySpan<byte> body, IBufferWriter<byte> result)
    {
        if (code is StoreCode.Add
            or not (StoreCode.MarkedBegin or StoreCode.MarkedConditional or StoreCode.Status or > StoreCode.Tick))
        {
            throw StoreRefusals.Unknown(code);
        }

        var command = Read(body);
        if (command is Conditional conditional ? SingleKeys.Of(conditional) is null : _hasNoOrder)
        {
            throw StoreRefusals.Of(StoreFault.NoOrder,
                command is Conditional
                    ? SingleKeys.Rule
                    : "revisions need one order of all commands, which this protocol has not");
        }

        if (command is BeginRevisions begin)
        {
            (_mvcc, _executor) = (new MvccStore(_keys, 1, new History(begin.HistoryBytes, 1)), null);

            // The shift leaves room for the counter to grow without overflowing.
            _mvcc.Leases.IdCounter = begin.LeaseSeed >>> 8;
        }

        Executor.Execute(command, result);
    }

    /// <summary>Decodes a command. It is valid until the next one is read.</summary>
    private StoreCommand Read(ReadOnlySpan<byte> body)
    {
        if (_command.Length < body.Length)
        {
            _command = new byte[Math.Max(body.Length, Math.Min(2 * body.Length, StoreLimits.PageBytes))];
        }

        body.CopyTo(_command);
        return StoreCommandReader.Read(_command.AsMemory(0, body.Length));
    }

    private void Restored(StoredKeys keys, MvccStore? mvcc, Retention retention)
    {
        (_keys, _mvcc, _executor, Retention) = (keys, mvcc, null, retention);
        _keyRevisions = new KeyRevisions();
        StateChanged?.Invoke(Notification);
        ReportRetention();
        if (_lockChanged is { } changed)
        {
            FollowLocks(changed);
        }
    }

    private void ReportLocks()
    {
        if (_keys.ChangedLocks is not { Count: > 0 } changed)
        {
            return;
        }

        foreach (var key in changed)
        {
            _lockChanged!(key, _keys.Find(key.Span, out var versions) >= 0 ? versions.Newest : []);
        }

        changed.Clear();
    }

    private void ReportRetention() => Retained?.Invoke(new RetentionNotification(
        UsedLevel(), _keys.OldVersionBytes, Retention.TrimFrom is not null, _maxContentBytes, KeyRetention.Limits));

    private FeatureLevel UsedLevel()
    {
        if (_hasSeenVersionLimit || KeyRetention.Limits.IsSet)
        {
            return FeatureLevel.WriteLimits;
        }

        return _keyRevisions.IsEmpty ? Retention.Level : FeatureLevel.PerKey;
    }
}
