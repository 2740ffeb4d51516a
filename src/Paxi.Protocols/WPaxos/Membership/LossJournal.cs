using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Rewrites the journal after the removal of a lost zone (step 4 in LossPlanner.cs), one batch per instance. Each
/// affected object gets a checkpoint that includes its votes up to the first gap, and loses all votes. Each other
/// object gets one if it has slots in the executed log, which the last batch deletes.
/// <para>
/// The first batch determines the <see cref="SurvivingRecords"/> before any vote is deleted, and adds them to the
/// <see cref="CommitJournal"/> for the later batches. It reads only the affected objects, because the others may differ
/// between replicas. A two-phase commit has its commit record in its first object. Objects are rewritten in ascending
/// order, so that record is found before the prepare records (holds) in the other objects.
/// </para>
/// <code>
/// table 8   0   format (1), joint epoch, 0 | 1 next object   the progress
/// </code>
/// </summary>
internal sealed class LossJournal
{
    public const byte Table = CommitJournal.Table;

    private const byte Format = 1;
    private const int MaxObjects = 1024;
    private const int MaxBytes = 4 << 20;

    private static readonly byte[] s_progressKey = [0];
    private static readonly byte[] s_progressEnd = [1];

    private readonly IJournalStore _store;
    private readonly ZoneLoss _loss;
    private readonly ExecutedLogFold _durable;
    private readonly ObjectStates _states;
    private readonly VoteReplay _replay;
    private readonly List<JournalWrite> _writes = [];

    /// <summary>The objects with votes, in ascending order. Few objects have any, so this saves most seeks.</summary>
    private readonly List<ObjectKey> _voted;

    private long _bytes;

    private LossJournal(ReplicaContext context, ZoneLoss loss, StoredObjects stored)
    {
        (_durable, _voted) = stored;
        _states = VoteReplay.CreateStates(context);
        (_store, _loss, _replay) = (context.Store, loss, new VoteReplay(_states));
    }

    /// <inheritdoc cref="IProtocol.PrepareJournal"/>
    public static IReadOnlyList<JournalWrite> Prepare(IJournalStore store, Epoch epoch, Func<ReplicaContext> context)
    {
        try
        {
            if (epoch.Generation.LastLoss is not { } loss || ReadNext(store, loss) is not { } next)
            {
                return [];
            }

            // Every surviving voter has synced. Any other replica may have slots that they lack, so it starts empty.
            if (WPaxosJournal.ReadSynced(store) != loss.JointEpoch)
            {
                return [.. WPaxosJournal.EraseAll(store), CommitJournal.DeleteAll, Progress(loss, next: null)];
            }

            // A batch changes only objects before the next one, so what was read remains valid for later batches.
            var own = context();
            var stored = (StoredObjects)(own.JournalCache!.Value ??= new StoredObjects(
                new ExecutedLogFold(context(), next),
                [.. WPaxosJournal.ReadVotes(store).Select(static vote => vote.Place.Object).Distinct().Order()]));
            return new LossJournal(own, loss, stored).RewriteFrom(next);
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the keys of a lost zone cannot be restored: {damage.Message}", damage);
        }
    }

    /// <summary>The first object that is not rewritten yet; null if all are.</summary>
    private static ObjectKey? ReadNext(IJournalStore store, ZoneLoss loss)
    {
        foreach (var (_, value) in store.ReadRange(Table, s_progressKey, s_progressEnd, waits: true))
        {
            var reader = new WireReader(value);
            if (reader.Byte() is not Format and var format)
            {
                throw new WireFormatException($"its record has the unknown format {format}; upgrade this replica");
            }

            if (reader.VarInt() == loss.JointEpoch)
            {
                return reader.Bool() ? WPaxosWire.ReadObject(ref reader) : null;
            }
        }

        return default(ObjectKey);
    }

    private static JournalWrite Progress(ZoneLoss loss, ObjectKey? next)
    {
        var writer = new WireWriter();
        writer.Byte(Format);
        writer.VarInt(loss.JointEpoch);
        writer.Bool(next is not null);
        if (next is { } key)
        {
            WPaxosWire.WriteObject(key, writer);
        }

        return JournalWrite.Put(Table, s_progressKey, writer.WrittenMemory);
    }

    private List<JournalWrite> RewriteFrom(ObjectKey first)
    {
        if (first == default)
        {
            _replay.Committed.UnionWith(FindSurvivingRecords());
        }

        var count = 0;
        foreach (var (key, checkpoint) in ObjectsFrom(first))
        {
            if (count++ == MaxObjects || _bytes >= MaxBytes)
            {
                return [.. _writes, .. _replay.Committed.Select(CommitJournal.Put), Progress(_loss, key)];
            }

            if (_loss.Restores(key))
            {
                Rewrite(key, checkpoint);
            }
            else if (checkpoint is var (place, state) && NamesRestored(state))
            {
                _replay.Restore(place, state);
                WriteCheckpoint(place, _replay.Objects[key].Tie);
            }
            else if (_durable.IsLogged(key))
            {
                Add(_durable.CheckpointOf(key));
            }
        }

        return [.. _writes, .. ExecutedLogFold.Cut, CommitJournal.DeleteAll, Progress(_loss, next: null)];
    }

    private HashSet<TransactionId> FindSurvivingRecords()
    {
        var votes = WPaxosJournal.ReadVotes(_store).Where(vote => _loss.Restores(vote.Place.Object));
        var receipts = _durable.ReadStates().Where(stored => _loss.Restores(stored.Place.Object))
            .SelectMany(static stored => WPaxosWire.ReadHeader(stored.State).Header.Receipts);

        // If the survivors have exchanged IDs, their receipts may differ, and IsCommitted finds what those prove.
        var haveSameReceipts = !CommitJournal.IsCollected(_store, _loss);
        return SurvivingRecords.Find(
            votes.Select(static vote => vote.Proposal), StateOf, haveSameReceipts ? receipts : []);

        (long Slot, Share? Tie) StateOf(ObjectKey key) => _durable.FindState(key) is var (place, state)
            ? (place.Slot, WPaxosWire.ReadHeader(state).Header.Tie)
            : default;
    }

    /// <summary>Merges the checkpoints with the objects that have votes.</summary>
    private IEnumerable<(ObjectKey Key, (Place, ReadOnlyMemory<byte>)? Checkpoint)> ObjectsFrom(ObjectKey first)
    {
        var found = _voted.BinarySearch(first);
        var next = found < 0 ? ~found : found;
        foreach (var stored in _durable.ReadStates(first))
        {
            for (; next < _voted.Count && _voted[next] <= stored.Place.Object; next++)
            {
                if (_voted[next] != stored.Place.Object)
                {
                    yield return (_voted[next], null);
                }
            }

            yield return (stored.Place.Object, stored);
        }

        for (; next < _voted.Count; next++)
        {
            yield return (_voted[next], null);
        }
    }

    private void Rewrite(ObjectKey key, (Place, ReadOnlyMemory<byte>)? checkpoint)
    {
        if (checkpoint is var (place, state))
        {
            _replay.Restore(place, state);
        }

        foreach (var (_, vote) in _voted.BinarySearch(key) >= 0 ? WPaxosJournal.ReadVotes(_store, key) : [])
        {
            _replay.TryExecute(vote, IsCommitted);
            _writes.Add(WPaxosJournal.DeleteVote(key, vote.Place.Slot));
            _bytes += vote.Size;
        }

        _replay.ReleaseIf(key, IsCommitted);
        if (!_replay.Objects.TryGetValue(key, out var rebuilt))
        {
            return;
        }

        _states.RaiseAbove(_loss, key);

        // After a change of the rules, an object that is not rewritten may still wait for this commit.
        var (last, tie) = rebuilt;
        var isAwaited = tie is { Kind: ShareKind.Commit } && !tie.Objects().All(_loss.Restores);
        WriteCheckpoint(last, isAwaited ? tie : null);
    }

    /// <summary>Only a record from before a change of the rules leaves such a receipt in another object.</summary>
    private bool NamesRestored(ReadOnlyMemory<byte> checkpoint) => WPaxosWire.ReadHeader(checkpoint).Header.Receipts
        .Any(receipt => receipt.Others.Any(other => _loss.Restores(other.Object)));

    /// <summary>
    /// The receipts stop naming the affected objects, which have no part in doubt, and whose logs may now end before
    /// the named slots. The receipts themselves remain, because another object may need one for its part in doubt.
    /// </summary>
    private void WriteCheckpoint(Place place, Share? tie)
    {
        var receipts = _replay.Receipts.Of(place.Object).Select(receipt =>
            new Receipt(receipt.Id, receipt.Slot, [.. receipt.Others.Where(other => !_loss.Restores(other.Object))]));
        Add(WPaxosJournal.State(place, _states, new StateHeader(tie, [.. receipts])));
    }

    private void Add(JournalWrite checkpoint)
    {
        _writes.Add(checkpoint);
        _bytes += checkpoint.Value.Length;
    }

    private bool IsCommitted(TransactionId id) => _replay.Committed.Contains(id) || CommitJournal.Contains(_store, id);

    private sealed record StoredObjects(ExecutedLogFold Durable, List<ObjectKey> Voted);
}
