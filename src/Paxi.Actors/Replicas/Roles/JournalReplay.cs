using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Rebuilds the key-value store from the journal of one replica, for a backup without a quorum. It needs no roles, no
/// network and no configuration file, and it writes nothing. <see cref="IProtocol.Replay"/> reads the tables.
/// <para>
/// Votes are executed as if they were decided, because the last acknowledged writes are often only votes here. A new
/// leader that heard from this replica alone would choose the same values.
/// </para>
/// </summary>
public sealed class JournalReplay
{
    private readonly List<KeyValueStore> _stores = [];

    private JournalReplay(IJournalStore journal, JournalIdentity identity)
    {
        (Journal, Identity) = (journal, identity);
        var lines = identity.Settings.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static setting => setting.Split('=', 2))
            .Select(static pair => $"{pair[0]} = {SettingsLoader.Quote(pair[^1])}");
        Settings = Reference.Section(ConfigurationFactory.ParseString(string.Join('\n', lines)));
        Epoch = EpochJournal.Find(journal);
        ClusterId = Epoch?.Identity?.ToString();
    }

    /// <summary>The journal to read.</summary>
    internal IJournalStore Journal { get; }

    /// <summary>The replica and the protocol that wrote the journal.</summary>
    internal JournalIdentity Identity { get; }

    /// <summary>The section <c>paxi</c>: the settings that the journal was written with, and defaults.</summary>
    internal Config Settings { get; }

    /// <summary>The ID of the cluster; null if the journal has none.</summary>
    internal string? ClusterId { get; }

    /// <summary>The number of executed log entries that the journal does not mark as decided.</summary>
    internal long Undecided { get; set; }

    /// <summary>The number of log entries that were not executed because an entry before them is missing.</summary>
    internal long Skipped { get; set; }

    /// <summary>Whether a log was executed only up to an entry that cannot be read.</summary>
    internal bool HasDamagedEntry { get; set; }

    /// <summary>A warning, in full sentences, about other data that a single replica may lack; or null.</summary>
    internal string? Limitation { get; set; }

    /// <summary>The number of keys that have a value.</summary>
    internal long Count => _stores.Sum(static store => (long)store.Count);

    /// <summary>The revision of the result; 0 for a store without revisions.</summary>
    internal long Revision => _stores is [var only] ? only.Notification.Revision : 0;

    /// <summary>The newest epoch in the journal; null if it has none.</summary>
    internal Epoch? Epoch { get; }

    /// <summary>The highest revision of any existing key, for a store with per-key revisions.</summary>
    internal long HighestKeyRevision => _stores
        .SelectMany(static store => store.Keys().Select(key => store.RevisionOf(key).Mod)).DefaultIfEmpty().Max();

    /// <summary>Replays a journal. Nothing may write to it during the call.</summary>
    /// <exception cref="JournalException">The journal is damaged, or holds a custom state machine.</exception>
    /// <exception cref="NotSupportedException">The protocol cannot replay its journal.</exception>
    internal static JournalReplay Run(IProtocol protocol, IJournalStore journal, JournalIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(identity);
        if (InitialStateJournal.IsInstalling(journal))
        {
            throw new JournalException("the replica has not finished a restore; start it, or use the restored file");
        }

        try
        {
            var replay = new JournalReplay(journal, identity);
            protocol.Replay(replay);
            return replay;
        }
        catch (Exception damage) when (damage is WireFormatException or InvalidCommandException or FormatException)
        {
            throw new JournalException(
                $"the journal of {identity} cannot be read as a key-value store: {damage.Message}", damage);
        }
    }

    /// <summary>Creates an empty store that is not part of the result.</summary>
    internal KeyValueStore CreateStore() => new(Settings.GetInt("store.max-versions"));

    /// <summary>Creates an empty store whose keys are part of the result. No key may be in two of them.</summary>
    internal KeyValueStore AddStore()
    {
        _stores.Add(CreateStore());
        return _stores[^1];
    }

    /// <summary>Adds the result of a protocol that keeps the last write of each key instead of a state.</summary>
    /// <param name="writes">One command for each key; empty for a key that was deleted.</param>
    internal void AddLastWrites(IEnumerable<ReadOnlyMemory<byte>> writes)
    {
        var (store, result) = (AddStore(), new WireWriter());
        store.OrderEachObject();
        foreach (var write in writes.Where(static write => !write.IsEmpty))
        {
            result.Clear();
            store.Execute(write.Span, result.Buffer);
        }
    }

    /// <summary>Every key with its newest value, and its lease or 0.</summary>
    internal IEnumerable<(string Key, byte[] Value, long Lease)> Entries() => _stores.SelectMany(static store =>
        store.Keys().Select(key =>
        {
            var (value, lease) = store.Newest(key);
            return (KeyEncoding.GetString(key.Span), value, lease);
        }));

    /// <summary>Only a replay with a single store has leases that keys can share.</summary>
    internal TimeSpan TimeToLiveOf(long lease) => _stores[0].TimeToLiveOf(lease);

    /// <summary>The revision in which a key was created; 0 without a total order.</summary>
    internal long CreateRevisionOf(string key) => _stores[0].CreateRevisionOf(KeyEncoding.GetBytes(key));
}

/// <summary>
/// Asks a replica to write the state that it has only in memory to its journal. The replica sends this message back
/// when that is durable, or at once if it has no such state. No answer comes if its roles stop meanwhile.
/// </summary>
internal sealed record CheckpointRequest : Akka.Actor.INoSerializationVerificationNeeded
{
    /// <summary>Whether a compaction follows, so that the role should also delete every record that it can.</summary>
    public bool Compacts { get; init; }

    /// <summary>Whether no deleted value may remain, so that the log keeps no entries for lagging peers.</summary>
    internal bool Erases { get; init; }
}
