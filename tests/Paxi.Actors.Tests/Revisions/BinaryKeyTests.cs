using System.Text;
using System.Text.Unicode;
using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

public sealed class BinaryKeyTests
{
    private const string Key = "k\udcfd";

    /// <summary>Valid, truncated and overlong sequences, an encoded surrogate, and a pair ending in U+DC80.</summary>
    private static readonly Gen<byte[]> AnyKey = Property
        .Text(["00", "61", "80", "FF", "C3", "A9", "C080", "EDB280", "EFBFBD", "F09F9280", "F09F"], 1, 4)
        .Select(static hex => Convert.FromHexString(hex));

    [Fact]
    public void Any_bytes_have_one_string_and_text_keeps_its_own() =>
        Gen.OneOf(AnyKey, Gen.Byte.Array[0, 600]).ForAll(3000, static bytes =>
        {
            var key = KeyEncoding.GetString(bytes);
            Assert.Equal(bytes, KeyEncoding.GetBytes(key));
            Assert.Equal(Utf8.IsValid(bytes), key == Encoding.UTF8.GetString(bytes));
            Assert.Equal(Utf8.IsValid(bytes), EntryLimits.NeededBy(new Get(key)) == EntryLimits.Base);
        });

    [Fact]
    public void A_string_that_would_be_read_back_differently_is_rejected()
    {
        string[] keys = ["\udcc3\udca9", "\udc61", "\udcff\ud800"];
        Assert.All(keys, static key => Assert.Throws<InvalidCommandException>(() => Body(new Put(key, default))));
    }

    [Fact]
    public void Ranges_leases_and_changes_are_in_byte_order_after_a_snapshot() =>
        AnyKey.Array[1, 20].ForAll(100, static keys =>
        {
            var (first, store) = (Begun(), new KeyValueStore());
            first.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)) { Id = 1 });
            Array.ForEach(keys, key => first.Put(KeyEncoding.GetString(key), lease: 1));
            store.ReadSnapshot(first.Snapshot());
            var sorted = keys.Select(Convert.ToHexString).Distinct().Order(StringComparer.Ordinal).ToList();

            foreach (var prefix in keys.Select(static key => KeyEncoding.GetString(key.AsSpan(0, key.Length / 2))))
            {
                Assert.Equal(
                    sorted.Where(key => key.StartsWith(Hex(prefix), StringComparison.Ordinal)),
                    OneByOne(store, KeyRange.Prefix(prefix)).Select(Hex));
            }

            Assert.Equal(sorted, store.Do<LeaseResult>(new GetLease(1) { WantsKeys = true }).Keys.Select(Hex));
            store.Do<StoreResult>(new RevokeLease(1));
            var changes = store.Do<ChangesResult>(new ReadChanges([KeyRange.All], 2)).Changes;
            Assert.Equal(keys.Select(Convert.ToHexString).Concat(sorted), changes.Select(static one => Hex(one.Key)));
        });

    [Fact]
    public void A_scan_continues_after_the_longest_keys()
    {
        var store = Begun();
        string[] keys = ["a".PadRight(4096, '\udcff'), "b", new('\udcff', 4096)];
        Array.ForEach(keys, key => store.Put(key));

        Assert.Equal(keys, OneByOne(store, KeyRange.All).Take(4));
    }

    [Fact]
    public void Without_its_wrapper_a_binary_key_is_rejected_as_in_the_logs_of_earlier_releases()
    {
        Command[] commands =
        [
            new Get(Key), new GetHistory(Key), new Delete(Key), new Set(Key, default), new Put(Key, default),
            new CompareAndSet(Key, null, default), new Transact([new Get("a"), new Set(Key, default)]),
            new Conditional([], [new Conditional([], [], [new Put(Key, default)])], []),
        ];
        foreach (var command in commands)
        {
            var (store, body) = (Begun(), Body(command));
            Assert.Null(store.Send(command).Error);
            byte[][] earlier = [body[StoreBodies.LargeBytes..], [(byte)StoreCode.Large, .. body[1..]]];
            Assert.All(earlier, bytes => Assert.Equal(
                "a key is UTF-8 text; this one is not",
                Assert.Throws<InvalidCommandException>(() => store.Execute(bytes, new WireWriter())).Message));
        }
    }

    [Fact]
    public void The_stored_command_and_snapshot_keep_their_bytes()
    {
        const string Snapshot = "01000304000000000001026BFD010176";
        var (store, set) = (new KeyValueStore(), new Set(Key, Bytes("v")));
        Assert.Equal("21E31B76A940CD5802026BFD0176", Convert.ToHexString(Body(set)));
        store.Send(set);
        Assert.Equal(Snapshot, Convert.ToHexString(store.Snapshot()));

        store.ReadSnapshot(Convert.FromHexString(Snapshot));
        Assert.Equal(Bytes("v"), store.Send(new Get(Key)).Value?.ToArray());
    }

    [Fact]
    public void Only_a_page_with_a_binary_key_has_the_flag_that_earlier_clients_reject()
    {
        var store = Begun();
        store.Put("a");
        store.Put(Key);

        Assert.Equal((2, 1), (FlagsOf(limit: 2), FlagsOf(limit: 1)));

        int FlagsOf(int limit)
        {
            var result = new WireWriter();
            store.Execute(Body(new Scan(KeyRange.All) { Limit = limit }), result);
            return result.WrittenSpan[^1];
        }
    }

    private static string Hex(string key) => Convert.ToHexString(KeyEncoding.GetBytes(key));

    private static IEnumerable<string> OneByOne(KeyValueStore store, KeyRange range)
    {
        while (store.Do<ScanResult>(new Scan(range) { Limit = 1 }).Entries is [var entry])
        {
            yield return entry.Key;
            range = range.After(entry.Key);
        }
    }
}
