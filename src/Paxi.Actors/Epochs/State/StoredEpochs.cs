using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <summary>Reads the epoch from the journal of a replica that is not running.</summary>
internal static class StoredEpochs
{
    extension(Epoch)
    {
        /// <summary>The newest epoch that a journal holds; null if it has never been part of a cluster.</summary>
        /// <exception cref="JournalException">The record cannot be read.</exception>
        public static Epoch? StoredIn(IJournalStore store) =>
            EpochJournal.Find(store ?? throw new ArgumentNullException(nameof(store)));
    }
}
