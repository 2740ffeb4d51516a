using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The transactions that are known to be committed while a lost zone is removed. Their parts take effect when the
/// survivors rewrite their journals, so all survivors must have the same ones.
/// <para>
/// Below level 8, an object's slot determines its receipts, and each survivor reads those. From level 8 on, equal slots
/// may have different receipts (rule 7 in TransactionMessages.cs). So each survivor stores the IDs of its receipts
/// before its roles start in the joint epoch, and then copies the IDs of all others (CommitExchange.cs). It collects
/// them only once in that epoch, so whatever it sends later is in the union of the collected IDs, which all end with.
/// IDs that remain after a rollback are still true, and become part of the next union.
/// </para>
/// <code>
/// table 8   0                             (LossJournal.cs)
///           1, start u64, number varint   (empty)                   a committed transaction
///           2                             format (1), joint epoch   the last epoch in which the IDs were collected
/// </code>
/// </summary>
internal static class CommitJournal
{
    public const byte Table = 8;

    private const byte Format = 1;

    private static readonly byte[] s_commitsStart = [1];
    private static readonly byte[] s_collectedKey = [2];
    private static readonly byte[] s_collectedEnd = [3];

    public static JournalWrite DeleteAll => JournalWrite.DeleteRange(Table, s_commitsStart, s_collectedKey);

    /// <summary>Whether this is a joint epoch in which the survivors collect and exchange the IDs.</summary>
    public static bool IsExchangedIn(Epoch epoch) =>
        epoch is { Level: >= Epoch.LocalReceiptsLevel, Generation.PendingLoss.RestoresAny: true };

    public static JournalWrite Put(TransactionId id) => JournalWrite.Put(Table, KeyOf(id), default);

    public static bool Contains(IJournalStore store, TransactionId id) =>
        store.ReadRange(Table, KeyOf(id), (byte[])[.. KeyOf(id), 0], waits: true).Any();

    /// <summary>Reads the durable IDs in the order of their keys, which begins with the default ID.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<TransactionId> Read(IJournalStore store, TransactionId first) =>
        store.ReadRange(Table, KeyOf(first), s_collectedKey, waits: false).Select(static record => IdOf(record.Key));

    /// <summary>Whether the IDs replace the receipts in this removal. The current level may be higher.</summary>
    /// <exception cref="WireFormatException">The record is damaged.</exception>
    public static bool IsCollected(IJournalStore store, ZoneLoss loss)
    {
        foreach (var (_, value) in store.ReadRange(Table, s_collectedKey, s_collectedEnd, waits: true))
        {
            var reader = new WireReader(value);
            var format = reader.Byte();
            return format == Format
                ? reader.VarInt() == loss.JointEpoch
                : throw new WireFormatException($"its record has the unknown format {format}; upgrade this replica");
        }

        return false;
    }

    /// <summary>The writes that collect the IDs; none if this epoch needs none, or has them already.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IReadOnlyList<JournalWrite> Prepare(IJournalStore store, Epoch epoch)
    {
        try
        {
            if (!IsExchangedIn(epoch) || IsCollected(store, epoch.Generation.PendingLoss!))
            {
                return [];
            }

            var writer = new WireWriter();
            writer.Byte(Format);
            writer.VarInt(epoch.Number);
            var ids = FindNeeded(store, epoch.Generation.PendingLoss!);
            return [.. ids.Select(Put), JournalWrite.Put(Table, s_collectedKey, writer.WrittenMemory)];
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the receipts of transactions cannot be read: {damage.Message}", damage);
        }
    }

    /// <summary>
    /// The IDs of the receipts that name a slot which this journal does not cover. The others can be very many, because
    /// forgetting writes nothing. All survivors will cover the slots that they name, and the first object's receipt
    /// names all other parts. That receipt is missing only if the object's state was copied from the lost zone.
    /// </summary>
    private static IEnumerable<TransactionId> FindNeeded(IJournalStore store, ZoneLoss loss)
    {
        var covered = new Dictionary<ObjectKey, long>();
        var receipts = new List<(TransactionId Id, IReadOnlyList<Place> Named)>();
        foreach (var (place, state) in WPaxosJournal.ReadStates(store))
        {
            covered[place.Object] = place.Slot;
            if (loss.Restores(place.Object))
            {
                var stored = WPaxosWire.ReadHeader(state).Header.Receipts;
                receipts.AddRange(stored.Select(static receipt => (receipt.Id, receipt.Others)));
            }
        }

        foreach (var executed in JournalLogs.ReadExecuted(store).SelectMany(static record => record.Items))
        {
            var (key, _, slot) = executed.Place;
            covered[key] = Math.Max(slot, covered.GetValueOrDefault(key));
            if (executed.Share is { Kind: ShareKind.Part } part && loss.Restores(key))
            {
                receipts.Add((part.Id, part.Places));
            }
        }

        return receipts.Where(receipt => receipt.Named.Any(IsUncovered)).Select(static one => one.Id).Distinct();

        bool IsUncovered(Place place) => covered.GetValueOrDefault(place.Object) < place.Slot;
    }

    private static byte[] KeyOf(TransactionId id)
    {
        var writer = new WireWriter();
        writer.Raw(s_commitsStart);
        WPaxosWire.WriteId(id, writer);
        return writer.ToArray();
    }

    private static TransactionId IdOf(byte[] key)
    {
        try
        {
            var reader = new WireReader(key.AsMemory(s_commitsStart.Length));
            return WPaxosWire.ReadId(ref reader);
        }
        catch (WireFormatException damage)
        {
            throw new JournalException(
                $"record {Convert.ToHexString(key)} of table {Table} in the journal cannot be read: {damage.Message}",
                damage);
        }
    }
}
