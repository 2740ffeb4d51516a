using System.Collections.Immutable;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Keys = System.Collections.Immutable.ImmutableSortedDictionary<string, Paxi.Actors.Tests.Revisions.RevisionsModel.Held>;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>
/// The store as naively as it can be written: a whole copy for each revision. Keys are ASCII, and results fit a page.
/// </summary>
internal sealed class RevisionsModel(int maxVersions, long mostBytes)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly List<KeyChange> _changes = [];
    private readonly List<KeyChange> _open = [];
    private readonly List<Keys> _past = [Keys.Empty];
    private readonly SortedDictionary<long, (TimeSpan TimeToLive, TimeSpan? Left)> _leases = [];
    private Keys _keys = Keys.Empty.WithComparers(StringComparer.Ordinal);
    private bool _isCompactedByClient;

    public long Revision => _past.Count - 1;

    public long Oldest { get; set; }

    public long LastTick { get; private set; }

    public IReadOnlyCollection<long> Leases => _leases.Keys;

    public long Bytes => _keys.Sum(key => Size(key.Key.Length) + Size(key.Value)) + (128 * _leases.Count);

    public void Begin()
    {
        _keys = _keys.SetItems(_keys.Select(key => KeyValuePair.Create(
            key.Key, key.Value with { Entry = key.Value.Entry with { CreateRevision = 1, ModRevision = 1, Version = 1 } })));
        _past.Add(_keys);
        Oldest = 1;
    }

    /// <param name="drawn">The id of a lease for which the store chooses one.</param>
    public Reply Execute(Command command, long drawn)
    {
        var before = _keys;
        try
        {
            var reply = command is StoreCommand revised ? Done() with { Store = Execute(revised, drawn) } : Plain(command);
            Commit();
            return reply with { Store = reply.Store is null ? null : Stamped(reply.Store) };
        }
        catch (RefusedException refused)
        {
            _keys = before;
            _open.Clear();
            var refusal = command is StoreCommand ? new StoreRefusal(refused.Fault, Oldest) { Revision = Revision } : null;
            return new Reply { Outcome = Outcome.Failed, Store = refusal };
        }
    }

    private static Reply Done() => new() { Outcome = Outcome.Done };

    private static TimeSpan Least(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static int Size(int length) => length + (length < 128 ? 1 : 2);

    private static int Size(Held? held) => held?.Versions.Sum(version => Size(version.Length)) ?? 0;

    private static void Refuse(bool isRefused, StoreFault fault) => _ = isRefused ? throw new RefusedException(fault) : 0;

    private static IEnumerable<StoreEntry> In(Keys keys, KeyRange range) =>
        keys.Values.Select(held => held.Entry).Where(entry => range.Contains(Stores.Bytes(entry.Key)));

    private static int Compare(StoreEntry entry, EntryField field, StoreEntry other) => field switch
    {
        EntryField.Key => string.CompareOrdinal(entry.Key, other.Key),
        EntryField.Version => entry.Version.CompareTo(other.Version),
        EntryField.CreateRevision => entry.CreateRevision.CompareTo(other.CreateRevision),
        EntryField.ModRevision => entry.ModRevision.CompareTo(other.ModRevision),
        EntryField.Lease => entry.Lease.CompareTo(other.Lease),
        _ => entry.Value.Span.SequenceCompareTo(other.Value.Span),
    };

    /// <summary>The puts and deletes of every way through the branches.</summary>
    private static IEnumerable<StoreOperation[]> Ways(StoreOperation operation) => operation switch
    {
        Conditional conditional => new[] { conditional.Then, conditional.Else }.SelectMany(branch => branch.Aggregate(
            (IEnumerable<StoreOperation[]>)[[]], (ways, part) =>
                ways.SelectMany(way => Ways(part).Select(more => way.Concat(more).ToArray())))),
        _ => [[operation]],
    };

    private static bool WritesTwice(StoreOperation[] way) => way.OfType<Put>().Any(put =>
        way.Count(other =>
            (other as Put)?.Key == put.Key || (other as DeleteRange)?.Range.Contains(Stores.Bytes(put.Key)) == true) > 1);

    private StoreResult Stamped(StoreResult result) =>
        (result is ConditionalResult nested
            ? nested with { Results = [.. nested.Results.Select(Stamped)] }
            : result) with
        { Revision = Revision };

    private void Commit()
    {
        if (_open.Count > 0 && Revision > 0)
        {
            _past.Add(_keys);
            _changes.AddRange(_open);
        }

        _open.Clear();
    }

    private Reply Plain(Command command)
    {
        if (command is Transact transact)
        {
            return Done() with { Parts = [.. transact.Commands.Select(Plain)] };
        }

        var key = ((KeyCommand)command).Key;
        var held = _keys.GetValueOrDefault(key);
        var found = Done() with { Value = held?.Entry.Value };
        switch (command)
        {
            case GetHistory when held is not null && _isCompactedByClient:
                var kept = 1 + _changes.Count(change => change.Key == key && change.Revision > Oldest);
                return Done() with { Versions = [.. held.Versions.TakeLast(kept)] };
            case GetHistory:
                return Done() with { Versions = held?.Versions ?? [] };
            case Set set:
                Write(key, set.Value, 0);
                break;
            case Delete when held is not null:
                Remove(held.Entry);
                break;
            case CompareAndSet swap when swap.Expected?.Span.SequenceEqual(held is null
                ? [255]
                : held.Entry.Value.Span) ?? held is null:
                Write(key, swap.Value, 0);
                return found with { Swapped = true };
        }

        return found;
    }

    private StoreResult Execute(StoreCommand command, long drawn)
    {
        switch (command)
        {
            case StoreOperation operation:
                Refuse(Ways(operation).Any(WritesTwice), StoreFault.DuplicateKey);
                return Operate(operation, _keys);
            case Compact compact:
                Refuse(compact.Revision > Revision, StoreFault.FutureRevision);
                Refuse(compact.Revision <= Oldest && (compact.Revision, Oldest) != (1, 1), StoreFault.Compacted);
                Oldest = compact.Revision;
                _isCompactedByClient |= Oldest > 1;
                return new StoreResult();
            case ReadChanges read:
                var from = read.FromRevision == 0 ? Revision + 1 : read.FromRevision;
                Refuse(from < Oldest, StoreFault.Compacted);
                var changes = _changes.Where(change => change.Revision == from).Skip(read.FromIndex)
                    .Concat(_changes.Where(change => change.Revision > from))
                    .Where(change => read.Ranges.Any(range => range.Contains(Stores.Bytes(change.Key))))
                    .Select(change =>
                        read.WantsPrevious && change.Revision > Oldest ? change : change with { Previous = null });
                return new ChangesResult([.. changes], Math.Max(from, Revision + 1), 0);
            case GetStoreStatus:
                return new StoreStatus(Oldest, _keys.Count, _leases.Count, 0);
            default:
                return OfLeases(command, drawn);
        }
    }

    private StoreResult OfLeases(StoreCommand command, long drawn)
    {
        switch (command)
        {
            case GrantLease grant:
                Refuse(_leases.ContainsKey(grant.Id), StoreFault.LeaseExists);
                Refuse(Bytes + 128 > mostBytes, StoreFault.Full);
                var id = grant.Id == 0 ? drawn : grant.Id;
                _leases.Add(id, (TimeSpan.FromSeconds(Math.Max(1, grant.TimeToLive.TotalSeconds)), null));
                return OfLeases(new GetLease(id), 0);
            case GetLease get:
                Refuse(!_leases.TryGetValue(get.Id, out var lease), StoreFault.NoSuchLease);
                string[] keys = [.. KeysOf(get.Id).Where(_ => get.WantsKeys).Select(entry => entry.Key)];
                return new LeaseResult(get.Id, lease.TimeToLive, Least(lease.Left ?? TimeSpan.MaxValue, lease.TimeToLive), keys);
            case RenewLeases renew:
                return new RenewResult([.. renew.Ids.Select(renewed => _leases.TryGetValue(renewed, out var old)
                    ? (_leases[renewed] = (old.TimeToLive, null)).TimeToLive
                    : TimeSpan.Zero)]);
            case RevokeLease revoke:
                Refuse(!_leases.ContainsKey(revoke.Id), StoreFault.NoSuchLease);
                End(revoke.Id);
                return new StoreResult();
            case ListLeases list:
                return new LeasesResult([.. _leases.Keys.Where(listed => listed >= list.From)], false);
            default:
                var counted = ((Tick)command).After == LastTick;
                if (counted)
                {
                    Tick((Tick)command);
                }

                return new TickResult(LastTick, _leases.Count, _leases.Values.Any(each => each.Left is null)) { Counted = counted };
        }
    }

    private void Tick(Tick tick)
    {
        LastTick++;
        var (credit, allowance) = (Least(tick.Elapsed, Second), Least(tick.Allowance, Second));
        foreach (var (id, lease) in _leases.OrderBy(each => each.Value.Left).ToList())
        {
            _leases[id] = (lease.TimeToLive, lease.Left - credit ?? lease.TimeToLive + allowance);
            if (_leases[id].Left <= TimeSpan.Zero)
            {
                End(id);
            }
        }
    }

    private List<StoreEntry> KeysOf(long lease) => [.. In(_keys, KeyRange.All).Where(entry => entry.Lease == lease)];

    private void End(long lease)
    {
        KeysOf(lease).ForEach(Remove);
        _leases.Remove(lease);
        Commit();
    }

    /// <param name="start">The keys before the whole transaction.</param>
    private StoreResult Operate(StoreOperation operation, Keys start)
    {
        switch (operation)
        {
            case Put put:
                var before = _keys.GetValueOrDefault(put.Key)?.Entry;
                Refuse(before is null && (put.KeepsValue || put.KeepsLease), StoreFault.NoSuchKey);
                Refuse(put.Lease != 0 && !_leases.ContainsKey(put.Lease), StoreFault.NoSuchLease);
                Write(put.Key, put.KeepsValue ? before!.Value : put.Value, put.KeepsLease ? before!.Lease : put.Lease);
                return new PutResult(put.WantsPrevious ? before : null);
            case DeleteRange delete:
                var deleted = In(_keys, delete.Range).ToList();
                deleted.ForEach(Remove);
                return new DeleteResult(deleted.Count, delete.WantsPrevious ? deleted : []);
            case Conditional conditional:
                var holds = conditional.When.All(condition => Holds(condition, start));
                return new ConditionalResult(holds,
                    [.. (holds ? conditional.Then : conditional.Else).Select(part => Operate(part, start))]);
            default:
                return Scan((Scan)operation);
        }
    }

    private static bool Holds(Condition condition, Keys keys)
    {
        var named = new StoreEntry("", condition.Value, condition.Number, condition.Number, condition.Number, condition.Number);
        var entries = In(keys, condition.Range).ToList();
        return (entries.Count > 0 || condition.Field != EntryField.Value)
            && entries.DefaultIfEmpty(new("", default, 0, 0, 0, 0)).All(
            entry => (Math.Sign(Compare(entry, condition.Field, named)), condition.Relation)
                is (0, Relation.Equal) or (1, Relation.Greater) or (-1, Relation.Less) or (not 0, Relation.NotEqual));
    }

    private ScanResult Scan(Scan scan)
    {
        Refuse(scan.Revision > Revision, StoreFault.FutureRevision);
        Refuse(scan.Revision > 0 && scan.Revision < Math.Min(Oldest, Revision), StoreFault.Compacted);
        var all = In(scan.Revision == 0 ? _keys : _past[(int)scan.Revision], scan.Range).ToList();
        var passed = all
            .Where(entry =>
                !scan.CountOnly && entry.ModRevision >= scan.MinModRevision && entry.CreateRevision >= scan.MinCreateRevision)
            .Where(entry => scan.MaxModRevision == 0 || entry.ModRevision <= scan.MaxModRevision)
            .Where(entry => scan.MaxCreateRevision == 0 || entry.CreateRevision <= scan.MaxCreateRevision)
            .Order(Comparer<StoreEntry>.Create((left, right) => Compare(left, scan.SortBy, right) * (scan.Descending ? -1 : 1)))
            .Select(entry => scan.KeysOnly ? entry with { Value = default } : entry).ToList();
        var limit = scan.Limit == 0 ? int.MaxValue : (int)scan.Limit;
        return new ScanResult([.. passed.Take(limit)], all.Count, passed.Count > limit);
    }

    private void Write(string key, ReadOnlyMemory<byte> value, long lease)
    {
        var held = _keys.GetValueOrDefault(key);
        var (added, room) = (Size(value.Length) + (held is null ? Size(key.Length) : 0), mostBytes - Bytes);
        Refuse(added > Size(held) && added - Size(held) > room, StoreFault.Full);
        var older = held is null || added > room ? [] : held.Versions.TakeLast(maxVersions - 1);
        var entry = new StoreEntry(key, value, held?.Entry.CreateRevision ?? Revision + 1, Revision + 1,
            (held?.Entry.Version ?? 0) + 1, lease);
        _keys = _keys.SetItem(key, new Held(entry, [.. older, value]));
        _open.Add(new KeyChange(key, Revision + 1, entry, held?.Entry));
    }

    private void Remove(StoreEntry entry)
    {
        _keys = _keys.Remove(entry.Key);
        _open.Add(new KeyChange(entry.Key, Revision + 1, null, entry));
    }

    internal sealed record Held(StoreEntry Entry, ImmutableList<ReadOnlyMemory<byte>> Versions);

    private sealed class RefusedException(StoreFault fault) : Exception
    {
        public StoreFault Fault => fault;
    }
}
