using Paxi.Actors.Backups;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A learner's part in consistent backups, for protocols with a log for each key (Backups/README.md). A backup shows
/// one instant, the cut. For each running backup, a recording preserves the state ("image") of each key before its
/// first change after the cut. It does nothing while no backup runs. It passes to the next epoch together with the
/// state machine.
/// </summary>
/// <param name="context">The context of the first learner that uses it.</param>
/// <param name="rows">Returns the number of objects that have an executed slot.</param>
/// <param name="keyAt">Returns the object in a row. An object must never move to a higher row.</param>
/// <param name="executed">Returns an object's last executed slot.</param>
internal sealed class BackupRecorder(
    ReplicaContext context, Func<int> rows, Func<int, ObjectKey> keyAt, Func<ObjectKey, long> executed)
{
    private const int MaxRecordings = 4;

    // The records and the images may each pass their limit by one value. In Base64, that still fits into a frame.
    private const int RecordBytes = 512 << 10;
    private const int PageBytes = 1 << 20;
    private const int MinImageBytes = 256 << 10;

    /// <summary>The awaited keys of all participants return in one request, and may take this much of it.</summary>
    private const int AwaitedBytes = 32 << 10;

    /// <summary>A call to a slow replica can take one timeout each to find, to identify and to ask it.</summary>
    private const int TimeoutsInCall = 3;

    private static readonly TimeSpan s_idleTimeout = TimeSpan.FromSeconds(30);

    private readonly KeyValueStore? _store = IWrappedMachine.StoreWithin(context.OwnStateMachine);
    private readonly Dictionary<long, Recording> _recordings = [];
    private readonly ReplicaId _self = context.Self;
    private readonly long _memoryBytes = context.HeapBytes ?? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    private Epoch _epoch = context.Epoch;
    private KeyQuorums _quorums = context.KeyQuorums;

    /// <summary>The number of backups that are running.</summary>
    public int Count => _recordings.Count;

    /// <summary>
    /// The time on the monotonic clock until which the learner should change no object; null if no backup asks for
    /// that. The learner may continue earlier, and the backup then starts again.
    /// </summary>
    public TimeSpan? PausesUntil => _recordings.Values.Max(static recording => recording.PausesUntil);

    /// <summary>Call this before a slot or a peer's state changes the object.</summary>
    public void BeforeChange(ObjectKey key)
    {
        foreach (var recording in _recordings.Values)
        {
            // A key without a position was never written here, so there is nothing to preserve.
            if (recording.TryAddChanged(key) && PositionOf(key, recording) != default)
            {
                recording.Add(ImageOf(key, recording, wantsValue: true));
            }
        }
    }

    /// <summary>Call this after executing the slot in which a transaction takes effect on the object.</summary>
    public void OnTransaction(ObjectKey key, UInt128 transaction)
    {
        foreach (var recording in _recordings.Values)
        {
            if (recording.WantsTransactions)
            {
                recording.Add(ImageOf(key, recording, wantsValue: true) with { Transaction = transaction });
            }
        }
    }

    /// <summary>Call this when a peer's state of an object replaces the local one.</summary>
    public void OnFetched(ReplicaId peer)
    {
        foreach (var recording in _recordings.Values)
        {
            if (recording.WantsTransactions)
            {
                recording.Sources.Add(peer);
            }
        }
    }

    /// <summary>Continues in the next epoch.</summary>
    /// <param name="next">The context of that epoch's learner.</param>
    /// <param name="erased">The objects that the epoch has erased.</param>
    /// <param name="hasMissedChanges">Whether the learner had not executed all of their slots.</param>
    public void Resume(ReplicaContext next, IEnumerable<ObjectKey> erased, bool hasMissedChanges)
    {
        foreach (var recording in _recordings.Values)
        {
            if (next.Epoch.QuorumsNumber != _epoch.QuorumsNumber)
            {
                recording.Fail("the members or the placement rules have changed");
            }
            else if (hasMissedChanges || next.Epoch.Number != _epoch.Number + 1)
            {
                recording.Fail("it has missed a sweep");
            }

            foreach (var key in erased)
            {
                recording.Erase(key, next.Epoch.Number);
            }
        }

        _epoch = next.Epoch;
        _quorums = next.KeyQuorums;
    }

    /// <summary>Call this regularly. It ends the recordings that their commands have abandoned.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (var (id, recording) in _recordings)
        {
            if (IsIdle(recording, now) && now - recording.LastRequestAt > recording.MaxSilence)
            {
                _recordings.Remove(id);
            }
        }
    }

    /// <summary>Answers or refuses a query with <see cref="KeysQuery.IsBackupStep"/>.</summary>
    /// <param name="query">The caller passes it on afterwards.</param>
    /// <param name="lastVotes">The acceptor's highest slot in each object, if the query wants votes.</param>
    /// <param name="held">The objects that wait for the outcome of a transaction, or of a sweep that deletes.</param>
    /// <param name="proposers">
    /// How many rounds of phase 2 the acceptor has received from each replica, also in earlier epochs.
    /// </param>
    /// <param name="now">The time on the monotonic clock.</param>
    public void Serve(
        KeysQuery query, IEnumerable<(ObjectKey Object, long Slot)> lastVotes, IReadOnlySet<ObjectKey> held,
        IEnumerable<KeyValuePair<ReplicaId, long>> proposers, TimeSpan now)
    {
        var request = query.BackupRequest!;
        if (request.Step == BackupStep.End)
        {
            _recordings.Remove(request.Id);
            query.BackupAnswer = new BackupAnswer(_epoch.Number);
            return;
        }

        if (request.Step == BackupStep.Start)
        {
            StartRecording(request, query, now);
        }

        if (!_recordings.TryGetValue(request.Id, out var recording) || recording.Failure is not null)
        {
            query.Refuse(recording?.Failure ?? "it has restarted, or the command has paused for too long");
            return;
        }

        if (request.Step == BackupStep.Mark)
        {
            recording.Awaited.Clear();
            foreach (var (key, slot) in held.Select(key => (key, executed(key)))
                .Concat(lastVotes.Where(vote => vote.Slot > executed(vote.Object))))
            {
                recording.Awaited[key] = slot;
            }
        }

        AdvancePhase(recording, request, now);

        // A large answer would prolong the pause.
        var recordBytes = request.Step == BackupStep.Cut ? 0 : RecordBytes;
        recording.LastRequestAt = now;
        recording.IsInUse |= request.Step != BackupStep.Start;
        query.BackupAnswer = WithImages(request, recording, new BackupAnswer(_epoch.Number)
        {
            Recorded = recording.Recorded,
            Records = recording.RecordsAfter(request.Received, recordBytes),
            Sources = [.. recording.Sources],
            Awaited = StillAwaited(recording.Awaited, held),
            IsQuorum = IsQuorum(request.Waits),
            Proposers = [.. proposers.Select(static count => new ProposerCount(count.Key, count.Value))],
            HasChanged = recording.Changed.Count > 0,
        });
    }

    private static void AdvancePhase(Recording recording, BackupRequest request, TimeSpan now)
    {
        switch (recording.Phase, request.Step)
        {
            case (RecordingPhase.BeforeCut, BackupStep.Cut):
                // The confirmation follows after one round of the command, as this request has followed the last.
                var round = now - recording.LastRequestAt;
                recording.PausesUntil = now + round + TimeSpan.FromMilliseconds(request.MarginMilliseconds);
                recording.Phase = RecordingPhase.AfterCut;
                break;
            case (RecordingPhase.AfterCut, BackupStep.Confirm):
                recording.PausesUntil = null;
                break;
            case (RecordingPhase.AfterCut, BackupStep.List):
                recording.Phase = RecordingPhase.Copying;
                break;
        }
    }

    private static bool IsIdle(Recording recording, TimeSpan now) => now - recording.LastRequestAt > s_idleTimeout;

    private void StartRecording(BackupRequest request, KeysQuery query, TimeSpan now)
    {
        // A repeated request starts anew, because the answer must have the epoch in which the recording began.
        _recordings.Remove(request.Id);

        // A start that was answered too late is never ended. Like a failed recording, it must keep no attempt out.
        // Neither must a command with a long timeout, which may have been killed.
        var unused = _recordings
            .Where(one => !one.Value.IsInUse || one.Value.Failure is not null || IsIdle(one.Value, now)).ToList();
        if (_recordings.Count == MaxRecordings && unused.Count > 0)
        {
            _recordings.Remove(unused.MinBy(static one => one.Value.LastRequestAt).Key);
        }

        if (_store is null)
        {
            query.Refuse("its state machine is not the key-value store");
        }
        else if (!_epoch.Members.Contains(_self))
        {
            query.Refuse("it is not a voter");
        }
        else if (_recordings.Count == MaxRecordings)
        {
            query.Refuse($"it is already serving {MaxRecordings} backups");
        }
        else
        {
            var timeout = TimeSpan.FromSeconds(Math.Clamp(request.TimeoutSeconds, 0, BackupRequest.MaxTimeoutSeconds));
            _recordings.Add(
                request.Id, new Recording(_memoryBytes / 8 / MaxRecordings) { MaxSilence = TimeoutsInCall * timeout });
        }
    }

    private byte[][]? StillAwaited(Dictionary<ObjectKey, long> awaited, IReadOnlySet<ObjectKey> held)
    {
        foreach (var (key, slot) in awaited)
        {
            if (executed(key) > slot || (executed(key) == slot && !held.Contains(key)))
            {
                awaited.Remove(key);
            }
        }

        return awaited.Keys.Sum(static key => key.Length + 5L) <= AwaitedBytes / _epoch.Members.Length
            ? [.. awaited.Keys.Select(static key => key.Bytes)]
            : null;
    }

    private bool IsQuorum(BackupWait[] waits)
    {
        var all = waits.Select(static wait => wait.Replica).Intersect(_epoch.Members).ToArray();
        var waitersOfKeys = waits
            .SelectMany(static wait => wait.Keys, static (wait, key) => (wait.Replica, Key: new ObjectKey(key)))
            .GroupBy(static wait => wait.Key, static wait => wait.Replica);
        return all.Length > 0 && KeysQuery.IsPhase1Quorum(_quorums.Covering(KeyRange.All), all)
            && waitersOfKeys.All(waiters =>
                KeysQuery.IsPhase1Quorum(_quorums.Of(waiters.Key).Quorums, all.Except(waiters)));
    }

    private BackupAnswer WithImages(BackupRequest request, Recording recording, BackupAnswer answer)
    {
        var images = new WireWriter();
        var room = Math.Max(PageBytes - answer.Records.Length, MinImageBytes);
        if (request.Step == BackupStep.Read)
        {
            foreach (var key in request.Keys.TakeWhile(_ => images.Length < room))
            {
                CopyOf(new ObjectKey(key), recording, wantsValue: true).Write(images);
            }
        }
        else if (request.Step == BackupStep.List)
        {
            // A sweep moves rows down, so a descending cursor misses none. Below zero, it passes the erased keys.
            var cursor = Math.Min(request.Cursor, rows() - 1);
            var limit = Math.Min(request.Limit, BackupRequest.MaxLimit);
            for (var left = limit; left > 0 && images.Length < room && cursor >= -recording.ErasedCount; left--)
            {
                var key = cursor >= 0 ? keyAt(cursor) : recording.ErasedAt(~cursor);
                CopyOf(key, recording, request.WantsValues).Write(images);
                cursor--;
            }

            answer = answer with { Next = cursor >= -recording.ErasedCount ? cursor : null };
        }

        return answer with { Images = images.WrittenMemory };
    }

    /// <summary>A key that has changed since the cut appears as never written, and its record replaces that.</summary>
    private KeyImage CopyOf(ObjectKey key, Recording recording, bool wantsValue) => recording.Changed.Contains(key)
        ? new KeyImage(key, default, ImageKind.Absent)
        : ImageOf(key, recording, wantsValue);

    private KeyPosition PositionOf(ObjectKey key, Recording recording) => new(recording.ErasedIn(key), executed(key));

    private KeyImage ImageOf(ObjectKey key, Recording recording, bool wantsValue)
    {
        var position = PositionOf(key, recording);
        var versions = _store!.VersionsOf(key);
        if (versions.IsAbsent || !wantsValue)
        {
            return new KeyImage(key, position, versions.IsAbsent ? ImageKind.Absent : ImageKind.Name);
        }

        var metadata = _store.RecordOf(key).Metadata;
        return new KeyImage(key, position, ImageKind.Value)
        {
            Revision = metadata.Mod,
            Lease = metadata.Lease,
            Value = versions.Newest.ToArray(),
        };
    }
}
