using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Backups;

/// <summary>
/// The steps of a <see cref="TransactionalBackup"/>. Every round asks all participants, so that their records do not
/// accumulate.
/// </summary>
internal sealed class BackupAttempt(long id, BackupContents contents)
{
    /// <summary>In Base64, the keys of a request stay below the limit of an administration request.</summary>
    private const int RequestBytes = 40 << 10;

    /// <summary>The delays of these polls add up to about 30 s.</summary>
    private const int MaxPolls = 110;

    private static readonly TimeSpan s_pollBackoff = TimeSpan.FromMilliseconds(5);

    private readonly List<Participant> _participants = [];
    private BackupCall[] _absent = [];

    public BackupFailure? Failure { get; private set; }

    public IEnumerable<BackupRound> Rounds(IReadOnlyList<ReplicaId> replicas, TimeSpan delay)
    {
        BackupCall[] starts = [.. replicas.Select(replica => new BackupCall(replica, Request(BackupStep.Start)))];
        yield return new BackupRound(starts, delay);
        ChooseParticipants(starts);

        var steps = Wait().Concat(ListKeys()).Concat(ReadMissingValues()).Concat(Wait()).Concat(FetchRecords());
        foreach (var round in steps.TakeWhile(_ => Failure is null))
        {
            yield return round;
            foreach (var (participant, call) in _participants.Zip(round.Calls))
            {
                Take(participant, call);
            }
        }

        var started = starts.Where(static call => call.Answer is not null).Select(static call => call.Replica);
        yield return new BackupRound([.. started.Select(replica => new BackupCall(replica, Request(BackupStep.End)))]);
        if (Failure is null)
        {
            contents.CompleteTransactions();
        }
    }

    /// <summary>Positions are comparable only between replicas that have recorded the same sweeps.</summary>
    private void ChooseParticipants(BackupCall[] starts)
    {
        var newest = starts.Max(static call => call.Answer?.Epoch) ?? 0;
        _absent = Array.FindAll(starts, call => call.Answer?.Epoch != newest);
        _participants.AddRange(starts.Except(_absent).Select(static call => new Participant(call)));
    }

    private IEnumerable<BackupRound> Wait()
    {
        BackupWait[] waits = [.. _participants.Select(static participant => new BackupWait(participant.Id, []))];
        yield return Round(_ => Request(BackupStep.Mark) with { Waits = waits });
        if (!IsQuorum())
        {
            var reasons = _absent.Select(static call => $"{call.Replica}: {call.Failure?.Reason ?? "it lags behind"}");
            Failure ??= new BackupFailure(
                string.Join("; ", reasons.Prepend("too few replicas take part")),
                IsFinal: _absent.Any(static call => call.Failure is { IsFinal: true }));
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
        }

        var waiting = _participants.Where(static one => one.Last.Awaited is not []).Select(static one => one.Id);
        Failure ??= new BackupFailure($"writes remain undecided at {string.Join(", ", waiting)}", IsFinal: true);

        bool IsQuorum() => _participants is [{ Last.IsQuorum: true }, ..];
    }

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
    /// every state that a participant has fetched from another during the wait.
    /// </summary>
    private IEnumerable<BackupRound> FetchRecords()
    {
        var wanted = _participants.ConvertAll(static participant => (participant, participant.Last.Recorded));
        while (wanted.Exists(static one => one.participant.Received < one.Recorded))
        {
            yield return Round(_ => Request(BackupStep.Poll));
        }
    }

    private void Take(Participant participant, BackupCall call)
    {
        if (call.Answer is not { } answer)
        {
            Failure ??= new BackupFailure($"{call.Replica}: {call.Failure!.Reason}");
            return;
        }

        // Nobody may have recorded the transactions in such a state.
        foreach (var source in answer.Sources.Except(_participants.Select(static other => other.Id)))
        {
            Failure ??= new BackupFailure($"{call.Replica} has fetched keys from {source}, which does not take part");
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
    }

    private BackupRequest Request(BackupStep step) => new(id, step);

    private BackupRound Round(Func<Participant, BackupRequest> request, TimeSpan delay = default) => new(
        [.. _participants.Select(one => new BackupCall(one.Id, request(one) with { Received = one.Received }))], delay);

    private sealed class Participant(BackupCall start)
    {
        public ReplicaId Id { get; } = start.Replica;

        public BackupAnswer Last { get; set; } = start.Answer!;

        public long Received { get; set; }

        /// <summary>The keys whose values it has yet to send, in the order of its answers.</summary>
        public Queue<ObjectKey> Unread { get; set; } = [];
    }
}
