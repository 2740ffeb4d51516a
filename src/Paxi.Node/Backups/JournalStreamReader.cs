using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Paxi.Actors.Journal;

namespace Paxi.Node.Backups;

/// <summary>Reads the records of a <see cref="JournalStream"/>.</summary>
/// <param name="body">This instance owns it.</param>
internal sealed class JournalStreamReader(Stream body) : IDisposable
{
    /// <summary>The size limit of a key or value, which is far above any record that a replica writes.</summary>
    private const int MaxBytes = 256 << 20;

    private readonly PipeReader _body = PipeReader.Create(body, new StreamPipeReaderOptions(bufferSize: 64 << 10));

    /// <summary>The size of all keys and values that were read.</summary>
    public long RecordBytes { get; private set; }

    /// <summary>Waits for the next record or the end, and adds all records that have arrived.</summary>
    /// <returns>False at the end of a complete journal.</returns>
    /// <exception cref="IOException">The body is cut or malformed, or the replica reports a problem.</exception>
    public async Task<bool> ReadAsync(List<JournalWrite> records, CancellationToken cancellation)
    {
        for (var count = records.Count; records.Count == count;)
        {
            var read = await _body.ReadAsync(cancellation);
            var hasEnded = TakeRecords(read.Buffer, records, out var consumed);
            _body.AdvanceTo(consumed, read.Buffer.End);
            if (hasEnded)
            {
                return false;
            }

            if (read.IsCompleted)
            {
                throw new EndOfStreamException();
            }
        }

        return true;
    }

    public void Dispose() => _body.Complete();

    /// <returns>Whether the bytes include the end.</returns>
    private bool TakeRecords(ReadOnlySequence<byte> arrived, List<JournalWrite> records, out SequencePosition consumed)
    {
        var reader = new SequenceReader<byte>(arrived);
        Span<byte> head = stackalloc byte[JournalStream.HeadBytes];
        for (consumed = reader.Position; reader.TryCopyTo(head); consumed = reader.Position)
        {
            var keyLength = BinaryPrimitives.ReadInt32LittleEndian(head[2..]);
            var valueLength = BinaryPrimitives.ReadInt32LittleEndian(head[6..]);
            if (head[0] > 1 || keyLength is < 0 or > MaxBytes || valueLength is < 0 or > MaxBytes)
            {
                throw new IOException("its answer is not a journal");
            }

            reader.Advance(JournalStream.HeadBytes);
            if (reader.Remaining < keyLength + valueLength)
            {
                return false;
            }

            var bytes = new byte[keyLength + valueLength];
            _ = reader.TryCopyTo(bytes);
            reader.Advance(bytes.Length);
            if (head[0] == 0)
            {
                return bytes.Length == 0 ? true : throw new IOException(Encoding.UTF8.GetString(bytes));
            }

            RecordBytes += bytes.Length;
            records.Add(JournalWrite.Put(head[1], bytes.AsMemory(0, keyLength), bytes.AsMemory(keyLength)));
        }

        return false;
    }
}
