using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Removes the reads from batches, because they need not be agreed on, stored or sent to other replicas.
/// </summary>
/// <param name="machine">Used only to identify reads.</param>
internal sealed class ReadFilter(IStateMachine machine)
{
    private readonly List<(long Sequence, ReadOnlyMemory<byte> Body)> _kept = [];

    /// <summary>
    /// The batch without its read-only commands, and without the blocks that become empty. Returns the same instance if
    /// it has no reads, and <see cref="Batch.NoOp"/> if it has only reads.
    /// </summary>
    public Batch WithoutReads(Batch batch)
    {
        var writes = CountWrites(batch);
        if (writes == 0)
        {
            return Batch.NoOp;
        }

        return writes == batch.Count ? batch : Filter(batch, writes, reads: false);
    }

    /// <summary>Whether it has read-only commands alone.</summary>
    public bool IsReadOnly(Batch batch)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (!IsRead(in reader))
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <summary>
    /// Splits a client's block, for a protocol that handles reads and writes separately. A part is
    /// <see cref="Batch.NoOp"/> if it has no commands, and the same instance if it has all of them.
    /// </summary>
    public (Batch Reads, Batch Writes) Split(Batch block)
    {
        var writes = CountWrites(block);
        if (writes == 0)
        {
            return (block, Batch.NoOp);
        }

        if (writes == block.Count)
        {
            return (Batch.NoOp, block);
        }

        return (block.Part(Filter(block, block.Count - writes, reads: true)),
            block.Part(Filter(block, writes, reads: false)));
    }

    private Batch Filter(Batch batch, int count, bool reads)
    {
        var writer = new WireWriter(batch.Payload.Length);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (IsRead(in reader) == reads)
                {
                    _kept.Add((reader.Sequence, reader.Body));
                }
            }

            if (_kept.Count > 0)
            {
                BatchWriter.WriteBlock(reader.Session, reader.Lowest, _kept, writer);
                _kept.Clear();
            }
        }

        return new Batch(count, writer.WrittenMemory);
    }

    private int CountWrites(Batch batch)
    {
        var writes = 0;
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                writes += IsRead(in reader) ? 0 : 1;
            }
        }

        return writes;
    }

    /// <summary>An empty body opens a session, so it is not a read.</summary>
    private bool IsRead(in BatchReader command) =>
        !command.Body.IsEmpty && command.Session != Batch.OwnSession && machine.IsReadOnly(command.Body.Span);
}
