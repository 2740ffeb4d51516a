using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

public sealed class RangeSnapshotTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Frozen_ranges_keep_their_revisions_under_any_commands_without_a_history()
    {
        var (finished, early) = (0, 0);
        for (var seed = 0; seed < 24; seed++)
        {
            var random = new Random(seed);
            var mostBytes = seed % 3 == 0 ? 1500 : KeyValueStore.DefaultMaxContentBytes;
            var model = new RevisionsModel(3, mostBytes);
            var commands = new RandomCommands(random, model, random.Next(3, 40));
            var store = new KeyValueStore(3) { MaxContentBytes = mostBytes }.Begin(historyBytes: 0);
            model.Begin();
            var readers = new List<Reader>();
            for (var step = 0; step < 500; step++)
            {
                var command = commands.Next();
                var reply = store.Send(command);
                model.Execute(command, command is GrantLease && reply.Store is LeaseResult lease ? lease.Id : 0);
                if (readers.Count < 3 && random.Next(8) == 0)
                {
                    var entries = store.Do<ScanResult>(new Scan(KeyRange.All)).Entries;
                    var key = entries.Count == 0 ? "" : entries[random.Next(entries.Count)].Key;
                    var range =
                        random.Next(4) switch { 0 => KeyRange.From(key), 1 => KeyRange.Prefix(key), _ => KeyRange.All };
                    readers.Add(new Reader(store, range, seed % 2 == 0 ? 200 : 1 << 20));
                }

                finished += readers.RemoveAll(
                    reader => random.Next(3) == 0 && reader.IsDoneAfter(random.Next(1, 20), ref early));
            }
        }

        Assert.True(finished > 100 && early > 10, $"{finished} ranges were read, and {early} pages came early");
    }

    [Fact]
    public void A_reader_that_keeps_up_needs_little_memory_and_one_that_stalls_fails_alone()
    {
        const int keys = 1000;
        const int limit = 20_000;
        var store = Stores.Begun(historyBytes: 0);
        Enumerable.Range(0, keys).ToList().ForEach(n => store.Put($"k{n:000}", valueBytes: 100));
        using var stalled = store.SnapshotRange(KeyRange.All, limit)!;
        using var steady = store.SnapshotRange(KeyRange.All, limit)!;
        using var snapshot = store.BeginSnapshot();
        var read = new List<RangeSnapshotEntry>();
        for (var n = keys - 1; steady.HasMore; n--)
        {
            store.Put($"k{n:000}");
            read.AddRange(steady.Read(1).Entries);
            Assert.InRange(steady.CopiedBytes + stalled.CopiedBytes, 0, limit);
        }

        Assert.Equal(keys, read.DistinctBy(static entry => entry.Key).Count(static entry => entry.Value.Length == 100));
        Assert.Contains(
            "overwritten faster", Assert.Throws<IOException>(() => stalled.Read(1)).Message, StringComparison.Ordinal);
    }

    /// <summary>Compares a frozen range with a scan at the moment it was frozen.</summary>
    private sealed class Reader
    {
        private readonly RangeSnapshot _frozen;
        private readonly ScanResult _expected;
        private readonly List<string> _read = [];
        private bool _isInOrder = true;

        public Reader(KeyValueStore store, KeyRange range, long maxOrderedBytes)
        {
            _expected = store.Do<ScanResult>(new Scan(range));
            _frozen = store.SnapshotRange(range, long.MaxValue)!;
            _frozen.MaxOrderedBytes = maxOrderedBytes;
        }

        public bool IsDoneAfter(int bytes, ref int early)
        {
            var page = _frozen.Read(bytes);
            Assert.Equal(_expected.Revision, page.Revision);
            _read.AddRange(page.Entries.Select(static entry => Show(entry.Key, entry.Value, entry.Lease)));
            (_isInOrder, early) = (_isInOrder && page.IsInOrder, early + (page.IsInOrder ? 0 : 1));
            if (_frozen.HasMore)
            {
                return false;
            }

            var expected = _expected.Entries.Select(static entry => Show(entry.Key, entry.Value, entry.Lease));
            Assert.Equal(_isInOrder ? expected : expected.Order(StringComparer.Ordinal),
                _isInOrder ? _read : _read.Order(StringComparer.Ordinal));
            _frozen.Dispose();
            return true;
        }

        private static string Show(string key, ReadOnlyMemory<byte> value, long lease) =>
            $"{key} {Convert.ToHexString(value.Span)} {lease}";
    }
}
