using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Blockchain;

/// <summary>
/// A miner's journal tables in addition to the log. BlockchainMessages.cs describes the protocol.
/// <code>
/// table 4   id       block    the blocks that are not final
/// table 5   height   id       the IDs of recent final blocks, except those fetched from a peer's log
/// table 6   0        votes
/// </code>
/// </summary>
internal static class BlockchainJournal
{
    public const byte BlockTable = 4;
    public const byte FinalTable = 5;
    public const byte VoteTable = 6;

    /// <summary>The IDs of final blocks are kept for at least this many heights, and at most twice as many.</summary>
    private const int RetainedHeights = 1 << 16;

    public static JournalWrite Put(Block block) =>
        JournalWrite.Put(BlockTable, Bytes(block.Id), new WireWriter().Block(block).WrittenMemory);

    public static JournalWrite Put(Votes votes) =>
        JournalWrite.Put(VoteTable, JournalKey.Of(0), new WireWriter().Votes(votes).WrittenMemory);

    public static JournalWrite Delete(Block block) => JournalWrite.Delete(BlockTable, Bytes(block.Id));

    public static JournalWrite Final(BlockId id) => JournalWrite.Put(FinalTable, JournalKey.Of(id.Height), Bytes(id));

    /// <summary>The writes that delete old IDs when the final height advances.</summary>
    public static JournalWrite[] Forget(long from, long to) => from / RetainedHeights == to / RetainedHeights ? []
        : [JournalWrite.DeleteRange(FinalTable, JournalKey.Of(0), JournalKey.Of(to - RetainedHeights + 1))];

    public static BlockId ReadFinal(IJournalStore store) => store.Read(FinalTable).Select(ReadId).LastOrDefault();

    /// <summary>Whether another block is known to be final at the height of this one.</summary>
    public static bool HasRival(IJournalStore store, BlockId id) =>
        store.ReadDurable(FinalTable, JournalKey.Of(id.Height)).Take(1).Select(ReadId)
            .Any(final => final.Height == id.Height && final != id);

    public static IEnumerable<Block> ReadBlocks(IJournalStore store) => store.Read(BlockTable).Select(static row =>
    {
        var reader = new WireReader(row.Value);
        return reader.Block();
    });

    public static Votes ReadVotes(IJournalStore store) => store.Read(VoteTable).Select(static row =>
    {
        var reader = new WireReader(row.Value);
        return reader.Votes();
    }).FirstOrDefault(new Votes(1, default));

    private static BlockId ReadId(KeyValuePair<byte[], byte[]> row)
    {
        var reader = new WireReader(row.Value);
        return reader.Id();
    }

    private static ReadOnlyMemory<byte> Bytes(BlockId id) => new WireWriter(40).Id(id).WrittenMemory;
}
