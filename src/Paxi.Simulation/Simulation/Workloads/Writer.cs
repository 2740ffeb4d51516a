using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>Reads and writes with every command and option, also in ways that the store must refuse.</summary>
internal sealed class Writer(StoreContext context, SimulatedClient client, SeededRandom random, long number)
    : StoreClient(context, client, random, number)
{
    private const int MaxPages = 5;

    private readonly Dictionary<string, StoreEntry> _seen = [];

    protected override IEnumerable<Command> Round() =>
        Happens(Context.Mix.Compactions) ? [new Compact(PastRevision())] : Random.Next(20) switch
        {
            < 4 => [Plain()],
            < 8 => [RandomPut(Key())],
            8 => [new DeleteRange(Range()) { WantsPrevious = Happens(50) }],
            < 11 => [RandomScan() with { Mode = Mode() }],
            < 13 => ScanPages(),
            < 19 => [RandomConditional()],
            _ =>
            [
                Pick<Command>(
                    new GetStoreStatus(), new ListLeases(), new GetLease(RecentLeaseId()) { WantsKeys = true }) with
                {
                    Mode = Mode(),
                },
            ],
        };

    /// <summary>A past revision, which may be compacted. Occasionally it is a future one.</summary>
    private long PastRevision() => Math.Max(1, Revision + 1 - Random.Next(Pick(4, 20, 200)));

    /// <summary>One of the last leases that were granted, or an arbitrary ID if there is none yet.</summary>
    private long RecentLeaseId() =>
        Context.Leases.Count == 0 ? 77 : Context.Leases[^(1 + Random.Next(Math.Min(6, Context.Leases.Count)))];

    /// <summary>Reads all pages at the revision of the first page.</summary>
    private IEnumerable<Command> ScanPages()
    {
        var scan = new Scan(WideRange())
        {
            Limit = 1 + Random.Next(6),
            Revision = Happens(30) ? PastRevision() : 0,
            Mode = Mode(),
        };
        for (var pages = 0; pages < MaxPages; pages++)
        {
            yield return scan;
            if (Result is not ScanResult page)
            {
                yield break;
            }

            foreach (var entry in page.Entries)
            {
                _seen[entry.Key] = entry;
            }

            if (page is not { HasMore: true, Entries: [.., var last] })
            {
                yield break;
            }

            Count("further pages");
            scan = scan with
            {
                Range = scan.Range.After(last.Key),
                Revision = scan.Revision > 0 ? scan.Revision : page.Revision,
            };
        }
    }

    private Put RandomPut(string key) => Random.Next(12) switch
    {
        0 => new Put(key, default) { KeepsValue = true, Lease = Happens(50) ? RecentLeaseId() : 0 },
        1 => new Put(key, Value()) { KeepsLease = true },
        2 or 3 => new Put(key, Value()) { Lease = RecentLeaseId() },
        _ => new Put(key, Value()),
    } with
    { WantsPrevious = Happens(50) };

    private Scan RandomScan() => new(WideRange())
    {
        Revision = Happens(40) ? PastRevision() : 0,
        Limit = Happens(50) ? Random.Next(5) : 0,
        KeysOnly = Happens(20),
        CountOnly = Happens(10),
        SortBy = Happens(50) ? EntryField.Key
            : Pick(EntryField.Version, EntryField.CreateRevision, EntryField.ModRevision, EntryField.Value),
        Descending = Happens(30),
        MinModRevision = Happens(10) ? PastRevision() : 0,
        MaxModRevision = Happens(10) ? PastRevision() : 0,
        MinCreateRevision = Happens(10) ? PastRevision() : 0,
        MaxCreateRevision = Happens(10) ? PastRevision() : 0,
    };

    private Conditional RandomConditional() =>
        new([.. Enumerable.Range(0, Pick(0, 1, 1, 2)).Select(_ => RandomCondition())], RandomBranch(), RandomBranch());

    /// <summary>Each operation writes different keys, except in a few branches that write a key twice.</summary>
    private List<StoreOperation> RandomBranch()
    {
        var operations = new List<StoreOperation>();
        foreach (var key in Enumerable.Range(0, Random.Next(4)).Select(_ => Key()).Distinct().ToArray())
        {
            operations.Add(Random.Next(10) switch
            {
                < 5 => RandomPut(key),
                5 => new DeleteRange(Happens(70) ? KeyRange.Of(key) : Range()) { WantsPrevious = Happens(50) },
                6 => new Conditional([RandomCondition()], [RandomPut(key)], [new Scan(KeyRange.Of(key))]),
                _ => RandomScan(),
            });
        }

        return operations;
    }

    /// <summary>Compares with what it saw last, so that it often holds.</summary>
    private Condition RandomCondition()
    {
        var key = Key();
        var seen = _seen.GetValueOrDefault(key);
        var field = Pick(
            EntryField.Version, EntryField.CreateRevision, EntryField.ModRevision, EntryField.Value, EntryField.Lease);
        return new Condition(Happens(80) ? KeyRange.Of(key) : Range(), field, Pick(Enum.GetValues<Relation>()))
        {
            Value = field == EntryField.Value ? seen?.Value ?? ValueOf(key) ?? default : default,
            Number = field switch
            {
                EntryField.Version => seen?.Version,
                EntryField.CreateRevision => seen?.CreateRevision,
                EntryField.ModRevision => seen?.ModRevision,
                EntryField.Lease => seen?.Lease,
                _ => null,
            } ?? 0,
        };
    }
}
