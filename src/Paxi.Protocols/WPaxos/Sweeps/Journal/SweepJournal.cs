using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using static Paxi.Actors.Journal.SweepRecords;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Stores the lists of dead keys that sweeps erase, and erases those keys from the journal before an epoch's roles
/// start. A seal is this voter's durable agreement to a list. SweepMessages.cs describes the protocol, and
/// SweepRecords.cs the format.
/// </summary>
internal static class SweepJournal
{
    public const byte ListTable = 5;

    /// <summary>Deleted ranges slow down RocksDB's reads, so up to this many votes are deleted one by one.</summary>
    private const int MaxSingleVotes = 16;

    /// <summary>
    /// The lists of missed sweeps are read into memory up to this size. Longer ones are filtered by the stored keys,
    /// because this replica has never stored most of their keys.
    /// </summary>
    private const int MaxLoadedBytes = 4 << 20;

    private static readonly byte[] s_nextSessionsKey = "next"u8.ToArray();

    public static JournalWrite Listed(int step, IEnumerable<FrozenLog> logs) =>
        Put(ListTable, JournalKey.Of(step), writer =>
        {
            foreach (var log in logs)
            {
                WPaxosWire.WriteObject(log.Key, writer);
                writer.VarInt(log.Truncated);
                writer.VarInt(log.Last);
            }
        });

    public static JournalWrite[] Sealed(Epoch current, ulong sweep, ErasedSessions next) =>
    [
        Put(RecordTable, SealKey, writer =>
        {
            writer.VarInt(current.Number + 1);
            writer.UInt64(sweep);
        }),
        Put(RecordTable, s_nextSessionsKey, next.Write),
    ];

    public static JournalWrite Sessions(ErasedSessions sessions) => Put(RecordTable, SessionsKey, sessions.Write);

    /// <summary>Deletes the list and its seal.</summary>
    public static JournalWrite[] Discarded() =>
    [
        JournalWrite.DeleteRange(ListTable, JournalKey.Of(0), JournalKey.Of(long.MaxValue)),
        JournalWrite.Delete(RecordTable, SealKey),
        JournalWrite.Delete(RecordTable, s_nextSessionsKey),
    ];

    public static IEnumerable<FrozenLog> ReadList(IJournalStore store) =>
        store.ReadDurable(ListTable).SelectMany(static record => Parse(record.Value, ReadLogs));

    /// <summary>
    /// Returns null if the replica has joined since the last sweep, and has not fetched the sessions.
    /// </summary>
    public static ErasedSessions? ReadSessions(IJournalStore store, Epoch epoch) =>
        epoch.Generation.SweptEpoch == 0 ? ErasedSessions.None : Find(store, SessionsKey, ErasedSessions.Read);

    /// <summary>The keys that <see cref="Prepare"/> will erase; null if it erases all, or too many to list.</summary>
    public static List<FrozenLog>? ErasedBy(IJournalStore store, KeyGeneration next)
    {
        var applied = ReadSwept(store);
        if (applied == next.SweptEpoch)
        {
            return [];
        }

        // This replica took part in the sweep, so it has the list.
        if (HasSealOf(store, next))
        {
            return [.. ReadList(store)];
        }

        return MissedBytes(store, applied, next.SweptEpoch) <= MaxLoadedBytes
            ? [.. ReadMissedKeys(store, applied, next.SweptEpoch)]
            : null;
    }

    /// <summary>The next writes that bring the journal to the epoch's last sweep; none if it is there.</summary>
    /// <param name="context">Provides the observer, which is notified if all objects are erased.</param>
    public static IReadOnlyList<JournalWrite> Prepare(
        IJournalStore store, Epoch epoch, Func<ReplicaContext>? context = null)
    {
        var (applied, swept) = (ReadSwept(store), epoch.Generation.SweptEpoch);
        if (applied == swept)
        {
            return !store.ReadDurable(ListTable).Any() || ReadSeal(store).Epoch == epoch.Number + 1 ? [] : Discarded();
        }

        if (HasSealOf(store, epoch.Generation))
        {
            return EraseSealed(store, applied, epoch.Generation);
        }

        if (MissedBytes(store, applied, swept) is { } bytes)
        {
            return EraseMissed(store, applied, swept, areMany: bytes > MaxLoadedBytes);
        }

        if (context?.Invoke() is { } replica)
        {
            replica.Observer.ErasesAll(replica.Self);
        }

        // The replica was not a voter at that sweep. It does not know the erased keys, and would bring them back.
        return [.. WPaxosJournal.EraseAll(store), JournalWrite.Delete(RecordTable, SessionsKey), .. MarkApplied(swept)];
    }

    private static List<JournalWrite> EraseSealed(IJournalStore store, long applied, KeyGeneration next)
    {
        var (swept, parts) = (next.SweptEpoch, store.ReadDurable(ListTable).Take(2).ToList());
        var logs = parts.Take(1).SelectMany(static part => Parse(part.Value, ReadLogs)).ToList();
        List<JournalWrite> writes =
            [.. logs.SelectMany(Erase), .. JournalLogs.Erased(store, swept, logs.Select(static log => log.Key))];
        if (parts.Count > 1)
        {
            // Only a sweep that was stored at level 0 can have several parts.
            return [.. writes, JournalWrite.Delete(ListTable, parts[0].Key)];
        }

        var sessions = Find(store, s_nextSessionsKey, ErasedSessions.Read)
            ?? throw new JournalException($"the sweep of epoch {swept} in the journal lacks its sessions");
        writes.AddRange(next.SweepId == 0 ? [] : AddToHistory(new(swept, applied, parts[0].Value)));
        writes.AddRange([Sessions(sessions), AdvanceSynced(store, [swept]), .. MarkApplied(swept)]);
        return writes;
    }

    /// <summary>Erases all slots of the keys, because an absent voter may lag or have undecided votes.</summary>
    private static List<JournalWrite> EraseMissed(IJournalStore store, long applied, long swept, bool areMany)
    {
        var listed = ReadMissedKeys(store, applied, swept).Select(static log => log.Key);
        var keys = (areMany ? listed.Intersect(StoredKeys(store)) : listed).ToHashSet();
        return
        [
            .. keys.SelectMany(static key => Erase(new FrozenLog(key, 0, 0))),
            .. WPaxosJournal.ReadVotes(store).Where(vote => keys.Contains(vote.Place.Object))
                .Select(static vote => WPaxosJournal.DeleteVote(vote.Place.Object, vote.Place.Slot)),
            .. JournalLogs.Erased(store, swept, keys),
            Put(RecordTable, SessionsKey, writer => writer.Raw(ReadFetched(store).Sessions.Span)),
            AdvanceSynced(store, ReadIndex(store, applied, swept).Select(static list => list.Epoch)),
            .. MarkApplied(swept),
        ];
    }

    /// <summary>A key that was created in a range may have a vote and no promise.</summary>
    private static IEnumerable<ObjectKey> StoredKeys(IJournalStore store) =>
        WPaxosJournal.ReadPromises(store).Select(static promise => promise.Object)
            .Concat(WPaxosJournal.ReadVotes(store).Select(static vote => vote.Place.Object))
            .Concat(WPaxosJournal.ReadDurableSlots(store).Select(static place => place.Object));

    private static JournalWrite[] MarkApplied(long swept) =>
        [.. Discarded(), Put(RecordTable, SweptKey, writer => writer.VarInt(swept))];

    /// <summary>A sweep keeps the quorums, so a replica that had nothing to copy before it has nothing after.</summary>
    private static JournalWrite AdvanceSynced(IJournalStore store, IEnumerable<long> sweeps) => WPaxosJournal.Synced(
        sweeps.Aggregate(WPaxosJournal.ReadSynced(store), static (last, sweep) => last == sweep - 2 ? last + 1 : last));

    /// <summary>The size of the lists between the two sweeps; null unless all of them were fetched.</summary>
    private static long? MissedBytes(IJournalStore store, long applied, long swept)
    {
        var (last, bytes) = (applied, 0L);
        foreach (var list in ReadIndex(store, applied, swept).TakeWhile(list => list.Previous == last))
        {
            (last, bytes) = (list.Epoch, bytes + list.Bytes);
        }

        return last == swept && ReadFetched(store).Epoch >= swept ? bytes : null;
    }

    private static IEnumerable<FrozenLog> ReadMissedKeys(IJournalStore store, long applied, long swept) =>
        ReadHistory(store, applied, swept).SelectMany(static list => Parse(list.Keys, ReadLogs));

    private static IEnumerable<JournalWrite> Erase(FrozenLog log)
    {
        yield return JournalWrite.Delete(WPaxosJournal.PromiseTable, log.Key.Bytes);
        yield return JournalWrite.Delete(WPaxosJournal.StateTable, log.Key.Bytes);
        if (log.Last - log.Truncated > MaxSingleVotes)
        {
            yield return WPaxosJournal.DeleteVotes(log.Key, log.Last);
            yield break;
        }

        for (var slot = log.Truncated + 1; slot <= log.Last; slot++)
        {
            yield return WPaxosJournal.DeleteVote(log.Key, slot);
        }
    }

    private static List<FrozenLog> ReadLogs(ref WireReader reader)
    {
        var logs = new List<FrozenLog>();
        while (!reader.End)
        {
            logs.Add(new FrozenLog(WPaxosWire.ReadObject(ref reader), reader.VarInt(), reader.VarInt()));
        }

        return logs;
    }
}
