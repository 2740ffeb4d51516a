using System.Collections.Immutable;
using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Executes one command on the reference model of the store. It shares the command and result types with the store, but
/// no code. Pages end only at a scan's limit, because no run reaches the byte limit of a page.
/// </summary>
internal sealed class ModelStep
{
    private static readonly TimeSpan s_minTimeToLive = TimeSpan.FromSeconds(1);

    private readonly List<KeyChange> _changes = [];
    private readonly ModelState _before;
    private ModelState _state;

    /// <summary>The first fault of the command. If there is one, the step has no effect.</summary>
    private StoreFault? _fault;

    private ModelStep(ModelState state) => _before = _state = state;

    /// <param name="chosenId">For a grant that lets the store choose the ID.</param>
    public static (ModelState State, Reply Reply) Do(ModelState state, Command command, long chosenId = 0)
    {
        var step = new ModelStep(state);
        var reply = command switch
        {
            not StoreCommand => step.DoPlainCommand(command),
            _ when state.HasRevisions || command is GetStoreStatus =>
                Done() with { Store = step.DoStoreCommand(command, chosenId) },
            _ => Done() with { Store = step.Refuse(StoreFault.NotBegun) },
        };
        if (step._fault is { } fault)
        {
            var refusal = new StoreRefusal(fault, state.Oldest) { Revision = state.Revision };
            return (state, new Reply { Outcome = Outcome.Failed, Store = refusal });
        }

        var after = step._state;
        after = step._changes.Count == 0
            ? after
            : after with { Past = after.Past.Add(new ModelRevision(after.Keys, step._changes)) };
        return (after, reply.Store is { } result ? reply with { Store = WithRevision(result, after.Revision) } : reply);
    }

    private static Reply Done() => new() { Outcome = Outcome.Done };

    private static StoreResult WithRevision(StoreResult result, long revision) => result is ConditionalResult all
        ? all with { Revision = revision, Results = [.. all.Results.Select(part => WithRevision(part, revision))] }
        : result with { Revision = revision };

    private static bool IsIn(KeyRange range, string key)
    {
        ReadOnlySpan<byte> bytes = KeyEncoding.GetBytes(key);
        var fromStart = bytes.SequenceCompareTo(range.Start.Span);
        return range.End.IsEmpty
            ? fromStart == 0
            : fromStart >= 0 && (range.End.Span is [0] || bytes.SequenceCompareTo(range.End.Span) < 0);
    }

    private static List<StoreEntry> EntriesIn(ImmutableSortedDictionary<string, StoreEntry> keys, KeyRange range) =>
        [.. keys.Values.Where(entry => IsIn(range, entry.Key))];

    private static int Compare(StoreEntry left, StoreEntry right, EntryField field) => field switch
    {
        EntryField.Key => ModelState.KeyOrder.Compare(left.Key, right.Key),
        EntryField.Version => left.Version.CompareTo(right.Version),
        EntryField.CreateRevision => left.CreateRevision.CompareTo(right.CreateRevision),
        EntryField.ModRevision => left.ModRevision.CompareTo(right.ModRevision),
        EntryField.Lease => left.Lease.CompareTo(right.Lease),
        _ => left.Value.Span.SequenceCompareTo(right.Value.Span),
    };

    /// <summary>
    /// Considers every branch, taken or not. The two branches of a transaction exclude each other, and deletes may
    /// overlap.
    /// </summary>
    private static bool WritesTwice(IReadOnlyList<StoreOperation> branch) => branch.Where((operation, index) =>
        (operation is Conditional inner && (WritesTwice(inner.Then) || WritesTwice(inner.Else)))
        || Leaves(operation).OfType<Put>()
            .Any(put => branch.Where((_, other) => other != index).SelectMany(Leaves).Any(leaf =>
                (leaf is Put again && again.Key == put.Key)
                || (leaf is DeleteRange delete && IsIn(delete.Range, put.Key))))).Any();

    private static IEnumerable<StoreOperation> Leaves(StoreOperation operation) =>
        operation is Conditional all ? all.Then.Concat(all.Else).SelectMany(Leaves) : [operation];

    private StoreResult Refuse(StoreFault fault)
    {
        _fault ??= fault;
        return new StoreResult();
    }

    private Reply DoPlainCommand(Command command)
    {
        if (command is Transact all)
        {
            return Done() with { Parts = [.. all.Commands.Select(DoPlainCommand)] };
        }

        var key = ((KeyCommand)command).Key;
        var found = _state.Keys.GetValueOrDefault(key);
        var swaps = command is CompareAndSet { Expected: var expected }
            && (expected is { } value ? found?.Value.Span.SequenceEqual(value.Span) == true : found is null);
        switch (command)
        {
            case Set set:
                Write(key, set.Value, 0);
                break;
            case CompareAndSet swap when swaps:
                Write(key, swap.Value, 0);
                break;
            case Delete when found is not null:
                Remove(key);
                break;
        }

        return Done() with { Value = found?.Value, Swapped = swaps };
    }

    private StoreResult DoStoreCommand(Command command, long chosenId = 0) => command switch
    {
        Put put => DoPut(put),
        DeleteRange delete => DoDelete(delete),
        Scan scan => DoScan(scan),
        Conditional all when WritesTwice([all]) => Refuse(StoreFault.DuplicateKey),
        Conditional all => DoConditional(all),
        Compact compact => DoCompact(compact.Revision),
        ReadChanges read => DoReadChanges(read),
        GrantLease grant => DoGrant(grant.Id == 0 ? chosenId : grant.Id, grant.TimeToLive),
        RenewLeases renew =>
            new RenewResult([.. renew.Ids.Select(id => _state.Leases.GetValueOrDefault(id)?.TimeToLive ?? default)]),
        RevokeLease revoke => DoRevoke(revoke.Id),
        GetLease get => _state.Leases.GetValueOrDefault(get.Id) is { } lease
            ? new LeaseResult(get.Id, lease.TimeToLive, default, get.WantsKeys ? [.. _state.KeysOf(get.Id)] : [])
            : Refuse(StoreFault.NoSuchLease),
        ListLeases list => new LeasesResult([.. _state.Leases.Keys.Where(id => id >= list.From)], HasMore: false),
        GetStoreStatus => new StoreStatus(_state.Oldest, _state.Keys.Count, _state.Leases.Count, Bytes: 0),
        _ => throw new UnreachableException($"the model has no {command.GetType().Name}"),
    };

    private StoreResult DoPut(Put put)
    {
        var found = _state.Keys.GetValueOrDefault(put.Key);
        if (found is null && (put.KeepsValue || put.KeepsLease))
        {
            return Refuse(StoreFault.NoSuchKey);
        }

        if (put.Lease != 0 && !_state.Leases.ContainsKey(put.Lease))
        {
            return Refuse(StoreFault.NoSuchLease);
        }

        Write(put.Key, put.KeepsValue ? found!.Value : put.Value, put.KeepsLease ? found!.Lease : put.Lease);
        return new PutResult(put.WantsPrevious ? found : null);
    }

    private DeleteResult DoDelete(DeleteRange delete)
    {
        var found = EntriesIn(_state.Keys, delete.Range);
        found.ForEach(entry => Remove(entry.Key));
        return new DeleteResult(found.Count, delete.WantsPrevious ? found : []);
    }

    private StoreResult DoScan(Scan scan)
    {
        if (scan.Revision > _state.Revision
            || (scan.Revision > 0 && scan.Revision < Math.Min(_state.Oldest, _state.Revision)))
        {
            return Refuse(scan.Revision > _state.Revision ? StoreFault.FutureRevision : StoreFault.Compacted);
        }

        var all = EntriesIn(scan.Revision == 0 ? _state.Keys : _state.At(scan.Revision).Keys, scan.Range);
        var chosen = all
            .Where(entry => !scan.CountOnly && IsWithin(entry.ModRevision, scan.MinModRevision, scan.MaxModRevision)
                && IsWithin(entry.CreateRevision, scan.MinCreateRevision, scan.MaxCreateRevision))
            .Order(Comparer<StoreEntry>.Create(
                (left, right) => (scan.Descending ? -1 : 1) * Compare(left, right, scan.SortBy)))
            .Select(entry => scan.KeysOnly ? entry with { Value = default } : entry)
            .ToArray();
        var hasMore = scan.Limit > 0 && chosen.Length > scan.Limit;
        return new ScanResult(hasMore ? chosen[..(int)scan.Limit] : chosen, all.Count, hasMore);

        static bool IsWithin(long revision, long min, long max) =>
            revision >= min && (max == 0 || revision <= max);
    }

    /// <summary>As in etcd, the conditions of a nested transaction see the store before the outer one.</summary>
    private ConditionalResult DoConditional(Conditional all)
    {
        var holds = all.When.All(Holds);
        return new ConditionalResult(
            holds, [.. (holds ? all.Then : all.Else).Select(operation => DoStoreCommand(operation))]);
    }

    private bool Holds(Condition condition)
    {
        var found = EntriesIn(_before.Keys, condition.Range);
        var operand = new StoreEntry(
            "", condition.Value, condition.Number, condition.Number, condition.Number, condition.Number);
        return found.Count > 0
            ? found.TrueForAll(Matches)
            : condition.Field != EntryField.Value && Matches(new("", default, 0, 0, 0, 0));

        bool Matches(StoreEntry entry) => (condition.Relation, Compare(entry, operand, condition.Field))
            is (Relation.Equal, 0) or (Relation.Greater, > 0) or (Relation.Less, < 0) or (Relation.NotEqual, not 0);
    }

    private StoreResult DoCompact(long revision)
    {
        if (revision > _state.Revision || (revision <= _state.Oldest && _state.Oldest > 1))
        {
            return Refuse(revision > _state.Revision ? StoreFault.FutureRevision : StoreFault.Compacted);
        }

        _state = _state with { Oldest = revision };
        return new StoreResult();
    }

    private StoreResult DoReadChanges(ReadChanges read)
    {
        var from = read.FromRevision == 0 ? _state.Revision + 1 : read.FromRevision;
        if (from < _state.Oldest && !_state.ServesCompacted)
        {
            return Refuse(StoreFault.Compacted);
        }

        var reported = new List<KeyChange>();
        for (var revision = from; revision <= _state.Revision; revision++)
        {
            var hasPrevious = read.WantsPrevious && revision > _state.Oldest;
            reported.AddRange(_state.At(revision).Changes
                .Where(change => read.Ranges.Any(range => IsIn(range, change.Key)))
                .Select(change => hasPrevious ? change : change with { Previous = null }));
        }

        return new ChangesResult(reported, Math.Max(from, _state.Revision + 1), NextIndex: 0);
    }

    private StoreResult DoGrant(long id, TimeSpan asked)
    {
        if (_state.Leases.ContainsKey(id))
        {
            return Refuse(StoreFault.LeaseExists);
        }

        var timeToLive = asked > s_minTimeToLive ? asked : s_minTimeToLive;
        _state = _state with { Leases = _state.Leases.Add(id, new ModelLease(id, timeToLive)) };
        return new LeaseResult(id, timeToLive, timeToLive, []);
    }

    private StoreResult DoRevoke(long id)
    {
        if (!_state.Leases.ContainsKey(id))
        {
            return Refuse(StoreFault.NoSuchLease);
        }

        Array.ForEach([.. _state.KeysOf(id)], Remove);
        _state = _state with { Leases = _state.Leases.Remove(id) };
        return new StoreResult();
    }

    private void Write(string key, ReadOnlyMemory<byte> value, long lease)
    {
        var (found, revision) = (_state.Keys.GetValueOrDefault(key), _state.Revision + 1);
        var version = _state.HasRevisions ? (found?.Version ?? 0) + 1 : 1;
        Change(key, new StoreEntry(key, value, found?.CreateRevision ?? revision, revision, version, lease));
    }

    private void Remove(string key) => Change(key, null);

    private void Change(string key, StoreEntry? entry)
    {
        if (_state.HasRevisions)
        {
            _changes.Add(new KeyChange(key, _state.Revision + 1, entry, _state.Keys.GetValueOrDefault(key)));
        }

        _state = _state with { Keys = entry is null ? _state.Keys.Remove(key) : _state.Keys.SetItem(key, entry) };
    }
}
