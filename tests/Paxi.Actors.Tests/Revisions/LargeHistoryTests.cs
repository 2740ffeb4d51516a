using System.Runtime.CompilerServices;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The history holds large values by reference, which must not show in its size or its encoding.</summary>
public sealed class LargeHistoryTests
{
    private const int ValueBytes = 100_000;
    private const int Writes = 40;

    private static readonly int[] Lengths =
        [0, 5, ChangeLog.MaxCopiedBytes, ChangeLog.MaxCopiedBytes + 1, 7000, PackedVersions.MaxBytes + 1, 20_000];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Changes_are_encoded_alike_whatever_the_size_of_their_values(int seed)
    {
        var (random, log) = (new Random(seed), new ChangeLog());
        List<(byte[] Whole, byte[] WithoutBefore)> expected = [([], [])];
        var last = Array.Empty<byte>();
        for (var revision = 2; revision < 400; revision++)
        {
            var (key, value) = (Bytes($"k{revision}"), Value(random));
            var after = random.Next(6) == 0 ? default : new KeyState(new KeyMetadata(1, revision, 2, 0), value);
            var replaced = random.Next(2) == 0 ? last : Value(random);
            var before = random.Next(4) == 0 ? default : new KeyState(KeyMetadata.First, replaced);
            var encoded = new WireWriter();
            encoded.VarInt(revision);
            encoded.Bytes(key);
            after.Write(encoded);
            var withoutBefore = encoded.ToArray();
            before.Write(encoded);
            expected.Add((encoded.ToArray(), withoutBefore));
            log.Append(revision, key, after, before, earlier: log.End - 1);
            last = value;
            switch (random.Next(30))
            {
                case < 3:
                    log.Truncate(Math.Max(log.First, log.End - random.Next(4)));
                    expected.RemoveRange((int)log.End, expected.Count - (int)log.End);
                    break;
                case 3:
                    log.Forget(random.NextInt64(log.First, log.End + 1));
                    break;
                case 4:
                    log.Drop(random.NextInt64(log.FirstRetained, log.First + 1));
                    break;
                case < 8:
                    AssertHolds(log, expected);
                    break;
            }
        }

        AssertHolds(log, expected);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Watches_and_reads_of_the_past_get_whole_values_also_from_a_snapshot()
    {
        var (random, store, restored) = (new Random(1), Begun(), new KeyValueStore());
        var values = Enumerable.Range(0, Writes).Select(_ => Value(random)).ToArray();
        foreach (var value in values)
        {
            store.Do<PutResult>(new Put("k", value));
        }

        restored.ReadSnapshot(store.Snapshot());
        Assert.Equal(store.Snapshot(), restored.Snapshot());
        foreach (var one in new[] { store, restored })
        {
            var read = new ReadChanges([KeyRange.Prefix("k")], 2);
            var changes = one.Do<ChangesResult>(read).Changes;
            Assert.Equal(values, changes.Select(static change => change.Entry!.Value.ToArray()));
            changes = one.Do<ChangesResult>(read with { WantsPrevious = true }).Changes;
            Assert.Equal(values[..^1], changes.Skip(1).Select(static change => change.Previous!.Value.ToArray()));
            Assert.Equal(values, Enumerable.Range(2, Writes).Select(revision =>
                one.Do<ScanResult>(new Scan(KeyRange.Prefix("k")) { Revision = revision }).Entries[0].Value.ToArray()));
        }
    }

    [Fact]
    public void A_captured_log_is_read_as_it_was_although_its_changes_are_dropped()
    {
        var (random, log) = (new Random(1), new ChangeLog());
        Append(1500);
        log.Forget(100);
        var expected = Concatenate(log.View().Read(log.First));

        log.IsCaptured = true;
        var captured = log.View().Read(log.First);
        log.Forget(1400);
        log.Drop(1400);
        Append(1500);

        Assert.True(expected.SequenceEqual(Concatenate(captured)));

        void Append(int changes)
        {
            for (; changes > 0; changes--)
            {
                // The second page has no large value.
                var value = log.End is > 500 and < 1100 ? [1] : Value(random);
                log.Append(log.End + 1, "k"u8, new KeyState(KeyMetadata.First, value), default, 0);
            }
        }
    }

    [Fact]
    public void The_history_and_the_versions_share_values_of_a_few_kilobytes()
    {
        const int Keys = 500, Length = 2048;
        var (store, result) = (Begun(), new WireWriter());
        var bodies = Enumerable.Range(0, 2 * Keys).Select(n => Body(new Put($"k{n % Keys}", new byte[Length])))
            .ToList();
        var before = GC.GetAllocatedBytesForCurrentThread();
        foreach (var body in bodies)
        {
            result.Clear();
            store.Execute(body, result);
        }

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / bodies.Count, Length, Length * 3 / 2);
    }

    [Fact]
    public void A_write_copies_a_large_value_once()
    {
        var (store, body) = (Begun(), Body(new Put("k", new byte[ValueBytes])));
        store.Execute(body, new WireWriter());
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var write = 0; write < Writes; write++)
        {
            store.Execute(body, new WireWriter());
        }

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / Writes, ValueBytes, ValueBytes * 3 / 2);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Dropped_changes_release_their_values(bool isWrittenDuringSnapshot, bool isInSnapshot)
    {
        var log = new ChangeLog { IsCaptured = isWrittenDuringSnapshot };
        var value = Append(log);
        if (isInSnapshot)
        {
            log.IsCaptured = true;
        }

        log.Forget(log.End);
        log.Drop(log.End);
        if (isInSnapshot)
        {
            log.IsCaptured = false;
        }

        GC.Collect();
        Assert.False(value.IsAlive);
        GC.KeepAlive(log);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference Append(ChangeLog log)
        {
            var array = new byte[ValueBytes];
            log.Append(2, "k"u8, new KeyState(KeyMetadata.First, array) { Array = array }, default, 0);
            return new WeakReference(array);
        }
    }

    private static void AssertHolds(ChangeLog log, List<(byte[] Whole, byte[] WithoutBefore)> expected)
    {
        var all = new WireWriter();
        for (var number = (int)log.First; number < log.End; number++)
        {
            all.Bytes(expected[number].Whole);
            AssertWrites(expected[number].Whole, log[number], withBefore: true);
            AssertWrites(expected[number].WithoutBefore, log[number], withBefore: false);
        }

        Assert.True(all.WrittenSpan.SequenceEqual(Concatenate(log.View().Read(log.First))));
        Assert.Equal(all.Length + ((log.End - log.First) * ChangeLog.Overhead), log.Bytes);
    }

    private static byte[] Concatenate(IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        var all = new WireWriter();
        foreach (var piece in pieces)
        {
            all.Raw(piece.Span);
        }

        return all.ToArray();
    }

    private static void AssertWrites(byte[] expected, Change change, bool withBefore)
    {
        var written = new WireWriter();
        change.Write(written, withBefore);
        Assert.True(written.WrittenSpan.SequenceEqual(expected));
        Assert.Equal(expected.Length, change.Size(withBefore));
    }

    private static byte[] Value(Random random)
    {
        var value = new byte[Lengths[random.Next(Lengths.Length)]];
        random.NextBytes(value);
        return value;
    }
}
