using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Serves range scans (<see cref="ScanKeys"/>) in protocols without a total order, from this replica or a quorum, and
/// answers the queries of other gateways. RangeMessages.cs has the protocol. No state is kept between pages.
/// </summary>
/// <remarks>
/// A page is read locally before the peers are asked. That shows its size, so hundreds of small pages can wait for the
/// peers at once in the memory of a few large ones.
/// </remarks>
/// <param name="actor">The gateway's context. Its parent, the replica, passes a query to the roles.</param>
internal sealed class RangeScans(
    ReplicaContext context, ProtocolPromises promises, ReplyRouter replies, IWithTimers gateway, IActorContext actor)
{
    /// <summary>The size of the largest answer, which a page reserves until it is known to be smaller.</summary>
    private const int FullPageBytes = ScanKeys.PageBytes + KeyValueLimits.MaxValueBytes;

    /// <summary>Applies to local and quorum scans separately, so a lost quorum blocks no local scan.</summary>
    private const long MaxReservedBytes = 16L * FullPageBytes;
    private const int MaxWaiting = 1024;

    /// <summary>How many more keys than this replica has listed a peer may list for a page.</summary>
    private const int ExtraKeys = 64;

    /// <summary>The limit for peers' queries that are with the roles.</summary>
    private const int MaxQuestions = 64;

    /// <summary>The limit for peers' queries that wait for those. Further ones are dropped.</summary>
    private const int MaxWaitingQuestions = 2048;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly (IActorRef Gateway, IActorRef Replica) _actors = (actor.Self, actor.Parent);
    private readonly ITimeProvider _clock = actor.System.Clock();
    private readonly List<Page> _running = [];
    private readonly List<Page> _waiting = [];
    private readonly Dictionary<KeysQuery, RangeQuestion> _questions = [];
    private readonly Queue<(RangeQuestion Question, TimeSpan Deadline)> _waitingQuestions = new();
    private readonly HashSet<(ReplicaId From, ulong Id)> _unanswered = [];
    private ulong _lastId = (ulong)context.Random("range scans").NextInt64();

    /// <summary>Starts or queues a client's scan, given without its <c>StoreRequest</c> prefix.</summary>
    public void Start(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command)
    {
        var caller = new Caller(batch.Origin, batch.Session, sequence);
        replies.Expect(batch.Session, batch.Origin);
        if (ScanKeysCodec.TryRead(command) is not { } scan)
        {
            Reply(caller, CommandStatus.Invalid, "the bytes are no command of the key-value store"u8);
        }
        else if (scan.Descending && !promises.HasLevels)
        {
            Reply(caller, CommandStatus.Invalid, StoreRefusals.Body(StoreFault.NoOrder,
                "a scan cannot be sorted in descending order without a total order, except in wpaxos"));
        }
        else if (_running.Concat(_waiting).FirstOrDefault(page => page.Caller.IsSame(caller)) is { } repeated)
        {
            repeated.Caller = caller;
        }
        else if (_waiting.Count >= MaxWaiting)
        {
            Refuse(caller,
                $"replica {context.Self} is {FailureMarkers.Overloaded} with {MaxWaiting} waiting scans; retry later");
        }
        else
        {
            var deadline = _clock.MonotonicClock + Timeout;
            _waiting.Add(new Page(++_lastId, scan, deadline) { Caller = caller, IsLocal = batch.Mode == ReadMode.Any });
            StartWaiting();
        }
    }

    /// <summary>Handles an <see cref="IScanMessage"/>, or a query that the local roles have returned.</summary>
    public void Receive(object message)
    {
        switch (message)
        {
            case RangeQuestion question:
                OnQuestion(question);
                break;
            case RangeAnswer answer:
                OnAnswer(answer);
                break;
            case KeysQuery query:
                OnKeysListed(query);
                break;
            case Due:
                OnTimer();
                break;
        }
    }

    private void OnQuestion(RangeQuestion question)
    {
        if (_waitingQuestions.Count < MaxWaitingQuestions && _unanswered.Add((question.From, question.Id)))
        {
            _waitingQuestions.Enqueue((question, _clock.MonotonicClock + Timeout));
            StartWaitingQuestions();
        }
    }

    /// <summary>Handles a query to which the local roles have added their keys.</summary>
    private void OnKeysListed(KeysQuery query)
    {
        if (_questions.Remove(query, out var question))
        {
            if (query.Refusal is null)
            {
                context.Links.Send(question.From, AnswerOf(query, question.Id, question.From));
            }

            _unanswered.Remove((question.From, question.Id));
            StartWaitingQuestions();
        }
        else if (_running.Find(page => page.Query == query) is { } page)
        {
            AddOwnAnswer(page, query);
        }
    }

    private void OnAnswer(RangeAnswer answer)
    {
        if (_running.Find(page => page.Id == answer.Id) is { } page && answer.Epoch == context.Epoch.Number
            && !page.HasAnswerOf(answer.From))
        {
            page.Answers.Add(answer);
            EndIfComplete(page);
        }
    }

    /// <summary>Repeats unanswered queries, and refuses the scans that have timed out.</summary>
    private void OnTimer()
    {
        var now = _clock.MonotonicClock;
        foreach (var page in _running.Concat(_waiting).Where(page => page.Deadline <= now).ToArray())
        {
            Refuse(page.Caller, DescribeTimeout(page));
            _running.Remove(page);
            _waiting.Remove(page);
        }

        foreach (var page in _running.Where(page => now - page.AskedAt >= RetryInterval))
        {
            QueryReplicas(page);
        }

        StartWaiting();
        if (_running.Count == 0)
        {
            gateway.Timers.Cancel(Due.Instance);
        }
    }

    private void StartWaiting()
    {
        var local = _running.Sum(static page => page.IsLocal ? page.ReservedBytes : 0L);
        var complete = _running.Sum(static page => page.IsLocal ? 0L : page.ReservedBytes);
        for (var index = 0; index < _waiting.Count;)
        {
            var page = _waiting[index];
            ref var reserved = ref page.IsLocal ? ref local : ref complete;
            if (reserved + page.ReservedBytes > MaxReservedBytes)
            {
                index++;
                continue;
            }

            reserved += page.ReservedBytes;
            _waiting.RemoveAt(index);
            _running.Add(page);
            QueryReplicas(page);
        }

        if (_running.Count > 0 && !gateway.Timers.IsTimerActive(Due.Instance))
        {
            gateway.Timers.StartPeriodicTimer(Due.Instance, Due.Instance, RetryInterval / 2);
        }
    }

    private void StartWaitingQuestions()
    {
        while (_questions.Count < MaxQuestions && _waitingQuestions.TryDequeue(out var next))
        {
            // The peer has given up by then. A slow replica that answered anyway would be late for every later query.
            if (next.Deadline <= _clock.MonotonicClock)
            {
                _unanswered.Remove((next.Question.From, next.Question.Id));
            }
            else
            {
                _questions.Add(Query(next.Question.Scan, isLocal: false), next.Question);
            }
        }
    }

    /// <summary>Queries this replica, or after its answer the peers that have not answered.</summary>
    private void QueryReplicas(Page page)
    {
        page.AskedAt = _clock.MonotonicClock;
        page.Query ??= Query(page.Scan, page.IsLocal);
        if (page.Question is { } question)
        {
            foreach (var voter in SilentVoters(page))
            {
                context.Links.Send(voter, question);
            }
        }
    }

    private KeysQuery Query(ScanKeys scan, bool isLocal)
    {
        var query = new KeysQuery(wantsKeys: true) { Report = new RangeReport(scan, isLocal) };
        _actors.Replica.Tell(query, _actors.Gateway);
        return query;
    }

    private void AddOwnAnswer(Page page, KeysQuery query)
    {
        page.Refusal = query.Refusal;
        if (query.Refusal is not null)
        {
            page.Query = null;
        }
        else if (!page.IsLocal)
        {
            var own = AnswerOf(query, page.Id, context.Self);
            page.Answers.Add(own);

            // A lower limit only ends the page earlier, if a peer has many keys that this replica lacks.
            var limit = Math.Min(page.Scan.Limit, own.Claims.Count + ExtraKeys);
            page.Question = new RangeQuestion(context.Self, page.Id, page.Scan with { Limit = limit });

            // The peers send only keys and digests, unless this replica is not in one of the logs.
            if (query.Logs.All(log => log.IndexOf(context.Self) >= 0))
            {
                page.ReservedBytes = Math.Min(FullPageBytes, own.SizeHint + (limit * KeyValueLimits.MaxKeyBytes));
            }

            QueryReplicas(page);
            EndIfComplete(page);
            StartWaiting();
        }
        else if (!query.NeedsPeers && RangePages.Local(query.Report!) is { } result)
        {
            Answer(page, result);
        }
        else
        {
            (page.IsLocal, page.Query) = (false, null);
            _running.Remove(page);
            _waiting.Insert(0, page);
            StartWaiting();
        }
    }

    private RangeAnswer AnswerOf(KeysQuery query, ulong id, ReplicaId asker)
    {
        // A member of a log has the states itself.
        var needsStates = query.Logs.Select(log => asker == context.Self || log.IndexOf(asker) < 0).ToArray();
        var claims = query.Report!.Claims.ConvertAll(
            claim => claim.WithDigest() with { State = needsStates[claim.Log] ? claim.State : null });
        return new RangeAnswer(context.Self, id, context.Epoch.Number, claims, query.Report.Next);
    }

    private void EndIfComplete(Page page)
    {
        if (page.HasAnswerOf(context.Self) && page.Query!.AreEnough([.. page.Answers.Select(answer => answer.From)]))
        {
            Answer(page, RangePages.Complete(page.Answers, page.Query.Logs, page.Scan));
        }
    }

    /// <summary>Appends <see cref="KeyPage.HasKeyRevisions"/> to the result, and sends it.</summary>
    private void Answer(Page page, WireWriter result)
    {
        result.Bool(promises.HasKeyLogs && context.StoreMonitor is { AllowsRevisions: true });
        CompleteScan(page, result.WrittenSpan);
    }

    private void CompleteScan(Page page, ReadOnlySpan<byte> result)
    {
        Reply(page.Caller, CommandStatus.Done, result);
        _running.Remove(page);
        StartWaiting();
    }

    private IEnumerable<ReplicaId> SilentVoters(Page page) =>
        context.Members.Where(voter => voter != context.Self && !page.HasAnswerOf(voter));

    private string DescribeTimeout(Page page) =>
        page.IsLocal || !page.HasAnswerOf(context.Self)
            ? $"the scan timed out at replica {context.Self}: "
                + $"{page.Refusal ?? $"it is {FailureMarkers.Overloaded}"}; retry later"
            : $"{FailureMarkers.ScanWithoutQuorum}, and there is no answer from "
                + $"{string.Join(", ", SilentVoters(page))} (down or out of reach)";

    private void Refuse(Caller caller, string reason) =>
        Reply(caller, CommandStatus.Refused, Encoding.UTF8.GetBytes(reason));

    private void Reply(Caller caller, CommandStatus status, ReadOnlySpan<byte> body)
    {
        var results = new ResultBlocks(1);
        results.Begin(caller.Session);
        results.Add(caller.Sequence, status, body);
        var block = results.ToBlocks()[0];
        replies.Send(
            caller.Origin, new ClientReplies(caller.Session, context.Self, 0, Ballot.Zero, 0, 1, block.Results));
    }

    /// <summary>The timer message for <see cref="OnTimer"/>.</summary>
    private sealed record Due : IScanMessage, INoSerializationVerificationNeeded
    {
        public static readonly Due Instance = new();
    }

    private readonly record struct Caller(Origin Origin, ulong Session, long Sequence)
    {
        public bool IsSame(Caller other) => Session == other.Session && Sequence == other.Sequence;
    }

    /// <summary>A page that a client waits for.</summary>
    private sealed record Page(ulong Id, ScanKeys Scan, TimeSpan Deadline)
    {
        public Caller Caller { get; set; }

        public bool IsLocal { get; set; }

        public TimeSpan AskedAt { get; set; }

        /// <summary>The estimated upper bound on the size of each answer.</summary>
        public int ReservedBytes { get; set; } = FullPageBytes;

        /// <summary>The query to the peers; null until this replica has its own answer.</summary>
        public RangeQuestion? Question { get; set; }

        /// <summary>The query to the local roles. It must not be read until they return it.</summary>
        public KeysQuery? Query { get; set; }

        /// <summary>Why the roles did not fill the last query.</summary>
        public string? Refusal { get; set; }

        public List<RangeAnswer> Answers { get; } = [];

        public bool HasAnswerOf(ReplicaId replica) => Answers.Exists(answer => answer.From == replica);
    }
}
