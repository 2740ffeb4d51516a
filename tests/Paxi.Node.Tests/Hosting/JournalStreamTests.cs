using System.Buffers;
using Paxi.Actors.Journal;
using Paxi.Node.Backups;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class JournalStreamTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4097)]
    [InlineData(int.MaxValue)]
    public async Task Records_are_read_as_written_however_the_bytes_arrive(int bytesAtOnce)
    {
        var random = new Random(1);
        int[] lengths = [0, 1, 70_000, 180, 0, 9];
        var written = Array.ConvertAll(lengths, length =>
            JournalWrite.Put((byte)(length % 2), "key"u8.ToArray(), random.GetItems<byte>([0, 1, 2], length)));

        var read = await ReadAsync(Encode(written, problem: null), bytesAtOnce);

        Assert.Equal(written.Select(Show), read.Select(Show));

        static string Show(JournalWrite record) =>
            $"{record.Table} {Convert.ToHexString(record.Key.Span)} {Convert.ToHexString(record.Value.Span)}";
    }

    [Fact]
    public async Task A_body_that_is_cut_anywhere_is_refused()
    {
        var bytes = Encode([JournalWrite.Put(0, "key"u8.ToArray(), "value"u8.ToArray())], problem: null);
        for (var length = 0; length < bytes.Length; length++)
        {
            var cut = bytes[..length];
            await Assert.ThrowsAsync<EndOfStreamException>(() => ReadAsync(cut, bytesAtOnce: 4));
        }
    }

    [Fact]
    public async Task The_problem_at_the_end_is_reported()
    {
        var failure = await Assert.ThrowsAsync<IOException>(() => ReadAsync(Encode([], "it stops"), bytesAtOnce: 4));

        Assert.Equal("it stops", failure.Message);
    }

    private static byte[] Encode(JournalWrite[] records, string? problem)
    {
        var body = new ArrayBufferWriter<byte>();
        Array.ForEach(records, record => JournalStream.Write(body, record));
        JournalStream.WriteEnd(body, problem);
        return body.WrittenSpan.ToArray();
    }

    private static async Task<List<JournalWrite>> ReadAsync(byte[] bytes, int bytesAtOnce)
    {
        using var stream = new ShortReads(bytes, bytesAtOnce);
        using var reader = new JournalStreamReader(stream);
        var records = new List<JournalWrite>();
        for (var hasMore = true; hasMore;)
        {
            hasMore = await reader.ReadAsync(records, CancellationToken.None);
        }

        return records;
    }

    private sealed class ShortReads(byte[] bytes, int bytesAtOnce) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, bytesAtOnce)], cancellationToken);
    }
}
