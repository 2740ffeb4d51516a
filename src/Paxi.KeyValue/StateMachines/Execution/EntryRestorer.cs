using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Executes <see cref="RestoreEntries"/>, which imports keys with their original revisions.</summary>
internal static class EntryRestorer
{
    /// <exception cref="InvalidCommandException">The command is rejected and had no effect.</exception>
    public static void Execute(RestoreEntries restore, MvccStore store, Retention retention, long maxBytes)
    {
        if (store.Revision == 0)
        {
            throw StoreRefusals.Of(StoreFault.NotBegun, StoreRefusals.NotBegun);
        }

        var entries = restore.Entries
            .Where(entry => entry.Lease == 0 || store.Leases.Find(entry.Lease) >= 0)
            .Select(static entry => (Key: KeyEncoding.GetBytes(entry.Key), Entry: entry))
            .ToList();
        CheckRoom(entries, store, maxBytes);
        store.RangeSnapshots.FailAll("a restore has replaced keys");
        foreach (var (key, entry) in entries)
        {
            var metadata = new KeyMetadata(entry.CreateRevision, entry.ModRevision, entry.Version, entry.Lease);
            store.Restore(key, new KeyState(metadata, entry.Value.Span));
        }

        // In a store that is ahead, the skipped revision ends the watches that are up to date.
        store.SkipTo(store.Revision <= restore.Revision ? restore.Revision : store.Revision + 2);

        // That revision can be read, but its own changes are unknown, so no watch may start at it.
        retention.ResetRevision = store.Revision + 1;
    }

    private static void CheckRoom(List<(byte[] Key, StoreEntry Entry)> entries, MvccStore store, long maxBytes)
    {
        var (bytes, attached) = (store.Bytes, new Dictionary<long, int>());
        foreach (var (key, entry) in entries)
        {
            var lease = entry.Lease;
            bytes += BufferWriting.SizeOfBytes(key.Length) + BufferWriting.SizeOfBytes(entry.Value.Length);
            if (lease == 0 || store.StateOf(store.Keys.Find(key, out _)).Metadata.Lease == lease)
            {
                continue;
            }

            attached[lease] = attached.GetValueOrDefault(lease, store.Leases.KeyCount(store.Leases.Find(lease))) + 1;
            if (attached[lease] > StoreLimits.LeaseKeys)
            {
                throw store.Refusal(
                    StoreFault.TooLarge, $"a lease has at most {StoreLimits.LeaseKeys} keys; lease {lease:x} has more");
            }
        }

        if (bytes > maxBytes)
        {
            throw store.Refusal(StoreFault.Full, $"{KeyValueLimits.Content(maxBytes)}");
        }
    }
}
