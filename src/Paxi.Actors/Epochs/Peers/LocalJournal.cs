using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>The ID and age of this replica's journal, and the messages that describe it to peers.</summary>
internal sealed class LocalJournal(IEpochHost host, IEpochState state, IJournalStore store, Random random)
{
    private long _created;

    public ulong Id { get; private set; }

    /// <summary>
    /// Whether the ID is on disk. No peer may learn it earlier, or a voter could be known by an ID that a crash erased.
    /// </summary>
    public bool IsDurable { get; private set; }

    /// <summary>Reads the ID from the journal, or generates and stores one.</summary>
    /// <param name="supported">The features that this replica offers to a cluster that it bootstraps.</param>
    public void Start(BootstrapFeatures supported = default)
    {
        Id = EpochJournal.FindId(store);
        _created = EpochJournal.FindCreated(store);
        IsDurable = Id != 0;
        if (!IsDurable)
        {
            Id = supported.NewId(random);

            // An existing journal without an ID gets one now, but its age is unknown.
            _created = state.IsNew ? Math.Max(0, host.WallClock.ToUnixTimeSeconds()) : 0;
            host.Persist([EpochJournal.Named(Id), EpochJournal.Created(_created)], IdStored.Instance);
        }
    }

    public void MarkDurable() => IsDurable = true;

    public EpochIdentity Identity() => new(state.Self, state.Held?.Identity?.Id ?? 0, Id)
    {
        Number = state.Number,
        Voters = !state.IsNew && state.Current.Members.Contains(state.Self) ? state.Current.Voters.Length : 0,
    };

    public JournalSummary Summary() => new(state.Self, _created, (store as RocksDbJournalStore)?.DiskBytes() ?? 0);

    public sealed record IdStored : INoSerializationVerificationNeeded
    {
        public static readonly IdStored Instance = new();
    }
}
