using System.Security.Cryptography;
using CsCheck;
using Paxi.Node.Migration;
using Paxi.Tests;
using Xunit;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Paxi.Node.Tests.Migration;

/// <summary>The reader of etcd's database, with files of the installed etcd that are then damaged.</summary>
[Trait("Category", "etcd-users")]
public sealed class EtcdSnapshotTests
{
    private static readonly int PageBytes = Environment.SystemPageSize;

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_damaged_snapshot_is_refused()
    {
        var file = (await EtcdSamples.GetAsync()).Small.File;
        ByteEdit.Any.Array[1, 3].ForAll(1000, edits =>
        {
            var edited = ByteEdit.Apply(file, edits);
            if (!edited.AsSpan().SequenceEqual(file) && edited.Length != file.Length - SHA256.HashSizeInBytes)
            {
                Assert.Throws<InvalidDataException>(() => Read(edited));
            }
        });
    }

    /// <summary>Without a checksum, damage to a value or to a free page cannot be noticed.</summary>
    [ProgramFact("etcd", "etcdctl")]
    public async Task A_damaged_database_is_refused_or_read_with_memory_in_proportion_to_its_size()
    {
        var (file, refused) = (await DatabaseAsync(), 0);
        EditKind[] kinds = [EditKind.FlipBit, EditKind.Replace, EditKind.Saturate, EditKind.SmallNumber];
        var inHeader = Gen.Select(ByteEdit.Within(64, kinds), Gen.Int[0, (file.Length / PageBytes) - 1],
            static (edit, page) => edit with { Position = (page * PageBytes) + edit.Position });
        Gen.OneOf(inHeader, ByteEdit.Within(file.Length, kinds)).Array[1, 4].ForAll(2000, edits =>
        {
            var edited = ByteEdit.Apply(file, edits);
            var before = GC.GetAllocatedBytesForCurrentThread();
            var fault = Record.Exception(() => Read(edited));
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 40L * file.Length);
            if (fault is not null)
            {
                Assert.IsType<InvalidDataException>(fault);
                refused++;
            }
        });
        Assert.InRange(refused, 200, 1999);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_database_that_is_cut_at_any_page_is_refused()
    {
        var file = await DatabaseAsync();
        for (var length = 0; length < file.Length; length += PageBytes)
        {
            Assert.Throws<InvalidDataException>(() => Read(file[..length]));
        }
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_page_that_refers_to_itself_is_refused()
    {
        var file = await DatabaseAsync();
        for (var page = 2; page < file.Length / PageBytes; page++)
        {
            if (ReadUInt16LittleEndian(file.AsSpan((page * PageBytes) + 8)) == 1)
            {
                WriteInt64LittleEndian(file.AsSpan((page * PageBytes) + 24), page);
            }
        }

        Assert.Contains("as in a cycle", Refusal(file), StringComparison.Ordinal);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_database_of_a_later_etcd_is_refused()
    {
        var file = await DatabaseAsync();
        Replace(file, "clusterVersion3."u8, "clusterVersion3.7"u8);
        Assert.NotEmpty(Read(file));
        Replace(file, "clusterVersion3."u8, "clusterVersion3.8"u8);
        Assert.Contains("of etcd 3.8, and only those up to 3.7", Refusal(file), StringComparison.Ordinal);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task Keys_whose_lease_is_missing_are_kept_without_one()
    {
        var (file, keys) = (await DatabaseAsync(), (await EtcdSamples.GetAsync()).Small.Keys);

        // This changes the ID 0x1234 to 0x1235, in the key of the lease and in its record.
        Replace(file, [0, 0x12, 0x34, 0x08, 0xB4, 0x24], [0, 0x12, 0x35, 0x08, 0xB5, 0x24]);
        var leased = $" {EtcdSamples.Lease} ";
        Assert.Equal(
            keys.Count(key => key.Contains(leased, StringComparison.Ordinal)),
            new EtcdSnapshot(new MemoryStream(file)).Orphans);
        Assert.Equal(
            keys.Select(key => key.Replace(leased, " 0 ", StringComparison.Ordinal)).Order(), Read(file).Order());
    }

    private static async Task<byte[]> DatabaseAsync() =>
        (await EtcdSamples.GetAsync()).Small.File[..^SHA256.HashSizeInBytes];

    private static string Refusal(byte[] file) => Assert.Throws<InvalidDataException>(() => Read(file)).Message;

    private static string[] Read(byte[] file)
    {
        var snapshot = new EtcdSnapshot(new MemoryStream(file));
        return [.. snapshot.Leases.Keys.Append(0).SelectMany(snapshot.EntriesOf).Select(EtcdSamples.Describe)];
    }

    /// <summary>Replaces every occurrence, because free pages hold old copies.</summary>
    private static void Replace(Span<byte> file, ReadOnlySpan<byte> old, ReadOnlySpan<byte> with)
    {
        for (int at; (at = file.IndexOf(old)) >= 0; file = file[(at + with.Length)..])
        {
            with.CopyTo(file[at..]);
        }
    }
}
