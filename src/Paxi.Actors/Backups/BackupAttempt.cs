using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Backups;

/// <summary>
/// One attempt of a <see cref="TransactionalBackup"/>, as a sequence of rounds of requests. README.md in this folder
/// describes the steps. The participants are the replicas that take part, and the cut is the instant that the backup
/// shows. Every round asks all participants, so that their records of transactions do not accumulate.
/// </summary>
/// <param name="suspects">The replicas that have failed in earlier attempts. This attempt updates the set.</param>
/// <param name="maxBytes">The memory that the contents may take.</param>
internal sealed class BackupAttempt(long id, BackupContents contents, HashSet<ReplicaId> suspects, long maxBytes)
{
    /// <summary>In Base64, the keys of a request stay below the limit of an administration request.</summary>
    private const int RequestBytes = 40 << 10;

    /// <summary>The delays of these polls add up to about 30 s.</summary>
    private const int MaxPolls = 110;

    private const int MaxRepeatedStarts = 3;
    private const int MaxKeysShown = 3;

    private static readonly TimeSpan s_startBackoff = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_pollBackoff = TimeSpan.FromMilliseconds(5);

    private readonly List<Participant> _participants = [];
    private BackupCall[] _absent = [];

    /// <inheritdoc cref="BackupRequest.TimeoutSeconds"/>
    public int TimeoutSeconds { get; init; }

    /// <summary>See <see cref="BackupRequest.MarginMilliseconds"/>. It is null for an attempt without a cut.</summary>
    public int? CutMargin { get; init; }

    public BackupFailure? Failure { get; private set; }

    public IEnumerable<BackupRound> Rounds(IReadOnlyList<ReplicaId> replicas, TimeSpan delay)
    {
        BackupCall[] starts = [.. replicas.Select(StartAt)];
        yield return new BackupRound([.. starts], delay);
        foreach (var round in ChooseParticipants(starts).Concat(OmitSuspects()))
        {
            yield return round;
        }

        foreach (var round in CutMargin is { } margin
            ? CopyAtCut(margin)
            : RunSteps(AwaitVotes(), Copy(), AwaitVotes(), FetchRecords()))
        {
            yield return round;
        }

        var started = starts.Where(static call => call.Answer is not null).Select(static call => call.Replica);
        yield return new BackupRound([.. started.Select(replica => new BackupCall(replica, Request(BackupStep.End)))]);
        if (Failure is null)
        {
            contents.CompleteTransactions();
        }
    }

    /// <summary>Takes the answers of each round, and ends at the first failure.</summary>
    private IEnumerable<BackupRound> RunSteps(params IEnumerable<BackupRound>[] steps)
    {
        foreach (var round in steps.SelectMany(static step => step).TakeWhile(_ => Failure is null))
        {
            yield return round;
            foreach (var (participant, call) in _participants.Zip(round.Calls))
            {
                ApplyAnswer(participant, call);
            }
        }
    }

    private IEnumerable<BackupRound> CopyAtCut(int margin)
    {
        foreach (var round in RunSteps(AwaitVotes()))
        {
            yield return round;
        }

        if (Failure is not null)
        {
            yield break;
        }

        foreach (var round in RunSteps(Cut(margin), AwaitVotes(), Copy(), FetchRecords()))
        {
            yield return round;
        }

        // Without a cut, the command would need at least as much memory.
        if (Failure is not null && contents.EstimatedBytes <= maxBytes)
        {
            Failure = Failure with { ConcernsCut = true };
        }
    }

    /// <summary>
    /// Selects the replicas in the newest epoch. Log positions are comparable only between replicas that have recorded
    /// the same sweeps (erasures of deleted keys), and each sweep begins an epoch.
    /// </summary>
    private IEnumerable<BackupRound> ChooseParticipants(BackupCall[] starts)
    {
        // A healthy replica seems to lag if it has answered just before a sweep.
        for (var repeats = 0; repeats < MaxRepeatedStarts && starts.Any(Lags); repeats++)
        {
            var lagging = Enumerable.Range(0, starts.Length).Where(index => Lags(starts[index])).ToList();
            lagging.ForEach(index => starts[index] = StartAt(starts[index].Replica));
            yield return new BackupRound([.. lagging.Select(index => starts[index])], repeats * s_startBackoff);
        }

        _absent = Array.FindAll(starts, call => call.Answer is null || Lags(call));
        _participants.AddRange(starts.Except(_absent).Select(static call => new Participant(call)));

        bool Lags(BackupCall start) => start.Answer?.Epoch < starts.Max(static call => call.Answer?.Epoch);
    }

    /// <summary>A replica that answers a start and fails later would otherwise defeat every attempt.</summary>
    private IEnumerable<BackupRound> OmitSuspects()
    {
        var others = _participants.ConvertAll(static one => one.Id).FindAll(one => !suspects.Contains(one));
        if (others.Count == _participants.Count)
        {
            yield break;
        }

        var question = Request(BackupStep.Poll) with { Waits = [.. others.Select(one => new BackupWait(one, []))] };
        BackupCall[] calls = [.. others.Select(one => new BackupCall(one, question))];
        yield return new BackupRound(calls);
        if (calls.Any(static call => call.Answer is { IsQuorum: true }))
        {
            _participants.RemoveAll(participant => suspects.Contains(participant.Id));
        }
        else
        {
            suspects.Clear();
        }
    }

    private IEnumerable<BackupRound> AwaitVotes()
    {
        BackupWait[] waits = [.. _participants.Select(static participant => new BackupWait(participant.Id, []))];
        yield return Round(_ => Request(BackupStep.Mark) with { Waits = waits });
        _participants.ForEach(static participant => participant.AtMark = participant.Last.Proposers);
        if (!IsQuorum())
        {
            var reasons = _absent.Select(static call => $"{call.Replica}: {call.Failure?.Reason ?? "it lags behind"}");
            var refusals = _absent.Count(static call => call.Failure is { IsFinal: true });

            // If every replica that answers refuses, as without the permission, those that are down would refuse too.
            Failure ??= new BackupFailure(
                string.Join("; ", reasons.Prepend("too few replicas take part")),
                IsFinal: refusals > 0 && (refusals == _absent.Length || _participants.Count == 0));
            yield break;
        }

        for (var polls = 0; polls < MaxPolls; polls++)
        {
            waits =
            [
                .. _participants.Where(static participant => participant.Last.Awaited is not null)
                    .Select(static participant => new BackupWait(participant.Id, participant.Last.Awaited!)),
            ];
            yield return Round(_ => Request(BackupStep.Poll) with { Waits = waits }, polls * s_pollBackoff);
            if (IsQuorum())
            {
                yield break;
            }

            // One answer for each pause would not keep up with the transactions.
            foreach (var round in FetchRecords())
            {
                yield return round;
            }
        }

        // With the omitted replicas, there may be a quorum that does not wait.
        suspects.Clear();
        var keys = waits.SelectMany(static wait => wait.Keys).Select(static key => $"'{new ObjectKey(key)}'");
        var shown = string.Join(", ", keys.Distinct().Take(MaxKeysShown));
        var advice = shown is "" ? "" : $", or write the affected keys, such as {shown}";
        var waiting = _participants.Where(static one => one.Last.Awaited is not []).Select(static one => one.Id);
        Failure ??= new BackupFailure(
            $"writes remain undecided at {string.Join(", ", waiting)}; start all voters{advice}");

        bool IsQuorum() => _participants is [{ Last.IsQuorum: true }, ..];
    }

    /// <summary>If no key changes between these two rounds, all participants had their cuts' states at once.</summary>
    private IEnumerable<BackupRound> Cut(int margin)
    {
        yield return Round(_ => Request(BackupStep.Cut) with { MarginMilliseconds = margin });
        yield return Round(_ => Request(BackupStep.Confirm));

        // Such a replica may have acknowledged a write that no participant had executed at its cut.
        var proposers = _participants.SelectMany(static one => one.ProposersSinceMark);
        foreach (var outsider in proposers.Except(_participants.Select(static one => one.Id)))
        {
            var reason = Array.Find(_absent, call => call.Replica == outsider)?.Failure?.Reason;
            Failure ??= new BackupFailure(
                $"{outsider} is writing, but does not take part{(reason is null ? "" : $": {reason}")}");
            suspects.Remove(outsider);
        }

        if (_participants.Find(static participant => participant.Last.HasChanged) is { } changed)
        {
            Failure ??= new BackupFailure($"{changed.Id} ended its pause before all replicas had answered; "
                + "run the command where its round trips to them are shorter than election-timeout");
        }
    }

    private IEnumerable<BackupRound> Copy() => ListKeys().Concat(ReadMissingValues());

    private IEnumerable<BackupRound> ListKeys()
    {
        yield return Round(participant => List(participant, BackupRequest.FirstCursor));
        while (_participants.Exists(static participant => participant.Last.Next is not null))
        {
            yield return Round(participant =>
                participant.Last.Next is { } cursor ? List(participant, cursor) : Request(BackupStep.Poll));
        }

        BackupRequest List(Participant participant, int cursor) =>
            Request(BackupStep.List) with { Cursor = cursor, WantsValues = participant == _participants[0] };
    }

    private IEnumerable<BackupRound> ReadMissingValues()
    {
        var missing = contents.MissingValues();
        _participants.ForEach(participant => participant.Unread = new(missing[participant.Id]));
        while (_participants.Exists(static participant => participant.Unread.Count > 0))
        {
            yield return Round(participant =>
            {
                var room = RequestBytes;
                var keys = participant.Unread.TakeWhile(key => (room -= key.Length + 5) > 0);
                return Request(BackupStep.Read) with { Keys = [.. keys.Select(static key => key.Bytes)] };
            });
        }
    }

    /// <summary>
    /// The last round of a wait only confirms what the round before has reported. So its counts include the records of
    /// every state that a participant has fetched from another during the wait. After a copy, they include the
    /// records of the keys that it has found changed.
    /// </summary>
    private IEnumerable<BackupRound> FetchRecords()
    {
        var wanted = _participants.ConvertAll(static participant => (participant, participant.Last.Recorded));
        while (wanted.Exists(static one => one.participant.Received < one.Recorded))
        {
            yield return Round(_ => Request(BackupStep.Poll));
        }
    }

    private void ApplyAnswer(Participant participant, BackupCall call)
    {
        if (call.Answer is not { } answer)
        {
            Failure ??= new BackupFailure($"{call.Replica}: {call.Failure!.Reason}");
            suspects.Add(call.Replica);
            return;
        }

        // Nobody may have recorded the transactions in such a state.
        foreach (var source in answer.Sources.Except(_participants.Select(static other => other.Id)))
        {
            Failure ??= new BackupFailure($"{call.Replica} has fetched keys from {source}, which does not take part");
            suspects.Remove(source);
        }

        participant.Last = answer;
        foreach (var record in KeyImage.ReadAll(answer.Records))
        {
            contents.AddRecord(record, participant.Id);
            participant.Received++;
        }

        foreach (var image in KeyImage.ReadAll(answer.Images))
        {
            contents.AddImage(image, participant.Id);
            participant.Unread.TryDequeue(out _);
        }

        if (contents.EstimatedBytes > maxBytes)
        {
            Failure ??= new BackupFailure(
                $"the key names and transactions need more than {maxBytes >> 20} MiB; give the command more memory",
                IsFinal: true);
        }
    }

    private BackupCall StartAt(ReplicaId replica) =>
        new(replica, Request(BackupStep.Start) with { TimeoutSeconds = TimeoutSeconds });

    private BackupRequest Request(BackupStep step) => new(id, step);

    private BackupRound Round(Func<Participant, BackupRequest> request, TimeSpan delay = default) => new(
        [.. _participants.Select(one => new BackupCall(one.Id, request(one) with { Received = one.Received }))], delay);

    private sealed class Participant(BackupCall start)
    {
        public ReplicaId Id { get; } = start.Replica;

        public BackupAnswer Last { get; set; } = start.Answer!;

        public ProposerCount[] AtMark { get; set; } = [];

        public IEnumerable<ReplicaId> ProposersSinceMark =>
            Last.Proposers.Except(AtMark).Select(static count => count.Replica);

        public long Received { get; set; }

        /// <summary>The keys whose values it has yet to send, in the order of its answers.</summary>
        public Queue<ObjectKey> Unread { get; set; } = [];
    }
}
